package strategy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
)

// Score is the quality of a candidate on the validation split.
type Score struct {
	AUC     float64 `json:"auc"`
	LogLoss float64 `json:"log_loss"`
	// Metric is the monitored one of a job with ratings, classes or retrieval, and Value its value. Other jobs go by the AUC.
	Metric string  `json:"metric,omitempty"`
	Value  float64 `json:"value,omitempty"`
}

// Judged returns the metric that candidates are ranked by, and its value.
func (s Score) Judged() (metric string, value float64) {
	if s.Metric == "" {
		return eval.AUC, s.AUC
	}
	return s.Metric, s.Value
}

// Merit is Judged on the scale of tolerances, where more is better. Errors and losses have the unit of the label, so their
// logarithm counts: a difference of 0.01 is about 1 %.
func (s Score) Merit() float64 {
	metric, value := s.Judged()
	if m, _ := eval.MetricNamed(metric); m.Less {
		return -kernel.Ln(max(value, 1e-300))
	}
	return value
}

// Trial is a candidate that was scored.
type Trial struct {
	Candidate Candidate `json:"widths"`
	Score     Score     `json:"score"`
	// Part is its score on a part of the split, which screens candidates; nil
	// without screening. Partial tells that there is no other: Score is the same,
	// and the trial cannot win.
	Part       *Score `json:"part,omitempty"`
	Partial    bool   `json:"partial,omitempty"`
	Parameters int64  `json:"parameters"`
	// Bytes is what it takes, where the space has RowBytes; else each of its parameters takes as much.
	Bytes int64 `json:"bytes,omitempty"`
	// Generation is the one that asked for it first, from 1.
	Generation int `json:"generation"`
}

// size is Space.Size of its candidate.
func (t Trial) size() int64 { return cmp.Or(t.Bytes, t.Parameters) }

// screenMerit is what trials of all kinds can be compared by: the merit on the part
// that all were scored on, which without screening is the whole.
func (t Trial) screenMerit() float64 {
	if t.Part != nil {
		return t.Part.Merit()
	}
	return t.Score.Merit()
}

// Lost is how much merit a candidate loses against another, on what both were
// scored on.
func Lost(from, to Trial) float64 {
	if from.Partial || to.Partial {
		return from.screenMerit() - to.screenMerit()
	}
	return from.Score.Merit() - to.Score.Merit()
}

// LogLossGained is by how much a candidate's log loss is above another's, on what
// both were scored on.
func LogLossGained(from, to Trial) float64 {
	if from.Partial || to.Partial {
		if from.Part != nil {
			from.Score = *from.Part
		}
		if to.Part != nil {
			to.Score = *to.Part
		}
	}
	return to.Score.LogLoss - from.Score.LogLoss
}

// compare orders trials, better ones first: by merit, then log loss, then size,
// then the widths themselves, so that no two candidates are equal.
func compare(a, b Trial) int {
	return cmp.Or(
		cmp.Compare(b.Score.Merit(), a.Score.Merit()),
		cmp.Compare(a.Score.LogLoss, b.Score.LogLoss),
		cmp.Compare(a.size(), b.size()),
		strings.Compare(a.Candidate.widths, b.Candidate.widths))
}

// within returns the trials that keep a limit and were scored on the whole split.
func within(trials []Trial, limit int64) []Trial {
	return slices.DeleteFunc(slices.Clone(trials), func(t Trial) bool { return t.size() > limit || t.Partial })
}

// spending returns, of trials within a limit, those that use nearly all of it; all, if none does.
// A frozen supernet tells too little of what the last bytes are worth: its weights were not trained
// to be rounded, as the winner's are.
func spending(trials []Trial, limit int64) []Trial {
	most := slices.DeleteFunc(slices.Clone(trials), func(t Trial) bool { return float64(t.size()) < spent*float64(limit) })
	if len(most) == 0 {
		return trials
	}
	return most
}

// spent is the share of a budget that counts as all of it: fields have rows and widths in steps.
const spent = 0.95

// Archive keeps the best distinct trials it has seen, best first.
type Archive struct {
	Size   int
	Trials []Trial
}

// Add takes trials in.
func (a *Archive) Add(trials ...Trial) {
	for _, t := range trials {
		if at, found := slices.BinarySearchFunc(a.Trials, t, compare); !found {
			a.Trials = slices.Insert(a.Trials, at, t)
		}
	}
	if len(a.Trials) > a.Size {
		a.Trials = a.Trials[:a.Size]
	}
}

// Front is the Pareto front of size and merit: trials that no other one beats in
// one without being worse in the other. Sizes ascend. Partial ones are left out.
func Front(trials []Trial) []Trial {
	whole := slices.DeleteFunc(slices.Clone(trials), func(t Trial) bool { return t.Partial })
	return front(whole, func(t Trial) float64 { return t.Score.Merit() })
}

// front is the Pareto front of size and a score. It sorts the trials.
func front(trials []Trial, score func(Trial) float64) (front []Trial) {
	slices.SortFunc(trials, func(a, b Trial) int {
		return cmp.Or(cmp.Compare(a.size(), b.size()), cmp.Compare(score(b), score(a)), compare(a, b))
	})
	for _, t := range trials {
		if n := len(front); n == 0 || score(t) > score(front[n-1]) {
			front = append(front, t)
		}
	}
	return front
}

// smallestWithin returns the smallest trial whose merit is at most tolerance below
// the best; trials must not be empty.
func smallestWithin(trials []Trial, tolerance float64) Trial {
	best := slices.MinFunc(trials, compare)
	if tolerance <= 0 {
		return best
	}
	chosen := best
	for _, t := range trials {
		if t.Score.Merit() < best.Score.Merit()-tolerance {
			continue
		}
		if c := cmp.Compare(t.size(), chosen.size()); c < 0 || c == 0 && compare(t, chosen) < 0 {
			chosen = t
		}
	}
	return chosen
}
