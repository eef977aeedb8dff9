// Package gate is the publishing gate: it decides whether the model of a finished job may go live. It compares each
// training file with the files before it, and the new model with the one that it continues from.
//
// A verdict is a function of the job, the files and the two models. It is stored beside the model together with the
// statistics of the recent files, so the reference for the next job follows the model through rollbacks and restores.
package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/worker/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Unreadable is the check that fails when a file or a model cannot be read for checking. It cannot be skipped.
const Unreadable = "unreadable"

// Candidate is the model of a job that is done.
type Candidate struct {
	Job *job.Job
	// Parts are the metrics of a job in time order on each file, before it trained on the file.
	Parts []report.Part
	// Artifact is a directory and Checkpoint a location with the model. Either may be empty.
	Artifact, Checkpoint string
	// Measured is the checkpoint of the model before its final stage, or empty if it has had none.
	Measured string
	// MeasuredAUC is what that model has reached on held-out records; 0: unknown.
	MeasuredAUC float64
	// Recommender is the report of an event log, or nil.
	Recommender *report.Recommender
	// Open, if set, is asked first for the model at a location: this one's, or the one that it continues from. It may
	// return nil. The gate does not close the artifact.
	Open func(ctx context.Context, location string) (*export.Artifact, error)
	// Elsewhere says that this process may lack files that the one which publishes has. What it cannot read is then
	// an error, and no verdict.
	Elsewhere bool
	// Followed says that the job is a follower's. Any other model from scratch has nothing to be compared with and gets no
	// verdict: its last files are only measured, as the reference for the next job.
	Followed bool
	// Replaces is the current model of its store, if an earlier training of the same job has published that. A model from
	// scratch then gets a verdict too.
	Replaces string
}

// Judge checks all files of a candidate, and its model if it has a predecessor. The verdict is nil if the gate does
// not apply to the job. After an error, another attempt may succeed.
func Judge(ctx context.Context, c Candidate) (*report.Verdict, error) {
	measureOnly := !c.Followed && c.Job.Spec.From == nil
	if !c.Job.Gated() || measureOnly && cmp.Or(c.Artifact, c.Checkpoint) == "" {
		return nil, nil
	}
	r, err := load(ctx, c.Checkpoint) // a verdict stands, even if the files have changed since
	if err == nil && r == nil {
		r, err = c.examine(ctx, measureOnly)
	}
	if err != nil {
		return nil, err
	}
	return r.Verdict, r.store(ctx, c.Checkpoint, c.Artifact)
}

// examination is the state of one verdict in the making.
type examination struct {
	Candidate
	checks
	// current is the model that the job continued from, and trained its own. Either may be nil.
	current, trained *model
	// shared are the tasks, and their classes, that both predict.
	shared []job.Task
	// history has the recent files, including those of this job that have passed.
	history history
	recent  recentValues
	// learned are the recent files from before this job.
	learned   []report.FileStats
	inventory dataset.Inventory
	// matured is the reference for the labels of a job with a label delay. checkFiles brings it up to date.
	matured []report.FileStats
	// fit is the AUC of a model from scratch on its first training file.
	fit float64
	// With an event log, the Job has the records of its newest events instead, which count as one file.
	log eventLog
}

