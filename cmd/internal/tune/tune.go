package tune

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	protobuf "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// Tuner runs the trials of a tuning.
type Tuner struct {
	*State
	Dir string
	// Shared says that the cluster runs without the tuning, perhaps on other machines.
	Shared bool
	// ClusterSets size the cluster in every trial's job, and do not change its model.
	ClusterSets []string
	// OwnCheckpoints puts the trials' checkpoints into Dir, and deletes them as soon as they are of no use.
	OwnCheckpoints bool
	// Force delivers the best model even if it has failed the publishing gate.
	Force bool
	View  *View
	Now   func() time.Time

	base    *job.Job
	began   time.Time
	before  float64 // seconds that were spent before began
	scoring *scoring
	// checkSeconds is how long checkData takes.
	checkSeconds float64
	// unreadable is why this machine cannot score the data, if only the cluster's workers can read them.
	unreadable error
}

// Cluster is where trials run.
type Cluster struct {
	Control control.API
	// Export writes the model of a job that is done to a directory.
	Export func(ctx context.Context, s *proto.JobStatus, dir string) error
}

// errTimeIsUp is why the trial is given up that runs when the budget ends.
var errTimeIsUp = errors.New("the time is up")

// Begin starts the clock, checks that the data are there and are those of the earlier trials, and stores the state.
// Close must be called afterwards.
func (t *Tuner) Begin(ctx context.Context) (err error) {
	t.began, t.before, t.scoring = t.Now(), t.Seconds, &scoring{}
	if t.base, _, err = t.JobWith(nil); err != nil {
		return err
	}
	if d := t.base.Spec.Data; d.Format != job.FormatSynthetic {
		if t.unreadable = discovery.Present(ctx, d); t.unreadable != nil && !t.Shared {
			return t.unreadable
		}
	}
	if err := t.checkData(ctx); err != nil {
		return err
	}
	t.checkSeconds = t.spent() - t.before
	return t.save()
}

