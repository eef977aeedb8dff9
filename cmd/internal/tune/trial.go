package tune

import (
	"cmp"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/report"
)

// The outcomes of a trial.
const (
	Done    = "done"
	Pruned  = "pruned"
	Failed  = "failed"
	Running = "running"
)

// Trial is one job of a tuning. Except for Seconds and Error, it is the same on every cluster.
type Trial struct {
	Number int `json:"number"`
	// Recipe says in short how it differs from the job, and Sets says so as arguments of --set.
	Recipe   string   `json:"changes"`
	Sets     []string `json:"sets,omitempty"`
	Baseline bool     `json:"baseline,omitempty"`
	Outcome  string   `json:"outcome"`
	// Valid is the score of its model, or of its best validation if it was pruned.
	Valid  *report.Quality `json:"valid,omitempty"`
	Epochs uint64          `json:"epochs,omitempty"`
	// Curve has the best value of the monitored metric up to each validation. Losses are negated, so that more is better.
	Curve     []float64 `json:"curve,omitempty"`
	ModelHash string    `json:"model_hash,omitempty"`
	Error     string    `json:"error,omitempty"`
	Seconds   float64   `json:"seconds"`
}

// value is the monitored value of a score; more is better.
func (s *State) value(q report.Quality) float64 {
	q = q.Of(s.Task)
	_, hasNDCG := q.Values[eval.NDCG]
	if s.Metric == job.MetricGAUC && q.GAUC == 0 || s.Metric == eval.NDCG && !hasNDCG { // as in early stopping
		return -q.LogLoss
	}
	switch s.Metric {
	case job.MetricAUC:
		return float64(q.AUC)
	case job.MetricGAUC:
		return q.GAUC
	case job.MetricLogLoss:
		return -q.LogLoss
	case job.MetricAUCLogLoss:
		return float64(q.AUC) - q.LogLoss
	}
	if m, _ := eval.MetricNamed(s.Metric); m.Less {
		return -q.Values[s.Metric]
	}
	return q.Values[s.Metric]
}

// order sorts the better of two trials first. As in early stopping, a model whose probabilities are worse than a constant
// loses whatever the metric, unless the job asks for other odds than those of the data.
func (s *State) order(a, b *Trial) int {
	useless := func(t *Trial) int {
		if !s.OtherOdds && t.Valid.Of(s.Task).Useless() {
			return 1
		}
		return 0
	}
	return cmp.Or(useless(a)-useless(b), cmp.Compare(s.value(*b.Valid), s.value(*a.Valid)))
}

// ranked returns the trials that are done, the best first. Of equal ones the earlier comes first.
func (s *State) ranked() []*Trial {
	done := slices.DeleteFunc(slices.Clone(s.Trials), func(t *Trial) bool { return t.Outcome != Done })
	slices.SortStableFunc(done, s.order)
	return done
}

// follow fills in a trial from the validations of its job, and reports whether it is pruned. It looks at them one by one
// and ignores those behind the one that prunes, so that it does not matter how far the job came before it was cancelled.
func (s *State) follow(t *Trial, scores []*proto.Score) (pruned bool) {
	t.Curve, t.Valid, t.Epochs = nil, nil, 0
	done := s.ranked()
	for _, score := range scores {
		q := report.QualityOf(score)
		if score.GetSplit() != "valid" || score.GetCalibrated() || !q.Of(s.Task).AUC.Defined() {
			continue
		}
		if t.Valid == nil || s.value(q) > s.value(*t.Valid) {
			t.Valid = &q
		}
		t.Curve, t.Epochs = append(t.Curve, s.value(*t.Valid)), score.GetEpoch()
		if (!t.Baseline || len(t.Curve) >= graceOfBaselines) && s.behind(t.Curve, done) {
			return true
		}
	}
	return false
}

const (
	// A trial is compared with the best rivalsMax trials, from its graceValidations-th validation on.
	rivalsMax, graceValidations = 7, 3
	// graceOfBaselines is longer, because lr and fm learn slowly. Left alone, they can take most of a short budget.
	graceOfBaselines = 8
	// tolerance is how far it may be behind them, as a share of their distance from a perfect score.
	tolerance = 0.02
)

// behind is a median stopping rule: it reports whether a curve is unlikely to end as well as the median of the best trials.
// Some curves rise late, for example when the learning rate is lowered. So a curve is credited with the most that any of
// those trials gained from the same validation on, or with what its own last two validations gained.
func (s *State) behind(curve []float64, done []*Trial) bool {
	n := len(curve)
	if n < graceValidations || len(done) == 0 {
		return false
	}
	var ends []float64
	credit := curve[n-1] - curve[n-graceValidations]
	for _, t := range done[:min(len(done), rivalsMax)] {
		end := t.Curve[len(t.Curve)-1]
		ends, credit = append(ends, end), max(credit, end-t.Curve[min(n, len(t.Curve))-1])
	}
	slices.Sort(ends)
	median, perfect := ends[(len(ends)-1)/2], 1.0
	if m, _ := eval.MetricNamed(s.Metric); m.Less {
		perfect = 0
	}
	return curve[n-1]+credit < median-float64(tolerance*(perfect-median))
}