func (c Candidate) examine(ctx context.Context, measureOnly bool) (*record, error) {
	e := &examination{Candidate: c, checks: checks{Gate: c.Job.Spec.Gate.Filled(), verdict: &report.Verdict{}, retrieval: c.Job.Spec.Data.Retrieval() != nil}}
	e.delayed = c.Job.Spec.Data.LabelDelay != nil
	if c.Job.Spec.Data.Events != nil {
		if err := e.openLog(ctx); err != nil {
			return nil, err
		}
	}
	before := &record{}
	var earlier string
	if from := c.Job.Spec.From.Published(); from != nil {
		var err error
		if earlier, err = artifact.Earlier(ctx, from); err != nil {
			return nil, err
		}
		found, err := load(ctx, earlier)
		if err != nil {
			return nil, err
		}
		before = cmp.Or(found, before)
		if len(before.Files) == 0 {
			e.note("the earlier model has no statistics of its files, so some checks begin with the next file")
		}
	}
	e.history = history{files: slices.Clone(before.Files), modelAUC: before.AUC, heldOut: before.HeldOut}
	e.matured = before.Matured
	own := cmp.Or(c.Artifact, c.Checkpoint)
	if c.Job.Spec.Budget.Serves() { // the earlier model is a checkpoint, and only full models tell which values are new
		own = c.Checkpoint
	}
	err := c.withModel(ctx, own, func(trained *model) error {
		e.trained, e.shared = trained, sharedTasks(c.Job.Spec.Data, c.Job.Spec.Data)
		if err := e.checkLists(ctx); err != nil {
			return err
		}
		if c.Job.Spec.From == nil {
			if err := e.checkFiles(ctx, measureOnly); err != nil || !c.retrains() {
				return err
			}
			return e.compareRetrained(ctx)
		}
		if e.log.job != nil {
			if err := e.checkTimes(ctx); err != nil || e.log.few() {
				return err
			}
		}
		return c.withModel(ctx, earlier, func(current *model) error {
			e.setCurrent(current)
			if from := c.Job.Spec.From.Published(); from.StateHash != "" && current.Artifact.Manifest.StateHash != from.StateHash {
				return fault.Input(fmt.Errorf("%s no longer has the model that the job continued from", from.Model))
			}
			e.history.modelAUC = cmp.Or(current.heldOutAUC(), before.AUC)
			if err := e.checkFiles(ctx, false); err != nil {
				return err
			}
			return e.compareModels(ctx)
		})
	})
	e.history.modelAUC = cmp.Or(c.MeasuredAUC, e.history.modelAUC)
	if isInput(err) {
		e.fail(report.GateFailure{Check: Unreadable}, "the model cannot be checked: %v", err)
	} else if err != nil {
		return nil, fmt.Errorf("publishing gate: %w", err)
	}
	if i := slices.IndexFunc(e.verdict.Failures, func(f report.GateFailure) bool { return f.Check == Unreadable }); i >= 0 && c.Elsewhere {
		return nil, fmt.Errorf("publishing gate: %s", e.verdict.Failures[i])
	}
	if e.log.few() {
		e.note("the update has fewer than %d new positive interactions, so its events are not compared with those of other files", fewChoices)
	}
	e.verdict.Passed = len(e.verdict.Failures) == 0
	all := slices.Concat(before.Files, e.verdict.Files)
	r := &record{Format: recordFormat, Verdict: e.verdict, Files: all[max(0, len(all)-window):], AUC: e.history.modelAUC, HeldOut: e.history.heldOut}
	r.Matured = e.matured
	if r.Columns, err = c.knownColumns(ctx, before); err != nil {
		return nil, fmt.Errorf("publishing gate: %w", err)
	}
	if measureOnly && !c.retrains() && !slices.ContainsFunc(e.verdict.Failures, func(f report.GateFailure) bool { return f.Check == job.CheckLists }) {
		r.Verdict = nil
	}
	return r, nil
}

func (e *examination) setCurrent(m *model) {
	today, was := e.Job.Spec.Data, m.Job.Spec.Data
	e.current, e.shared = m, sharedTasks(today, was)
	for _, t := range today.Tasks {
		if k := outputFor(was, t); k >= 0 && !slices.Equal(was.LabelTasks()[k].Classes, t.Classes) {
			e.otherClasses = append(e.otherClasses, t.Name)
		}
	}
}

// measuredBytes bounds the files of a job from scratch that are read once more, only to be measured.
const measuredBytes = 1 << 30

