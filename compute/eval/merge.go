package eval

import (
	"iter"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Result is the quality of a model on a set of samples.
type Result struct {
	Samples, Positives uint64
	// Weight is that of all samples, and Effective is how many samples of equal weight would be as precise.
	Weight, Effective float64
	// Invalid counts samples whose score was no probability; a trained model has
	// none unless it diverged.
	Invalid uint64
	// AUC is the share of (positive, negative) pairs that the scores order
	// right, ties counting one half. It is 1/2 when a class is missing.
	AUC float64
	// MeanScore is the mean of the scores; beside MeanLabel it shows how well
	// they are calibrated.
	MeanScore float64
	// LogLoss is the mean binary cross entropy, probabilities being clamped to
	// [1e-7, 1-1e-7]. It is 0 without samples.
	LogLoss float64
	// GAUC is the mean of the AUCs within the groups that have both classes,
	// by the weight of their samples, of which there are GroupedSamples. It is 0 when
	// there is no such group.
	GAUC           float64
	GroupedSamples uint64
	// Values are those of the other metrics, by name.
	Values map[string]float64
	// Reliability has the samples by ascending score, in up to ten groups of equal size.
	Reliability []Bin
	// MeanLabel is the mean of the labels, and BaseLoss the loss of a model that predicts it for every sample.
	MeanLabel, BaseLoss float64

	// Parts and Sums are those of the accumulators. model.Head computes the metrics of tasks from them, and fills in the rest.
	Parts      []Result
	Sums       []float64
	Task, Type string
	// HasAUC says that AUC is defined whatever Positives is.
	HasAUC bool
}

// Bin is a group of samples with similar scores.
type Bin struct {
	Samples              uint64
	MeanScore, MeanLabel float64
}

// OneLabel reports whether a class is missing, so that there is no AUC.
func (r Result) OneLabel() bool { return !r.HasAUC && (r.Positives == 0 || r.Positives == r.Samples) }

// BaseLogLoss is the log loss of a model that gives every sample the share of the
// positives: what a trained one must be below.
func BaseLogLoss(positives float64) float64 {
	p := min(max(positives, clamp), 1-clamp)
	return -(float64(p*kernel.Ln(p)) + float64((1-p)*kernel.Ln(1-p)))
}

// Merge combines blocks, given in block order. Sums are made in that order:
// the same blocks give the same bits.
func Merge(blocks []*Accumulator) Result {
	c := new(Collector)
	for i, a := range blocks {
		c.Add(i, a)
	}
	r, _ := c.Result() // only a file can fail
	return r
}

// Means sums up weighted samples. The zero value has none.
type Means struct {
	Samples uint64
	Weight  float64

	scores, labels float64
	// errors and noise sum the squared errors times the weight, and times its square.
	errors, noise float64
}

// Add adds a sample whose weight is not 0.
func (m *Means) Add(score, label, weight float64) {
	e := float64(weight * max((score-label)*(score-label), clamp))
	m.Samples, m.Weight, m.errors, m.noise = m.Samples+1, m.Weight+weight, m.errors+e, m.noise+float64(weight*e)
	m.scores, m.labels = m.scores+float64(weight*score), m.labels+float64(weight*label)
}

// Join adds the samples of other. If that is a single one, the bits are those of Add.
func (m *Means) Join(other *Means) {
	m.Samples += other.Samples
	m.Weight += other.Weight
	m.scores += other.scores
	m.labels += other.labels
	m.errors += other.errors
	m.noise += other.noise
}

// Bin returns the means of at least one sample.
func (m *Means) Bin() Bin { return Bin{m.Samples, m.scores / m.Weight, m.labels / m.Weight} }

// Effective returns how many samples of equal weight would tell the mean error as precisely. Unlike Kish's formula, this
// knows that heavy samples cost little precision if they are easy to predict, as sampled negatives are.
func (m *Means) Effective() float64 { return float64(m.Weight * (m.errors / m.noise)) }

// rank fills in what follows from the r.Samples pairs in ascending order, and returns their bins for Platt.
func (r *Result) rank(pairs iter.Seq[pair]) []logitBin {
	var (
		ranks       area
		bins        logitHistogram
		all, decile Means
	)
	for p := range pairs {
		if decile.Samples >= (r.Samples+9)/10 && p.scoreBits() != ranks.score { // equal scores stay together, because they are sorted by their labels
			r.Reliability, decile = append(r.Reliability, decile.Bin()), Means{}
		}
		r.Positives += uint64(p.label())
		all.Add(p.score(), float64(p.label()), p.weight())
		decile.Add(p.score(), float64(p.label()), p.weight())
		ranks.add(p)
		bins.add(p)
	}
	if r.AUC = ranks.auc(); all.Samples > 0 {
		r.Reliability = append(r.Reliability, decile.Bin())
		r.Weight, r.Effective, r.MeanScore, r.MeanLabel = all.Weight, all.Effective(), all.Bin().MeanScore, all.Bin().MeanLabel
		r.BaseLoss = BaseLogLoss(r.MeanLabel)
	}
	return bins.used()
}

// area computes the AUC of pairs that come in ascending order. Without weights, its sums are exact up to 130 million samples.
type area struct {
	negatives, positives float64
	// lower is the weight of the negatives below the latest score.
	lower float64
	score uint32
	// twice is twice the rank statistic.
	twice float64
}

func (a *area) add(p pair) {
	if p.scoreBits() != a.score {
		a.score, a.lower = p.scoreBits(), a.negatives
	}
	if p.label() == 0 {
		a.negatives += p.weight()
		return
	}
	// The negatives of the same score have all come, and count half.
	a.twice, a.positives = a.twice+float64(p.weight()*(a.lower+a.negatives)), a.positives+p.weight()
}

func (a *area) auc() float64 {
	if a.positives == 0 || a.negatives == 0 {
		return 0.5
	}
	return min(1, a.twice/(2*a.positives*a.negatives))
}
