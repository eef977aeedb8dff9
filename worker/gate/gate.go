// Package gate is the publishing gate: it decides whether the model of a finished job may go live. It compares each
// period of the training files with those before it, and the new model with the one that it continues from.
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

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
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
	// MeasuredAUC is what that model has reached on held-out records; 0: unknown. HeldOutAUC is the same with or without a final stage.
	HeldOutAUC  float64
	MeasuredAUC float64
	// WorseThanConstant are the failures that the job's own held-out scores show.
	WorseThanConstant []report.GateFailure
	// Baseline returns the failure of a model that is clearly behind its linear baseline. It reads the data.
	Baseline func(context.Context) ([]report.GateFailure, error)
	// Recommender is the report of an event log, or nil.
	Recommender *report.Recommender
	// Open, if set, is asked first for the model at a location: this one's, or the one that it continues from. It may
	// return nil. The gate does not close the artifact.
	Open func(ctx context.Context, location string) (*artifact.Artifact, error)
	// Elsewhere says that this process may lack files that the one which publishes has. What it cannot read is then
	// an error, and no verdict.
	Elsewhere bool
	// Followed says that the job is a follower's. Any other model from scratch gets a verdict only if its own scores fail it.
	// Its last files are only measured, as the reference for the next job.
	Followed bool
	// Replaces is the current model of its store, whichever job has published that. A model from scratch then gets a verdict too.
	Replaces string
	// Notes is a directory that gets the gate's record in place of the model's own folders, or empty.
	Notes string
}

// Judge checks all files of a candidate, and its model if it has a predecessor. The verdict is nil if the gate does
// not apply to the job. After an error, another attempt may succeed.
func Judge(ctx context.Context, c Candidate) (*report.Verdict, error) {
	measureOnly := !c.Followed && c.Job.Spec.From == nil
	if !c.Job.Gated() || measureOnly && cmp.Or(c.Artifact, c.Checkpoint) == "" {
		return c.ByScores(ctx)
	}
	// A verdict stands, even if the files have changed since. But the store may have got its first model meanwhile, and a
	// run may be published to any store at any time.
	r, err := load(ctx, cmp.Or(c.Checkpoint, c.Artifact))
	if err == nil && (r == nil || c.retrains() && (r.Verdict == nil || c.Notes != "")) {
		r, err = c.examine(ctx, measureOnly)
	}
	if err != nil {
		return nil, err
	}
	if c.Notes != "" {
		return r.Verdict, r.store(ctx, c.Notes)
	}
	return r.Verdict, r.store(ctx, c.Checkpoint, c.Artifact)
}

// ByOwnScores returns the verdict on a model that is worse than a constant, and nil for any other. It reads neither the data nor the model.
func (c Candidate) ByOwnScores() *report.Verdict {
	if len(c.WorseThanConstant) == 0 || !c.Job.Checks(job.CheckModelLogLoss) {
		return nil
	}
	return &report.Verdict{Failures: c.WorseThanConstant}
}

// ByScores is ByOwnScores, but also fails a model that is clearly behind its linear baseline. A follower's model is spared: no
// file is to blame for that, and the follower would be left without a model.
func (c Candidate) ByScores(ctx context.Context) (_ *report.Verdict, err error) {
	if len(c.WorseThanConstant) == 0 && c.Baseline != nil && !c.Followed && c.Job.Checks(job.CheckModelLogLoss) {
		c.WorseThanConstant, err = c.Baseline(ctx)
	}
	return c.ByOwnScores(), err
}

// examination is the state of one verdict in the making.
type examination struct {
	Candidate
	checks
	// current is the model that the job continued from, and trained its own. Either may be nil.
	current, trained *probe.Model
	// converged says that the new model has passed checkDivergence.
	converged bool
	// staleTables says that the current model ranks the new records far better with the new side tables than with its own.
	staleTables bool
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
	// findings and shift are for a follower.
	findings []Finding
	shift    job.LabelShift
	// fit is the AUC of a model from scratch on its first training file.
	fit float64
	// taskFit is the same for the metrics of each task.
	taskFit byTask
	// With an event log, the Job has the records of its newest events instead, which count as one file.
	log eventLog
}

