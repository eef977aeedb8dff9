package diagnose

import (
	"math"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// Change is what became of a score.
type Change struct {
	AUC     float64 `json:"auc"`
	LogLoss float64 `json:"logloss"`
	// Error is the standard error of LogLoss.
	Error float64 `json:"standard_error"`
	// Importance is by how much the Metric that suits the tasks has become worse.
	Metric     string  `json:"metric"`
	Importance float64 `json:"importance"`
	// relative is LogLoss over the loss before.
	relative float64
}

// changeOf returns by how much a score differs from the one before, of the same records.
func changeOf(s, before *probe.Score) Change {
	mean, err := meanAndError(len(s.Losses), func(i int) float64 { return s.Weights[i] * (s.Losses[i] - before.Losses[i]) })
	return Change{s.AUC - before.AUC, mean, err, s.Metric(), s.Worse(before), mean / before.LogLoss}
}

// meanAndError returns the mean of n numbers and its standard error.
func meanAndError(n int, number func(i int) float64) (mean, err float64) {
	var sum, squares float64
	for i := range n {
		d := number(i)
		sum, squares = sum+d, squares+d*d
	}
	mean = sum / float64(n)
	return mean, math.Sqrt(max(0, squares/float64(n)-mean*mean) / float64(n))
}

// hurts reports whether the order of the records is worse, by so much that anybody cares, and not by chance. The loss of a
// model that is too sure of itself may even fall then.
func (c Change) hurts() bool { return math.Abs(c.LogLoss) > sure*c.Error && c.matters() }

func (c Change) matters() bool {
	if c.Metric == eval.RMSE || c.Metric == eval.LogLoss {
		return c.relative > leastLoss
	}
	return c.AUC < -leastAUC
}

// leastAUC is the smallest difference that is worth a word.
const leastAUC = 0.0005

// harmless reports whether the metrics are known to stay as they were. With few records a change may neither hurt nor be harmless.
func (c Change) harmless(before *probe.Score) bool {
	return !c.matters() && c.LogLoss+2*c.Error < leastLoss*before.LogLoss
}

// leastLoss is the smallest relative rise of the log loss that matters.
const leastLoss = 0.003
