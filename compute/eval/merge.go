package eval

import (
	"iter"
	"math"
	"math/bits"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Result is the quality of a model on a set of samples.
type Result struct {
	Samples, Positives uint64
	// Invalid counts samples whose score was no probability; a trained model has
	// none unless it diverged.
	Invalid uint64
	// AUC is the share of (positive, negative) pairs that the scores order
	// right, ties counting one half. It is 1/2 when a class is missing.
	AUC float64
	// MeanScore is the mean of the scores; beside Positives/Samples it shows how well
	// they are calibrated.
	MeanScore float64
	// LogLoss is the mean binary cross entropy, probabilities being clamped to
	// [1e-7, 1-1e-7]. It is 0 without samples.
	LogLoss float64
	// GAUC is the mean of the AUCs within the groups that have both classes,
	// weighted by their samples, of which there are GroupedSamples. It is 0 when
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
	_, r := collect(blocks)
	return r
}

// rank fills in what follows from the r.Samples pairs in ascending order, and returns their bins for Platt.
func (r *Result) rank(pairs iter.Seq[uint32]) []logitBin {
	var (
		all         area
		bins        logitHistogram
		sum         float64
		decile      Bin // with sums in place of the means
		size, score = (r.Samples + 9) / 10, uint32(0)
	)
	endDecile := func() {
		n := float64(decile.Samples)
		r.Reliability, decile = append(r.Reliability, Bin{decile.Samples, decile.MeanScore / n, decile.MeanLabel / n}), Bin{}
	}
	for pair := range pairs {
		if decile.Samples >= size && pair>>1 != score { // equal scores stay together, because they are sorted by their labels
			endDecile()
		}
		score = pair >> 1
		p := float64(math.Float32frombits(score))
		sum, decile = sum+p, Bin{decile.Samples + 1, decile.MeanScore + p, decile.MeanLabel + float64(pair&1)}
		all.add(pair)
		bins.add(pair)
	}
	if decile.Samples > 0 {
		endDecile()
	}
	r.AUC, r.Positives, r.MeanScore = all.auc(), all.positives, sum/float64(max(r.Samples, 1))
	if r.Samples > 0 {
		r.MeanLabel = float64(r.Positives) / float64(r.Samples)
		r.BaseLoss = BaseLogLoss(r.MeanLabel)
	}
	return bins.used()
}

// areaOfGroups returns the mean AUC of the groups of sorted members that have
// both classes, weighted by their samples, and the number of these. The sum is
// made in the order of the groups.
func areaOfGroups(all iter.Seq[member]) (mean float64, samples uint64) {
	var (
		sum   float64
		group uint64
		a     area
	)
	endGroup := func() {
		if a.positives > 0 && a.negatives > 0 {
			sum += float64(float64(a.positives+a.negatives) * a.auc())
			samples += a.positives + a.negatives
		}
		a = area{}
	}
	for m := range all {
		if m.group != group {
			endGroup()
		}
		group = m.group
		a.add(m.pair)
	}
	if endGroup(); samples == 0 {
		return 0, 0
	}
	return sum / float64(samples), samples
}

// area computes the AUC of pairs that come in ascending order.
type area struct {
	negatives, positives uint64
	// lower is how many of the negatives are below the latest score.
	lower uint64
	score uint32
	// hi and lo are twice the rank statistic, an integer of up to 128 bits.
	hi, lo uint64
}

func (a *area) add(pair uint32) {
	if pair>>1 != a.score {
		a.score, a.lower = pair>>1, a.negatives
	}
	if pair&1 == 0 {
		a.negatives++
		return
	}
	// The negatives of the same score have all come, and count half.
	var carry uint64
	a.lo, carry = bits.Add64(a.lo, a.lower+a.negatives, 0)
	a.hi, a.positives = a.hi+carry, a.positives+1
}

func (a *area) auc() float64 {
	if a.positives == 0 || a.negatives == 0 {
		return 0.5
	}
	return wide(a.hi, a.lo) / wide(bits.Mul64(a.positives, 2*a.negatives))
}

// wide converts a 128-bit integer, rounding the two halves separately.
func wide(hi, lo uint64) float64 {
	return math.Ldexp(float64(hi), 64) + float64(lo)
}