func (c Candidate) examine(ctx context.Context, measureOnly bool) (*record, error) {
	e := &examination{Candidate: c, Gate: c.Job.Spec.Gate.Filled(), verdict: &report.Verdict{}, retrieval: c.Job.Spec.Data.Retrieval() != nil}
	if c.Job.Spec.Data.Events != nil {
		if err := e.openLog(ctx); err != nil {
			return nil, err
		}
	}
	before := &record{}
	var earlier string
	if from := c.Job.Spec.From.Published(); from != nil {
		var err error
		if earlier, err = trained.Earlier(ctx, from); err != nil {
			return nil, err
		}
		found, err := load(ctx, earlier)
		if err != nil {
			return nil, err
		}
		before = cmp.Or(found, before)
		if len(before.Files) == 0 {
			e.note("the earlier model has no statistics of its files, so some checks begin with the next day")
		}
	}
	e.history = history{files: slices.Clone(before.Files), modelAUC: before.AUC, heldOut: before.HeldOut}
	e.matured, e.shift = before.Matured, before.Shift
	own := cmp.Or(c.Artifact, c.Checkpoint)
	if c.Job.Spec.Budget.Serves() { // the earlier model is a checkpoint, and only full models tell which values are new
		own = c.Checkpoint
	}
	err := c.withModel(ctx, own, func(trained *probe.Model) error {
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
			if err := e.checkTimes(ctx); err != nil || e.log.few() && len(c.Job.Spec.Data.Catalog) == 0 {
				return err
			}
		}
		return c.withModel(ctx, earlier, func(current *probe.Model) error {
			e.setCurrent(current)
			if from := c.Job.Spec.From.Published(); from.StateHash != "" && current.Artifact.Manifest.StateHash != from.StateHash {
				return fault.Input(fmt.Errorf("%s no longer has the model that the job continued from", from.Model))
			}
			e.history.modelAUC = cmp.Or(heldOutAUC(current), before.AUC)
			if err := e.checkTables(ctx); err != nil || e.log.few() {
				return err
			}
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
		e.note("the update has fewer than %d new positive interactions, so its events are not compared with those of other files", leastRecords)
	}
	// An update that is no worse than the current model is the better choice, even on a day on which both lose to a constant.
	scores, err := c.ByScores(ctx)
	if err != nil {
		return nil, fmt.Errorf("publishing gate: %w", err)
	}
	if scores != nil && (c.Job.Spec.From == nil || e.verdict.Models == nil && !e.converged) {
		e.verdict.Failures = append(e.verdict.Failures, scores.Failures...)
	}
	e.verdict.Passed = len(e.verdict.Failures) == 0
	all := slices.Concat(before.Files, e.verdict.Files)
	r := &record{Format: recordFormat, Verdict: e.verdict, Files: all[max(0, len(all)-window):], AUC: e.history.modelAUC, HeldOut: e.history.heldOut}
	r.Matured, r.Shift = e.matured, e.shift
	r.Fit = e.taskFit
	r.Recall = c.referenceRecall(before.Recall)
	if r.Shift.Time > 0 { // the change may go on, or be over
		r.Shift.After = r.reference(e.Job.Spec.Data.LabelDelay.Waits()).meanLabel(r.Shift.Time)
	}
	if c.Followed {
		r.Periods = e.findings
	}
	if r.Columns, err = c.knownColumns(ctx, before); err != nil {
		return nil, fmt.Errorf("publishing gate: %w", err)
	}
	if measureOnly && scores == nil && !c.retrains() && !slices.ContainsFunc(e.verdict.Failures, func(f report.GateFailure) bool { return f.Check == job.CheckLists }) {
		r.Verdict = nil
	}
	return r, nil
}

func (e *examination) setCurrent(m *probe.Model) {
	today, was := e.Job.Spec.Data, m.Job.Spec.Data
	e.current, e.shared = m, sharedTasks(today, was)
	for _, t := range today.Tasks {
		if k := outputFor(was, t); k >= 0 && !slices.Equal(was.LabelTasks()[k].Classes, t.Classes) {
			e.otherClasses = append(e.otherClasses, t.Name)
		}
	}
}

// Name is how verdicts name a file: without the settings of its store.
func Name(file string) string {
	file, _ = bucket.CutVersion(file)
	if at, err := bucket.Parse(file); err == nil && at.Bucket != "" {
		return at.Name()
	}
	return file
}

// isInput reports whether another attempt would end with the same error.
func isInput(err error) bool {
	return fault.IsInput(err) || errors.As(err, new(*dataset.InputError))
}
