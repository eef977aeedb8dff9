package report

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text"

	"github.com/fathom-train/fathom/proto/text/show"
)

// Status is a job's status for programs.
type Status struct {
	Job              string  `json:"job"`
	Phase            string  `json:"phase"`
	Detail           string  `json:"detail,omitempty"`
	Error            string  `json:"error,omitempty"`
	InputError       bool    `json:"error_is_input,omitempty"`
	Epoch            uint64  `json:"epoch"`
	Epochs           uint64  `json:"epochs"`
	Step             uint64  `json:"step"`
	Steps            uint64  `json:"steps"`
	SamplesPerSecond float64 `json:"samples_per_second"`
	ETASeconds       float64 `json:"eta_seconds"`
	// EarliestEnd is the first step at which early stopping can end the job; ETASeconds is then the time until it.
	EarliestEnd uint64  `json:"earliest_end,omitempty"`
	Loss        float64 `json:"loss"`
	Scores      []Score `json:"scores"`
	// Parts are those of a job in the order of time, Part is the one under way, from 1.
	Part    uint32     `json:"part,omitempty"`
	Parts   []Part     `json:"parts,omitempty"`
	Created *time.Time `json:"created,omitempty"`
	Started *time.Time `json:"started,omitempty"`
	Ended   *time.Time `json:"ended,omitempty"`
	// IDs are there for tables whose rows come and go.
	IDs        []IDCount `json:"ids,omitempty"`
	SpecDigest string    `json:"spec_digest"`
	ModelHash  string    `json:"model_hash,omitempty"`
	// Verdict is the state of the publishing gate's verdict on a job that is done, and Gate has its reasons.
	Verdict string   `json:"verdict,omitempty"`
	Gate    *Verdict `json:"gate,omitempty"`
	// RestoredFrom is the checkpoint that the job has continued from, if it has.
	RestoredFrom string `json:"restored_from,omitempty"`
	// Publication is there when the coordinators publish the job's model.
	Publication *Publication `json:"publication,omitempty"`
	// Resharding is the newest change of the number of shards, if one was asked for.
	Resharding *Resharding `json:"resharding,omitempty"`
	// Checkpoints are there when some were made, or should have been.
	Checkpoints *Checkpoints    `json:"checkpoints,omitempty"`
	Spec        json.RawMessage `json:"spec,omitempty"`
	// Outage is the fault of an object store or a volume that the job waits for, or has failed by.
	Outage string `json:"outage,omitempty"`
	// Owner and CancelledBy are the names in the certificates of those who have submitted and cancelled it.
	Owner       string `json:"owner,omitempty"`
	CancelledBy string `json:"cancelled_by,omitempty"`
}

// Publication is where a job's model goes: Model is empty until it is there, and Error is why the last attempt failed.
type Publication struct {
	Models string `json:"models"`
	Model  string `json:"model,omitempty"`
	Error  string `json:"error,omitempty"`
	// HeldBack has the reasons if the model has failed the publishing gate.
	HeldBack []string `json:"held_back,omitempty"`
}

// PlaceLines say which checkpoint a job has continued from, and where its model goes.
func PlaceLines(s *proto.JobStatus) (lines []string) {
	if from := s.GetRestoredFrom(); from != "" {
		lines = append(lines, "continued from the checkpoint "+text.Line(from))
	}
	if r := ReshardingOf(s); r != nil && (r.State == "done" && r.From != r.To || r.State == "failed") {
		lines = append(lines, r.String())
	}
	switch p := s.GetPublication(); {
	case p.GetModel() != "":
		lines = append(lines, "published "+text.Line(p.GetModel()))
	case len(p.GetHeldBack()) > 0:
		for _, reason := range p.GetHeldBack() {
			lines = append(lines, "held back by the publishing gate: "+text.Line(reason))
		}
	case p.GetError() != "":
		lines = append(lines, "publishing has failed, and is tried again: "+text.Line(p.GetError()))
	case p != nil:
		lines = append(lines, "the trained model will be published to "+text.Line(p.GetModels()))
	}
	return lines
}

// Score is one evaluation of a split.
type Score struct {
	Epoch   uint64 `json:"epoch"`
	Split   string `json:"split"`
	Version uint64 `json:"version"`
	// Stage is that of a search: supernet or retrain. Best marks a validation better than all before.
	Stage string `json:"stage,omitempty"`
	Best  bool   `json:"best,omitempty"`
	// Calibrated marks the validation that is repeated when training has ended, with the calibration.
	Calibrated bool `json:"calibrated,omitempty"`
	Quality
	// Final marks a score of the model after the final stage.
	Final bool `json:"final,omitempty"`
}

