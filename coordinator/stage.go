package coordinator

import (
	"fmt"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// stage is what a job does now. It is not stored: position.stage derives it from the members that are, and stage.enter sets
// those. DESIGN.md draws the stages, and testdata/traces shows jobs going through them.
type stage string

const (
	// stagePending waits in the queue, also after it has let another job pass.
	stagePending stage = "pending"
	// stageStarting has the data read and the tables formed. A job returns to it whenever its tables are formed anew.
	stageStarting stage = "starting"

	// stageScoringServed scores the training records of a follower's update with the model that it continues: see package calibration.
	stageScoringServed stage = "scoringServed"

	// The loop of training. With spec.search, the supernet and then the winner go through it.

	// stageScoringFile scores the next training file before it is trained on, in the order of time.
	stageScoringFile stage = "scoringFile"
	// stageTraining trains up to the next validation, or in the order of time to the end of the file.
	stageTraining stage = "training"
	// stageValidating scores the validation split, which decides on the learning rate, the best model and early stopping.
	stageValidating stage = "validating"

	// Between the supernet and the winner.

	// stageSurveying counts the rows that the supernet's thresholds keep.
	stageSurveying stage = "surveying"
	// stageSearching scores candidates on the supernet.
	stageSearching stage = "searching"
	// stageReshaping has the shards form the winner's tables.
	stageReshaping stage = "reshaping"

	// The trained model is measured.

	// stageRevalidating scores all of the validation split, with the calibration if one was fitted.
	stageRevalidating stage = "revalidating"
	// stageTesting scores the test split.
	stageTesting stage = "testing"
	// stageFittingBlend takes the place of those two in an event log: see blend.go.
	stageFittingBlend stage = "fittingBlend"

	// What users know as the final stage: see final_stage.go.

	// stageFinalTraining trains on the held-out records.
	stageFinalTraining stage = "finalTraining"
	// stageFittingLevel fits the offset of the calibration again. The model has learned all records by then, so their score
	// is not kept.
	stageFittingLevel stage = "fittingLevel"
	// stageFinalTesting scores the test files with the model that is published.
	stageFinalTesting stage = "finalTesting"

	// stageEnded is done, failed or cancelled.
	stageEnded stage = "ended"
	// stageUnknown is that of a record which a newer version has written.
	stageUnknown stage = ""
)

// These values of position.split name no split of the data.
const (
	splitCalibrated = "calibrated"
	splitLevel      = "level"
	splitServed     = "served"
	splitSurvey     = "survey"
)

// stage derives the stage from the stored members.
func (p *position) stage() stage {
	switch p.status.GetPhase() {
	case proto.Phase_PHASE_PENDING:
		return stagePending
	case proto.Phase_PHASE_STARTING:
		return stageStarting
	case proto.Phase_PHASE_TRAINING:
		if p.inFinalStage() {
			return stageFinalTraining
		}
		return stageTraining
	case proto.Phase_PHASE_EVALUATING:
		switch p.split {
		case splitTrain:
			return stageScoringFile
		case splitServed:
			return stageScoringServed
		case splitValid:
			return stageValidating
		case splitCalibrated:
			return stageRevalidating
		case job.SplitBlend:
			return stageFittingBlend
		case splitLevel:
			return stageFittingLevel
		case splitTest:
			if p.inFinalStage() {
				return stageFinalTesting
			}
			return stageTesting
		}
	case proto.Phase_PHASE_SURVEYING:
		return stageSurveying
	case proto.Phase_PHASE_SEARCHING:
		return stageSearching
	case proto.Phase_PHASE_RESHAPING:
		return stageReshaping
	case proto.Phase_PHASE_DONE, proto.Phase_PHASE_FAILED, proto.Phase_PHASE_CANCELLED:
		return stageEnded
	}
	return stageUnknown
}

// inFinalStage reports whether the final stage has begun. That holds from the forming of its tables to beyond the end of the job.
// Earlier releases have noted only the blend of an event log.
func (p *position) inFinalStage() bool {
	return p.status.GetFinalStage() != nil || len(p.status.GetRecommender()) > 0
}

// stored returns the phase and the split that stand for a stage. For stageEnded, they are those of a job that is done.
func (s stage) stored() (phase proto.Phase, split string) {
	switch s {
	case stagePending:
		return proto.Phase_PHASE_PENDING, ""
	case stageStarting:
		return proto.Phase_PHASE_STARTING, ""
	case stageScoringServed:
		return proto.Phase_PHASE_EVALUATING, splitServed
	case stageScoringFile:
		return proto.Phase_PHASE_EVALUATING, splitTrain
	case stageTraining, stageFinalTraining:
		return proto.Phase_PHASE_TRAINING, ""
	case stageValidating:
		return proto.Phase_PHASE_EVALUATING, splitValid
	case stageSurveying:
		return proto.Phase_PHASE_SURVEYING, splitSurvey
	case stageSearching:
		return proto.Phase_PHASE_SEARCHING, splitValid
	case stageReshaping:
		return proto.Phase_PHASE_RESHAPING, ""
	case stageRevalidating:
		return proto.Phase_PHASE_EVALUATING, splitCalibrated
	case stageTesting, stageFinalTesting:
		return proto.Phase_PHASE_EVALUATING, splitTest
	case stageFittingBlend:
		return proto.Phase_PHASE_EVALUATING, job.SplitBlend
	case stageFittingLevel:
		return proto.Phase_PHASE_EVALUATING, splitLevel
	case stageEnded:
		return proto.Phase_PHASE_DONE, ""
	}
	panic(fmt.Sprintf("coordinator: BUG: stage %q cannot be stored", s))
}

// enter changes a position to the stage. Whether training and testing are the final ones follows from inFinalStage.
func (s stage) enter(p *position) { p.status.Phase, p.split = s.stored() }

// at returns the stage, up to or at a step, as what follows the forming of the tables.
func (s stage) at(step uint64) target {
	phase, split := s.stored()
	return target{Phase: phase, Split: split, LastStep: step}
}
