// Package gate is the publishing gate: it decides whether the model of a finished job may go live.
//
// Judge measures, and Decide applies the rule. Measuring compares each period of the training files with those before it, and scores
// the new model beside each model that it would replace. The verdict is stored beside the model together with the statistics of the
// recent files, so nobody judges the model again, and the reference for the next job follows the model through rollbacks and restores.
package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto"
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
	// Result has the job's own scores, and Splits describes its data.
	Result *report.Result
	Splits []*proto.SplitInfo
	// Artifact is a directory and Checkpoint a location with the model. Either may be empty.
	Artifact, Checkpoint string
	// Measured is the checkpoint of the model before its final stage, or empty if it has had none.
	Measured string
	// Linear trains the job's linear baseline, which reads the data. It returns nil if the job gets none.
	Linear func(context.Context) (*report.Linear, error)
	// Open, if set, is asked first for the model at a location: this one's, or the one that it continues from. It may
	// return nil. The gate does not close the artifact.
	Open func(ctx context.Context, location string) (*artifact.Artifact, error)
	// Elsewhere says that another attempt follows, by a process that may have files which this one lacks. What cannot be read is then
	// an error, and no verdict.
	Elsewhere bool
	// Followed says that the job is a follower's, whose first files are checked for damage. Of any other model from scratch, only the
	// newest records are checked, and the files are measured as the reference for the next job.
	Followed bool
	// Replaces is the current model of its store, unless the job continues that.
	Replaces string
	// Notes is a directory that gets the gate's record in place of the model's own folders, or empty.
	Notes string
}

