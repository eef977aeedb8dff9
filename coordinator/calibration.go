package coordinator

import (
	"cmp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/coordinator/calibration"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// A calibration is fitted at every validation and kept with its score, but training is monitored without it. So it
// changes no weight, and a checkpoint of any validated step has its own. When training has ended, the validation split is
// scored once more with the calibration, and then the test split.

// awaitsServed reports whether stageScoringServed is still to be done.
func (p *position) awaitsServed() bool { return p.Smoothing != nil && p.Smoothing.Kept == nil }

// awaitsLevel reports whether stageFittingLevel is still to be done.
func (r *run) awaitsLevel() bool {
	stage := r.position.status.GetFinalStage()
	return stage != nil && stage.GetLevel() == nil && r.job.Spec.Calibration.Method == job.CalibrationPlatt && r.levelSplit() != ""
}

// levelSplit names the records on which the level is fitted after the final stage, and is empty if the job needs no such fit.
func (r *run) levelSplit() string {
	fixed := len(r.measured.Spec.Data.FixedColumns()) > 0
	switch {
	case fixed && r.rows(splitValid) > 0: // the final stage cannot train through the calibration
		return splitValid
	case !fixed && calibration.SetsLevelAtEnd(r.measured):
		return job.SplitLearned
	}
	return ""
}

// calibrates reports whether the validations of the stage under way fit a calibration.
func (r *run) calibrates() bool {
	return r.job.Spec.Calibration.Method == job.CalibrationPlatt && r.position.SearchModel != modelSupernet && !r.position.inFinalStage() && r.rows(splitValid) > 0
}

// fitter returns what fits a calibration to the evaluation that begins; nil: it gets none.
func (r *run) fitter() func(*eval.Collector, eval.Result) *proto.Calibration {
	levels := r.position.stage() == stageFittingLevel
	if !levels && (!r.calibrates() || r.position.stage() != stageValidating) {
		return nil
	}
	e := calibration.Evaluation{Job: r.job, Level: levels, Smoothing: r.position.Smoothing, ValidRows: int64(r.rows(splitValid)), SampledRate: r.sampledRate()}
	e.Update = cmp.Or(r.measured, r.job).Spec.From != nil
	return e.Fit
}

// sampledRate returns the rate of positives among all new records of an update that validates on a random sample of them. The level
// after a final stage uses it too. It is 0 otherwise, and for jobs whose records count unequally.
func (r *run) sampledRate() float64 {
	d := &r.job.Spec.Data
	whole := r.job.Spec.From != nil || r.position.stage() == stageFittingLevel
	if !whole || !d.Holdout.Random() || !d.Holdout.Validates() || d.Weight != "" || d.NegativeRate != 1 {
		return 0
	}
	var records, positives float64
	for _, s := range r.position.status.GetSplits() {
		if s.GetSplit() != splitTest {
			records += float64(s.GetRows())
			positives += float64(s.GetPositives() * float64(s.GetRows()))
		}
	}
	return positives / records
}

// scoresAt are the scores of the model of a step, with the one that is complete but not stored yet.
func (r *run) scoresAt(step uint64) []*proto.Score {
	return slices.DeleteFunc(append(r.position.stageScores(), r.score()), func(s *proto.Score) bool {
		return s == nil || s.GetVersion() != step || s.GetFinal() != r.position.inFinalStage()
	})
}

// calibrationAt is what was fitted for the model of a step; nil: nothing.
func (r *run) calibrationAt(step uint64) *proto.Calibration {
	return calibration.At(r.scoresAt(step), step)
}

// awaitsScore reports whether an evaluation is about to fit a calibration for the model of a step, or may find it the best.
// Its checkpoint waits for that, or what a warm start inherits and what a published model reports would depend on timing.
func (r *run) awaitsScore(step uint64) bool {
	if r.awaitsLevel() {
		return step == r.position.status.GetSteps()
	}
	needsScore := r.calibrates() || r.restoresBest() && r.rows(splitValid) > 0
	return needsScore && step == r.position.LastStep &&
		(r.position.stage() == stageTraining || r.position.stage() == stageValidating && r.evaluation.result() == nil)
}

// encodedSpec is a result of trainedSpec without a calibration, with what it was made from.
type encodedSpec struct {
	job   *job.Job
	marks []string
	json  []byte
}

// lastSpec is trainedSpec for the last step. Every status has it, and a job with many bins takes long to encode.
func (r *run) lastSpec() []byte {
	step := r.position.LastStep
	if r.search != nil || r.position.status.GetFinalStage() != nil || r.calibrationAt(step) != nil {
		return r.trainedSpec(step)
	}
	if r.encoded.job != r.job || !slices.Equal(r.encoded.marks, r.position.Marks) {
		r.encoded = encodedSpec{r.job, slices.Clone(r.position.Marks), r.trainedSpec(step)}
	}
	return r.encoded.json
}

// trainedSpec is the job of the model of a step where it differs from the submitted one: that of a search's winner,
// or one with a fitted calibration, a blend or the checksums of its records.
func (r *run) trainedSpec(step uint64) []byte {
	if level := r.position.status.GetFinalStage().GetLevel(); level != nil && step == r.position.status.GetSteps() {
		return r.measured.WithCalibration(level.Of).JSON()
	}
	if r.position.inFinalStage() {
		return r.measured.JSON()
	}
	trained := r.job
	if c := r.calibrationAt(step); c != nil {
		trained = trained.WithCalibration(c.Of)
	}
	learned := slices.DeleteFunc(slices.Clone(r.position.Marks), func(entry string) bool {
		return !strings.HasPrefix(entry, "train:") && !strings.HasPrefix(entry, "earlier:") // the others are of the final stage
	})
	if len(learned) > 0 && r.position.SearchModel != modelSupernet {
		trained = trained.HavingLearned(learned)
	}
	if trained == r.job && r.position.SearchModel != modelWinner {
		return nil
	}
	return trained.JSON()
}

// storedScoresAt are the scores that an export of the model of a step will have.
func (r *run) storedScoresAt(step uint64) (all []checkpoint.Score) {
	for _, s := range r.scoresAt(step) {
		if s.GetCalibration() == nil && !s.GetSampled() {
			all = append(all, checkpoint.ScoreOf(s))
		}
	}
	return all
}
