package report

import (
	"math"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Moment is how a training was at one time.
type Moment struct {
	Stage   string  `json:"stage,omitempty"` // of a search: supernet or retrain
	Step    uint64  `json:"step"`
	Seconds float64 `json:"seconds"` // since the job was created
	// Loss is the mean training loss of the steps just before.
	Loss             float64 `json:"loss"`
	SamplesPerSecond float64 `json:"samples_per_second"`
}

// Moments are closest at the beginning, where a curve is steepest: at least shortest seconds apart, and
// the share-th part of the time so far. A training of a week has some 4,000.
const (
	shortest = 0.2
	share    = 400
)

// AddMoment appends what a status tells that came at a time, unless it tells nothing new or too little time has passed.
func AddMoment(moments []Moment, s *proto.JobStatus, now time.Time) []Moment {
	if s.GetPhase() != proto.Phase_PHASE_TRAINING || show.Finite(s.GetLoss()) == 0 {
		return moments
	}
	m := Moment{Stage: s.GetStage(), Step: s.GetStep(), Seconds: now.Sub(time.Unix(0, s.GetCreatedUnixNano())).Seconds(),
		Loss: s.GetLoss(), SamplesPerSecond: show.Finite(s.GetSamplesPerSecond())}
	if n := len(moments); n > 0 {
		last := moments[n-1]
		if m.Stage != last.Stage && m.Loss == last.Loss {
			return moments // it is still that of the stage before
		}
		// The seconds begin anew if a job is resumed from a checkpoint.
		if m.Stage == last.Stage && (m.Step <= last.Step || math.Abs(m.Seconds-last.Seconds) < max(shortest, m.Seconds/share)) {
			return moments
		}
	}
	return append(moments, m)
}

// FieldNorms are the measures of all fields of the data at a step.
type FieldNorms struct {
	Stage     string    `json:"stage,omitempty"`
	Step      uint64    `json:"step"` // of this training
	Norms     []float32 `json:"norms"`
	Gradients []float32 `json:"gradients"`
}

// apart is the least ratio between the steps of two measures that are kept: those of a training of 10^9 steps
// are some 150.
const apart = 1.15

// AddFieldNorms appends what a status tells of the fields, unless it is too close to what is there. A search forms the
// embeddings again for its winner, and so starts over.
func AddFieldNorms(all []FieldNorms, s *proto.JobStatus) []FieldNorms {
	if len(s.GetFields()) == 0 || s.GetFields()[0].GetStep() <= s.GetFirstStep() {
		return all // not measured in this training
	}
	m := FieldNorms{Stage: s.GetStage(), Step: s.GetFields()[0].GetStep() - s.GetFirstStep()}
	if n := len(all); n > 0 && all[n-1].Stage != m.Stage {
		all = nil
	}
	if n := len(all); n > 0 && float64(m.Step) < apart*float64(all[n-1].Step) {
		return all
	}
	for _, f := range s.GetFields() {
		m.Norms, m.Gradients = append(m.Norms, finite(f.GetNorm())), append(m.Gradients, finite(f.GetGradient()))
	}
	return append(all, m)
}

// finite is a number that a file can have: gradients may overflow.
func finite(v float32) float32 { return float32(show.Finite(float64(v))) }