// checkFiles compares each training file with those before it.
func (e *examination) checkFiles(ctx context.Context, measureOnly bool) error {
	files, err := dataset.Arrivals(ctx, e.Job.Spec.Data)
	if err != nil {
		return err
	}
	if len(files) == 0 {
		return fault.Input(errors.New("its training files are gone"))
	}
	ranges := int64(len(files))
	if len(e.log.files) > 0 {
		files = files[:1] // a random share of the users
	}
	inOrder, begin := len(e.Parts) == len(files), 0
	e.learned, e.inventory = slices.Clone(e.history.files), dataset.FindInventory(ctx, e.Job.Spec.Data, client.Build())
	repeated := 0
	if measureOnly {
		var bytes int64
		for begin = len(files); begin > max(0, len(files)-window); begin-- {
			if bytes += files[begin-1].Size; bytes > measuredBytes {
				break
			}
		}
	}
	for i := begin; i < len(files); i++ {
		// In time order, a later file has been scored by a model that knew the files before it, as if they had come
		// one by one. That score means nothing once the model has learned from a bad file.
		progressive := inOrder && i > 0
		m, err := e.measure(ctx, e.Job.Spec.Data, files[i].Name, !progressive)
		if isInput(err) {
			e.fail(report.GateFailure{Check: Unreadable, File: Name(files[i].Name)}, "it cannot be checked: %v", err)
			continue
		} else if err != nil {
			return err
		}
		if len(e.log.files) > 0 {
			m.Name, m.Records = e.log.name(), m.Records*ranges
		}
		// A job may train on the last days again. Those have been checked, but something must be new.
		if slices.ContainsFunc(e.learned, func(f report.FileStats) bool { return f.Name == m.Name && sameRecords(f, m.FileStats) }) {
			if repeated++; repeated == len(files) {
				e.fail(report.GateFailure{Check: job.CheckDuplicates, File: m.Name}, "the model was trained on it before, and the job has no new file")
			}
			continue
		}
		m.First = e.current == nil && i == 0 || e.log.irregular()
		switch {
		case progressive && e.Parts[i].Quality != nil && (measureOnly || len(e.verdict.Failures) == 0):
			m.setQuality(*e.Parts[i].Quality, int64(e.Parts[i].Records))
		case e.current == nil && i == begin && m.AUC != nil: // the model's AUC on its own training records
			e.fit = *m.AUC
			if inOrder {
				m.forgetAUC()
			}
		}
		if !measureOnly {
			if err := e.check(ctx, m, files[i].Name, !progressive); err != nil {
				return err
			}
		}
		if !m.Failed {
			e.history.add(m.FileStats)
			e.recent.add(m.values)
		}
		if e.current == nil && !inOrder {
			m.forgetAUC() // on training records it is too high a reference for later jobs
		}
		e.verdict.Files = append(e.verdict.Files, m.FileStats)
	}
	if e.matured, err = e.checkMatured(ctx, e.matured, measureOnly); err != nil {
		return err
	}
	if err := e.checkValidation(ctx, measureOnly); err != nil {
		return err
	}
	if e.current == nil {
		if e.history.modelAUC = e.fit; begin == 0 { // without an inventory, a holdout takes a scan of all files
			return e.measureHeldOut(ctx)
		}
	}
	return nil
}

// check sets m.Failed. Older records were measured without sample weights, so while the reference has such, a file also passes
// if it resembles them without its weights, and the newer ones with them.
func (e *examination) check(ctx context.Context, m *measured, file string, score bool) error {
	before, old, d := len(e.verdict.Failures), e.history, e.Job.Spec.Data
	old.files = slices.DeleteFunc(slices.Clone(old.files), func(f report.FileStats) bool { return f.Weight > 0 || f.Records == 0 })
	if m.Failed = !e.file(m, e.history); !m.Failed || d.Weight == "" || len(old.files) == 0 {
		return nil
	}
	d.Weight = ""
	plain, err := e.measure(ctx, d, file, score)
	if err != nil {
		return err
	}
	apart, newer := e.checks, e.history
	apart.verdict, newer.files = &report.Verdict{}, slices.DeleteFunc(slices.Clone(newer.files), func(f report.FileStats) bool { return f.Weight == 0 })
	if apart.file(plain, old) && apart.file(m, newer) {
		m.Failed, e.verdict.Failures = false, e.verdict.Failures[:before]
	}
	return nil
}

// Name is how verdicts name a file: without the settings of its store.
func Name(file string) string {
	if at, err := bucket.Parse(file); err == nil && at.Bucket != "" {
		return at.Name()
	}
	return file
}

// isInput reports whether another attempt would end with the same error.
func isInput(err error) bool {
	return fault.IsInput(err) || errors.As(err, new(*dataset.InputError))
}