// StatusOf is the status as the coordinator reports it.
func StatusOf(s *proto.JobStatus) Status {
	j := Status{
		Job: s.GetJob(), Phase: Phase(s.GetPhase()), Detail: s.GetDetail(), Error: s.GetError(), InputError: s.GetErrorIsInput(),
		Epoch: s.GetEpoch(), Epochs: s.GetEpochs(), Step: s.GetStep(), Steps: s.GetSteps(), EarliestEnd: s.GetEarliestEnd(),
		SamplesPerSecond: show.Finite(s.GetSamplesPerSecond()), ETASeconds: show.Finite(s.GetEtaSeconds()), Loss: show.Finite(s.GetLoss()),
		Scores: []Score{}, Part: s.GetPart(), Parts: PartsOf(s),
		Created: unixNano(s.GetCreatedUnixNano()), Started: unixNano(s.GetStartedUnixNano()), Ended: unixNano(s.GetEndedUnixNano()),
		IDs: idsOf(s), SpecDigest: s.GetSpecDigest(), ModelHash: s.GetModelHash(), Checkpoints: checkpointsOf(s),
		Owner: s.GetOwner(), CancelledBy: s.GetCancelledBy(),
	}
	j.RestoredFrom, j.Resharding, j.Outage = s.GetRestoredFrom(), ReshardingOf(s), s.GetOutage()
	if p := s.GetPublication(); p != nil {
		j.Publication = &Publication{p.GetModels(), p.GetModel(), p.GetError(), p.GetHeldBack()}
	}
	if s.GetPhase() == proto.Phase_PHASE_DONE {
		j.Gate = VerdictOf(s)
		j.Verdict = j.Gate.State()
	}
	if json.Valid(s.GetSpec()) {
		j.Spec = s.GetSpec()
	}
	for _, c := range s.GetScores() {
		if c.GetPart() == 0 {
			j.Scores = append(j.Scores, Score{c.GetEpoch(), c.GetSplit(), c.GetVersion(), c.GetStage(), c.GetBest(), c.GetCalibrated(), QualityOf(c), c.GetFinal()})
		}
	}
	return j
}

// unixNano converts a time of the wire; 0 means not yet.
func unixNano(n int64) *time.Time {
	if n == 0 {
		return nil
	}
	t := time.Unix(0, n).UTC()
	return &t
}

// Steps is how many steps the job, or the stage of its search, has made itself, and of how many.
func Steps(s *proto.JobStatus) (made, of uint64) {
	first := min(s.GetFirstStep(), s.GetStep())
	return s.GetStep() - first, max(cmp.Or(s.GetEarliestEnd(), s.GetSteps()), first) - first
}

// AtLeast goes before the total of Steps and before the time left, which early stopping leaves open.
func AtLeast(s *proto.JobStatus) string {
	if s.GetEarliestEnd() > 0 {
		return "at least "
	}
	return ""
}

// TimeLeft says how long the steps will take. With early stopping, it is a range from the earliest end to the last epoch.
func TimeLeft(s *proto.JobStatus) string {
	least := s.GetEtaSeconds()
	if s.GetEarliestEnd() <= s.GetStep() || s.GetEarliestEnd() >= s.GetSteps() {
		return show.Seconds(least)
	}
	most := least * float64(s.GetSteps()-s.GetStep()) / float64(s.GetEarliestEnd()-s.GetStep())
	return show.Seconds(least) + " to " + show.Seconds(most)
}

// Fraction is how much of Steps is done, between 0 and 1.
func Fraction(s *proto.JobStatus) float64 {
	made, of := Steps(s)
	if of == 0 {
		return 0
	}
	return math.Min(1, float64(made)/float64(of))
}

// LatestScore returns the newest score of the split, or nil.
func LatestScore(s *proto.JobStatus, split string) *proto.Score {
	scores := s.GetScores()
	for _, score := range slices.Backward(scores) {
		if score.GetSplit() == split {
			return score
		}
	}
	return nil
}

var phaseNames = map[proto.Phase]string{
	proto.Phase_PHASE_PENDING:    "pending",
	proto.Phase_PHASE_STARTING:   "starting",
	proto.Phase_PHASE_TRAINING:   "training",
	proto.Phase_PHASE_EVALUATING: "evaluating",
	proto.Phase_PHASE_SURVEYING:  "surveying",
	proto.Phase_PHASE_SEARCHING:  "searching",
	proto.Phase_PHASE_RESHAPING:  "reshaping",
	proto.Phase_PHASE_DONE:       "done",
	proto.Phase_PHASE_FAILED:     "failed",
	proto.Phase_PHASE_CANCELLED:  "cancelled",
}

// Phase is the phase as people and programs read it.
func Phase(p proto.Phase) string {
	if n, ok := phaseNames[p]; ok {
		return n
	}
	return "unknown"
}

// State is a job's phase for people. A job whose model has failed the publishing gate is held back, and not done.
func State(s *proto.JobStatus) string {
	if VerdictOf(s).HoldsBack() || len(s.GetPublication().GetHeldBack()) > 0 {
		return "held back"
	}
	return Phase(s.GetPhase())
}

// OwnerLines say who has submitted and cancelled a job, and who else has one of its name.
func OwnerLines(s *proto.JobStatus) (lines []string) {
	if s.GetOwner() != "" {
		lines = append(lines, "job "+s.GetJob()+" was submitted by "+s.GetOwner())
	}
	if s.GetCancelledBy() != "" {
		lines = append(lines, "it was cancelled by "+s.GetCancelledBy())
	}
	for _, owner := range s.GetNamesakes() {
		lines = append(lines, owner+" has another job of this name: "+owner+"/"+s.GetJob())
	}
	return lines
}
