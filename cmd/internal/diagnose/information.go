package diagnose

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/linear"
)

// Every record is judged by a model of the others, in so many parts: a value that occurs once tells nothing then,
// however many values a field has. Counted on the same records, a random id would know the label.
const parts = 4

// part is the one of a record, at random, as records may be sorted by anything.
func part(record int) int { return int(uint64(record+1) * 0x9e3779b97f4a7c15 >> 62) }

// penalties are tried for every field. Each is the inverse of the variance that its weights are believed to have.
var penalties = []float32{64, 16, 4, 1, 0.25, 0.05}

// A fit ends after so many steps, or after one that gains less than settled for each record, as a share of the entropy.
const stepsMax, settled = 16, 0.001

// evidence is what some fields tell: for every part, a logistic regression on the records of the other parts, with a
// weight per value.
type evidence struct {
	labels  []float32
	whole   float64 // their entropy
	without [parts]linear.Regression
	losses  []float64 // of every record, by the regression without it
}

func newEvidence(labels []float32) *evidence {
	share := 0.0
	for _, l := range labels {
		share += float64(l) / float64(len(labels))
	}
	e := &evidence{labels: labels, whole: entropy(share)}
	target := linear.Target{Labels: labels, Weights: slices.Repeat([]float32{1}, len(labels))}
	for p := range parts {
		e.without[p] = *linear.New(target, float32(math.Log(share/(1-share))), func(i int) bool { return part(i) == p })
	}
	e.fit()
	return e
}

// term is a column in the regressions. The logit of a record gets the mean weight of its values.
type term struct {
	features linear.Features
	penalty  float32
	weights  []float32 // by part and value
}

func newTerm(c *column, penalty float32) term {
	shares := make([]float32, 0, len(c.of))
	for i := range len(c.starts) - 1 {
		for range c.at(i) {
			shares = append(shares, 1/float32(len(c.at(i))))
		}
	}
	return term{linear.NewFeatures(c.values, c.of, c.starts, shares), penalty, make([]float32, parts*c.values)}
}

// fit fits some terms, each against what the others know: they may say the same.
func (e *evidence) fit(terms ...term) {
	for p := range parts {
		for _, t := range slices.Backward(terms) { // the newest first
			for range stepsMax {
				if e.without[p].Step(t.features, t.weights[p*len(t.weights)/parts:], t.penalty) < settled*e.whole*float64(len(e.labels)) {
					break
				}
			}
		}
	}
	e.losses = make([]float64, len(e.labels))
	for i := range e.losses { // the size of the residual is the probability of the wrong label
		e.losses[i] = -math.Log(max(1-math.Abs(float64(e.without[part(i)].Records[i].Residual)), 1e-7))
	}
}

// gain is by how much a new term would lower the mean log loss, as a share of the entropy, with its standard error.
func (e *evidence) gain(t term) (mean, err float64) {
	trial := *e
	for p := range parts {
		trial.without[p].Records = slices.Clone(e.without[p].Records)
	}
	trial.fit(t)
	clear(t.weights)
	return meanAndError(len(e.losses), func(i int) float64 { return (e.losses[i] - trial.losses[i]) / e.whole })
}

// best tries the penalties for a column and returns the term with the largest gain.
func (e *evidence) best(c *column) (best term, gain, err float64) {
	t, gain := newTerm(c, 0), math.Inf(-1)
	for _, t.penalty = range penalties {
		if g, sd := e.gain(t); g > gain {
			best, gain, err = t, g, sd
		}
	}
	return best, gain, err
}

// entropy is that of a label with this share of ones, in nats.
func entropy(share float64) float64 {
	return -share*math.Log(share) - (1-share)*math.Log(1-share)
}
