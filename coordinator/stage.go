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

	// stageJudging waits for the verdict of the publishing gate: see judging.go.
	stageJudging stage = "judging"
	// stageEnded is done, failed or cancelled.
	stageEnded stage = "ended"
	// stageUnknown is that of a record which a newer version has written.
	stageUnknown stage = ""
)

// These values of position.Split name no split of the data.
const (
	splitCalibrated = "calibrated"
	splitLevel      = "level"
	splitServed     = "served"
	splitSurvey     = "survey"
)

// storedStages has the phase and the split that stand for each stage. The split tells stages apart only while evaluating.
// Those of the final stage are stored like the first ones.
var storedStages = []struct {
	stage, final stage
	phase        proto.Phase
	split        string
}{
	{stagePending, stagePending, proto.Phase_PHASE_PENDING, ""},
	{stageStarting, stageStarting, proto.Phase_PHASE_STARTING, ""},
	{stageScoringServed, stageScoringServed, proto.Phase_PHASE_EVALUATING, splitServed},
	{stageScoringFile, stageScoringFile, proto.Phase_PHASE_EVALUATING, splitTrain},
	{stageTraining, stageFinalTraining, proto.Phase_PHASE_TRAINING, ""},
	{stageValidating, stageValidating, proto.Phase_PHASE_EVALUATING, splitValid},
	{stageSurveying, stageSurveying, proto.Phase_PHASE_SURVEYING, splitSurvey},
	{stageSearching, stageSearching, proto.Phase_PHASE_SEARCHING, splitValid},
	{stageReshaping, stageReshaping, proto.Phase_PHASE_RESHAPING, ""},
	{stageRevalidating, stageRevalidating, proto.Phase_PHASE_EVALUATING, splitCalibrated},
	{stageTesting, stageFinalTesting, proto.Phase_PHASE_EVALUATING, splitTest},
	{stageFittingBlend, stageFittingBlend, proto.Phase_PHASE_EVALUATING, job.SplitBlend},
	{stageFittingLevel, stageFittingLevel, proto.Phase_PHASE_EVALUATING, splitLevel},
	{stageEnded, stageEnded, proto.Phase_PHASE_DONE, ""},
	{stageJudging, stageJudging, proto.Phase_PHASE_DONE, ""}, // position.Judging tells it apart
	{stageEnded, stageEnded, proto.Phase_PHASE_FAILED, ""},
	{stageEnded, stageEnded, proto.Phase_PHASE_CANCELLED, ""},
}

// stage derives the stage from the stored members.
func (p *position) stage() stage {
	if p.Judging && p.status.GetPhase() == proto.Phase_PHASE_DONE {
		return stageJudging
	}
	for _, is := range storedStages {
		if is.phase != p.status.GetPhase() || is.phase == proto.Phase_PHASE_EVALUATING && is.split != p.Split {
			continue
		}
		if p.inFinalStage() {
			return is.final
		}
		return is.stage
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
	for _, is := range storedStages {
		if s == is.stage || s == is.final {
			return is.phase, is.split
		}
	}
	panic(fmt.Sprintf("coordinator: BUG: stage %q cannot be stored", s))
}

// enter changes a position to the stage. Whether training and testing are the final ones follows from inFinalStage.
func (s stage) enter(p *position) {
	p.status.Phase, p.Split = s.stored()
	p.Judging = s == stageJudging
}

// at returns the stage, up to or at a step, as what follows the forming of the tables.
func (s stage) at(step uint64) target {
	phase, split := s.stored()
	return target{Phase: phase, Split: split, LastStep: step}
}