// checkData reads the records that trials are trained and compared on, and fails if they have changed since the first trial.
func (t *Tuner) checkData(ctx context.Context) error {
	d := t.base.Spec.Data
	if t.unreadable != nil || d.Format == job.FormatSynthetic {
		return nil
	}
	d.Test, d.CacheBytes = nil, 1<<20 // no record is read twice
	data, err := dataset.Open(ctx, d, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	if len(t.Trials) > 0 && t.DataDigest != "" && t.DataDigest != data.Digest() {
		return errors.Join(dataChanged("the training or validation data have changed since the first trial"), data.Close())
	}
	t.DataDigest = data.Digest()
	return data.Close()
}

func dataChanged(how string) error {
	return fault.Input(fmt.Errorf("%s, so that trials cannot be compared: begin a new tuning", how))
}

// Close stores the time that was spent, and closes the validation data.
func (t *Tuner) Close() error { return errors.Join(t.save(), t.scoring.close()) }

func (t *Tuner) spent() float64 { return t.before + t.Now().Sub(t.began).Seconds() }

// save stores the state in one step.
func (t *Tuner) save() error {
	t.Seconds = t.spent()
	return newfile.Write(filepath.Join(t.Dir, stateFile), func(w io.Writer) error { return json.NewEncoder(w).Encode(t.State) })
}

// stopSeconds is about how long it takes to cancel a trial and to stop a local cluster.
const stopSeconds = 0.5

// left is how many seconds of a budget in time remain for trials. The rest is for what Finish does: it checks the data,
// scores the ensemble on two splits and the best model on one, and explains that in a share of its training time.
func (t *Tuner) left() float64 {
	members := float64(min(t.Members, len(t.Trials)+1))
	explains := float64(2*t.scoring.openSeconds) + t.scoring.memberSeconds
	if done := t.ranked(); len(done) > 0 {
		explains += float64(done[0].Seconds / 5)
	}
	return t.Budget.Seconds - t.spent() - stopSeconds - explains - t.checkSeconds - float64(3*t.scoring.openSeconds) - float64(2*(members+1)*t.scoring.memberSeconds)
}

// Wanted reports whether the budget allows for another trial. One that is unlikely to end in time is not begun.
func (t *Tuner) Wanted() bool {
	if n := len(t.Trials); n >= TrialsMax || t.Budget.Trials > 0 && n >= t.Budget.Trials {
		return false
	}
	shortest := 0.0
	if done := t.ranked(); len(done) > 0 && len(t.Trials) >= len(baselines) {
		shortest = done[0].Seconds
		for _, trial := range done[:min(len(done), parents)] {
			shortest = min(shortest, trial.Seconds)
		}
	}
	return t.Budget.Seconds == 0 || t.left() > shortest/2
}

// Run runs trials until the budget is used up. A trial that is interrupted is not recorded, and so is the next one again.
func (t *Tuner) Run(ctx context.Context, c Cluster) error {
	for {
		if err := t.scoreCandidates(ctx); err != nil || !t.Wanted() {
			return err
		}
		trial := t.propose()
		if trial == nil {
			return nil
		}
		began := t.spent()
		if trial.Outcome == "" {
			if err := t.try(ctx, c, trial); errors.Is(err, errTimeIsUp) {
				return nil
			} else if err != nil {
				return err
			}
		}
		trial.Seconds = t.spent() - began
		t.Trials = append(t.Trials, trial)
		if err := t.save(); err != nil {
			return err
		}
		t.View.ended(t.State, trial)
		if err := t.tidy(); err != nil {
			return err
		}
	}
}

// errPruned ends the watching of a trial's job.
var errPruned = errors.New("pruned")

// try runs a trial and fills in its outcome.
func (t *Tuner) try(ctx context.Context, c Cluster, trial *Trial) error {
	watch, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	if t.Budget.Seconds > 0 { // not a deadline, which the coordinator would be told, and might report first
		defer time.AfterFunc(time.Duration(t.left()*float64(time.Second)), func() { stop(errTimeIsUp) }).Stop()
	}
	name := t.jobName(trial)
	trial.Outcome = Running
	var last *proto.JobStatus
	err := t.submit(watch, c.Control, trial)
	if err == nil {
		err = c.Control.Watch(watch, name, func(s *proto.JobStatus) error {
			last = withoutTest(s)
			pruned := t.follow(trial, last.GetScores())
			if t.View.running(t.State, trial, last, t.spent()); pruned {
				return errPruned
			}
			return nil
		})
	}
	switch {
	case errors.Is(err, errPruned):
		trial.Outcome = Pruned
		return errors.Join(t.count(last), t.cancel(ctx, c.Control, name))
	case err != nil && watch.Err() != nil:
		if t.Shared { // a local cluster is stopped, and continues the job when the tuning is resumed
			return cmp.Or(t.cancel(ctx, c.Control, name), context.Cause(watch))
		}
		return context.Cause(watch)
	case err != nil:
		return err
	case !control.Ended(last.GetPhase()):
		return fmt.Errorf("watch job %s: the coordinator stopped reporting before the job had ended", name)
	}
	return t.conclude(ctx, c, trial, last)
}

// submit hands a trial's job to the cluster, unless that still has it from before an interruption.
func (t *Tuner) submit(ctx context.Context, c control.API, trial *Trial) error {
	j, given, err := t.JobWith(slices.Concat(trial.Sets, t.ClusterSets))
	if err != nil {
		return err
	}
	if t.Shared {
		j = train.OnStandingCluster(j, given)
	}
	j.Metadata.Name = t.jobName(trial)
	j.Spec.Checkpoint.AtEnd = false
	if t.OwnCheckpoints {
		j.Spec.Checkpoint.Dir = t.checkpoints(trial.Number)
	}
	if d := &j.Spec.Data; d.Synthetic != nil {
		d.Synthetic.TestRows = 0
	} else {
		d.Test = nil
	}
	s, err := c.Status(ctx, j.Metadata.Name)
	// The servers may have dropped a model that is done.
	if due := err == nil && control.Ended(s.GetPhase()) || status.Code(err) == codes.NotFound; !due {
		return err
	}
	if t.Shared && !t.OwnCheckpoints {
		_, err = c.Enqueue(ctx, &proto.SubmitRequest{Spec: j.JSON(), Keep: true, Trial: true})
	} else {
		_, err = c.Submit(ctx, j.JSON())
	}
	return err
}

// cancelMost is how long the coordinator is waited for to cancel a trial.
const cancelMost = 30 * time.Second

func (t *Tuner) cancel(ctx context.Context, c control.API, name string) error {
	ctx, stop := context.WithTimeout(context.WithoutCancel(ctx), cancelMost)
	defer stop()
	s, err := c.Cancel(ctx, name)
	if status.Code(err) == codes.NotFound { // it was not submitted yet
		return nil
	}
	if err != nil {
		return fmt.Errorf("cancel job %s: %w", name, err)
	}
	t.View.Board.Status(withoutTest(s))
	return nil
}

// withoutTest drops the scores of test records that are held out of the training files. A trial's job must keep these
// records apart, and so its coordinator scores them, but nobody is to see that.
func withoutTest(s *proto.JobStatus) *proto.JobStatus {
	isTest := func(score *proto.Score) bool { return score.GetSplit() == "test" }
	if slices.ContainsFunc(s.GetScores(), isTest) {
		s = protobuf.CloneOf(s)
		s.Scores = slices.DeleteFunc(s.Scores, isTest)
	}
	return s
}

// conclude fills in the outcome of a trial whose job has ended, and exports its model if it is among the best.
func (t *Tuner) conclude(ctx context.Context, c Cluster, trial *Trial, s *proto.JobStatus) error {
	if err := t.count(s); err != nil {
		return err
	}
	// What is wrong with the data, or with the job as it is, would let every trial fail.
	if s.GetPhase() == proto.Phase_PHASE_CANCELLED || s.GetPhase() == proto.Phase_PHASE_FAILED && (len(s.GetSplits()) == 0 || s.GetErrorIsInput()) && trial.Number == 1 {
		return train.Ended(s)
	}
	if s.GetPhase() == proto.Phase_PHASE_FAILED {
		trial.Outcome, trial.Error, trial.Valid, trial.Curve, trial.Epochs = Failed, s.GetError(), nil, nil, 0
		return nil
	}
	r, err := report.New(s)
	if err != nil {
		return err
	}
	if len(trial.Curve) == 0 {
		return fault.Input(errors.New("the validation split is empty or has only one label, so that trials cannot be compared: give it more records"))
	}
	trial.Outcome, trial.Valid, trial.ModelHash = Done, new(r.Metrics["valid"]), s.GetModelHash()
	if kept := t.candidatesKept(); len(kept) == t.keeps() && t.order(trial, kept[len(kept)-1]) >= 0 {
		return nil
	}
	// The artifact is that of the job which the user would run.
	s = protobuf.CloneOf(s)
	for _, spec := range []*[]byte{&s.Spec, &s.TrainedSpec} {
		if len(*spec) == 0 {
			continue
		}
		j, err := job.FromJSON(*spec)
		if err != nil {
			return err
		}
		j.Metadata.Name, j.Spec.Data.Test, j.Spec.Data.Synthetic = t.Name, t.base.Spec.Data.Test, t.base.Spec.Data.Synthetic
		*spec = j.JSON()
	}
	if err := os.RemoveAll(t.artifactOf(trial)); err != nil { // of an attempt that was killed
		return err
	}
	err = c.Export(ctx, s, t.artifactOf(trial))
	if from := s.GetFinalStage().GetMeasured(); err == nil && from != "" {
		_, err = trained.FromCheckpoint(ctx, from, filepath.Join(t.artifactOf(trial), measuredDir))
	}
	if err != nil {
		return fmt.Errorf("export the model of trial %d: %w", trial.Number, err)
	}
	run := t.View.Board.Run(r)
	run.Spec = s.GetSpec()
	return newfile.Write(filepath.Join(t.artifactOf(trial), runFile), func(w io.Writer) error { return json.NewEncoder(w).Encode(run) })
}

// count notes the size of the training split, which must stay the same. Unlike checkData, it works after every trial
// and without access to the data.
func (t *Tuner) count(s *proto.JobStatus) error {
	for _, split := range s.GetSplits() {
		if split.GetSplit() != "train" {
			continue
		}
		now := Counts{Rows: int64(split.GetRows()), Merged: int64(split.GetMerged()), Positives: split.GetPositives(), Parts: len(s.GetParts()), Values: map[string]int64{}, Rare: map[string][]int64{}}
		now.Occurrences = map[string][]int64{}
		now.Splits = s.GetSplits()
		for _, f := range s.GetFields() {
			now.Values[f.GetName()] = int64(f.GetValues())
			now.Rare[f.GetName()] = f.GetRare()
			now.Occurrences[f.GetName()] = f.GetOccurrences()
		}
		if len(t.Trials) > 0 && now.Rows != t.Counts.Rows {
			return dataChanged(fmt.Sprintf("the training data have changed from %s to %s records", show.Grouped(t.Counts.Rows), show.Grouped(now.Rows)))
		}
		if len(t.Trials) > 0 && now.Positives != t.Counts.Positives {
			return dataChanged("the labels of the training data have changed")
		}
		t.Counts = now
	}
	return nil
}

// keeps is how many of the best models are kept, to choose the members of the ensemble from.
func (t *Tuner) keeps() int { return 2*t.Members - 1 }

// candidatesKept returns the best trials, whose models are kept. Some may be gone, if the ensemble was smaller at first.
func (t *Tuner) candidatesKept() []*Trial {
	done := t.ranked()
	return slices.DeleteFunc(done[:min(len(done), t.keeps())], func(trial *Trial) bool {
		_, err := os.Stat(t.artifactOf(trial))
		return errors.Is(err, os.ErrNotExist)
	})
}

func (t *Tuner) artifactOf(trial *Trial) string {
	return filepath.Join(t.Dir, trialsDir, strconv.Itoa(trial.Number))
}

// measuredDir has, within the artifact of a trial, its model before the final stage.
const measuredDir = "measured"

// measuredOf returns the directory of a trial's model that has not seen the held-out records. Trials are compared by that.
func (t *Tuner) measuredOf(trial *Trial) string {
	dir := filepath.Join(t.artifactOf(trial), measuredDir)
	if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) {
		return t.artifactOf(trial)
	}
	return dir
}

func (t *Tuner) checkpoints(trial int) string {
	return filepath.Join(t.Dir, trained.CheckpointsDir, strconv.Itoa(trial))
}

// tidy deletes the models that are no longer among the best, and the checkpoints of the trial before the last. The servers
// may still be writing one of the last.
func (t *Tuner) tidy() error {
	err := os.RemoveAll(t.checkpoints(len(t.Trials) - 1))
	done := t.ranked()
	for _, trial := range done[min(len(done), t.keeps()):] {
		err = errors.Join(err, os.RemoveAll(t.artifactOf(trial)))
		delete(t.scoring.of, trial.Number)
	}
	return err
}