// Judge returns the verdict on a candidate, which is nil if its job has no gate. A stored verdict stands, even if the files have
// changed since, unless the model is to replace one that it has not been compared with. After an error, another attempt may succeed.
func Judge(ctx context.Context, c Candidate) (*report.Verdict, error) {
	if !c.Job.Gated() {
		return nil, nil
	}
	r, err := load(ctx, cmp.Or(c.Checkpoint, c.Artifact))
	if err == nil && !r.stands(c.Replaces) {
		r, err = c.examine(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("publishing gate: %w", err)
	}
	if c.Notes != "" {
		return r.Verdict, r.store(ctx, c.Notes)
	}
	return r.Verdict, r.store(ctx, c.Checkpoint, c.Artifact)
}

// OwnScores returns the evidence that takes neither the data nor the model.
func (c Candidate) OwnScores() Evidence {
	return Evidence{Gate: c.Job.Spec.Gate.Filled(), Baselines: c.Result.WorseThanConstant(c.Job, c.Splits)}
}

// examination is the state of one verdict in the making.
type examination struct {
	Candidate
	checks
	// current is the model that the new one is being compared with, and trained the new one. Either may be nil.
	current, trained *probe.Model
	rivals           []rival
	// staleTables says that the current model ranks the new records far better with the new side tables than with its own.
	staleTables bool
	// shared are the tasks, and their classes, that both predict.
	shared []job.Task
	// history has the recent files, including those of this job that have passed.
	history history
	recent  recentValues
	// days are the periods of this job that checkFiles has measured.
	days []*measured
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

// examine measures a candidate, and returns the record with its verdict.
func (c Candidate) examine(ctx context.Context) (*record, error) {
	e := &examination{Candidate: c, Gate: c.Job.Spec.Gate.Filled(), verdict: &report.Verdict{}, retrieval: c.Job.Spec.Data.Retrieval() != nil}
	earlier, before, err := e.begin(ctx)
	if err != nil {
		return nil, err
	}
	if err := e.measureModels(ctx, earlier); isInput(err) {
		e.fail(report.GateFailure{Check: Unreadable}, "the model cannot be checked: %v", err)
	} else if err != nil {
		return nil, err
	}
	evidence, err := e.evidence(ctx, c)
	if err != nil {
		return nil, err
	}
	all := slices.Concat(before.Files, e.verdict.Files)
	r := &record{Format: recordFormat, Verdict: Decide(evidence), Against: c.Replaces, Files: all[max(0, len(all)-window):], Matured: e.matured,
		AUC: e.history.modelAUC, HeldOut: e.history.heldOut, Fit: e.taskFit, Recall: referenceRecall(evidence.own.recall, before.Recall), Shift: e.shift}
	if c.Result.FinalStage != nil { // the model's own manifest has no held-out AUC
		r.AUC = cmp.Or(evidence.own.auc(), r.AUC)
	}
	if r.Shift.Time > 0 { // the change may go on, or be over
		r.Shift.After = r.reference(e.Job.Spec.Data.LabelDelay.Waits()).meanLabel(r.Shift.Time)
	}
	if c.Followed {
		r.Periods = e.findings
	}
	r.Columns, err = c.knownColumns(ctx, before)
	return r, err
}

// begin returns the location and the record of the model that the job continues, and takes the reference from that record.
func (e *examination) begin(ctx context.Context) (earlier string, before *record, err error) {
	if e.Job.Spec.Data.Events != nil {
		if err := e.openLog(ctx); err != nil {
			return "", nil, err
		}
	}
	if from := e.Job.Spec.From.Published(); from != nil {
		if earlier, err = trained.Earlier(ctx, from); err != nil {
			return "", nil, err
		}
	}
	if before, err = load(ctx, earlier); err != nil {
		return "", nil, err
	}
	if before = cmp.Or(before, &record{}); earlier != "" && len(before.Files) == 0 {
		e.note("the earlier model has no statistics of its files, so some checks begin with the next day")
	}
	e.history = history{files: slices.Clone(before.Files), modelAUC: before.AUC, heldOut: before.HeldOut}
	e.matured, e.shift = before.Matured, before.Shift
	return earlier, before, nil
}

// measureModels checks the job's files, and scores its model beside the one at earlier and the one that it replaces.
func (e *examination) measureModels(ctx context.Context, earlier string) error {
	full := cmp.Or(e.Artifact, e.Checkpoint)
	if e.Job.Spec.Budget.Serves() { // only a full model tells which values are new
		full = e.Checkpoint
	}
	return e.withModel(ctx, full, func(trained *probe.Model) error {
		e.trained, e.shared = trained, sharedTasks(e.Job.Spec.Data, e.Job.Spec.Data)
		err := e.checkLists(ctx)
		switch {
		case err != nil:
		case earlier != "":
			err = e.measureUpdate(ctx, earlier)
		case e.Followed:
			err = e.checkFiles(ctx, false)
		case trained != nil:
			if err = e.checkFiles(ctx, true); err == nil {
				err = e.checkNewest(ctx)
			}
		}
		if err != nil || e.Replaces == "" {
			return err
		}
		return e.measureReplacement(ctx)
	})
}

// evidence completes what has been measured of a candidate.
func (e *examination) evidence(ctx context.Context, c Candidate) (Evidence, error) {
	// A model that replaces none needs no comparison, so it loses only the reference for the next job.
	first := c.Job.Spec.From == nil && !c.Followed && c.Replaces == ""
	unreadable := func(f report.GateFailure) bool { return f.Check == Unreadable }
	if i := slices.IndexFunc(e.verdict.Failures, unreadable); i >= 0 && c.Elsewhere {
		return Evidence{}, errors.New(e.verdict.Failures[i].String())
	} else if i >= 0 && first {
		e.note("the next day will have no reference: %s", e.verdict.Failures[i])
		e.verdict.Failures = slices.DeleteFunc(e.verdict.Failures, unreadable)
	}
	if e.log.few() {
		e.note("the update has fewer than %d new positive interactions, so its events are not compared with those of other files", leastRecords)
	}
	found := c.OwnScores()
	found.data, found.live, found.rivals, found.own = *e.verdict, e.live, e.rivals, reportedBy(c.Result)
	if c.Job.Spec.From != nil { // it has learned those of the earlier jobs too
		found.own.records = 0
	}
	// No file is to blame if a follower's model is behind the linear baseline, and the follower would be left without a model.
	if len(found.Baselines) > 0 || c.Followed || e.Skips(job.CheckModelLogLoss) {
		return found, nil
	}
	linear, err := c.Linear(ctx)
	if ctx.Err() != nil || bucket.Passing(err, false) { // the explanation warns of any other error
		return found, cmp.Or(err, ctx.Err())
	}
	found.Baselines = c.Result.BehindLinear(linear, c.Job)
	return found, nil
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
