package eval

import (
	"cmp"
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
)

// SlopeMin and SlopeMax bound the slope of a calibration. It stays positive, so that it keeps the ranking.
const SlopeMin, SlopeMax = 0.25, 4

// Scores are grouped into so many bins of their logit, which clamp keeps within ±logitMax.
const (
	logitBins = 512
	logitMax  = 16.2
)

// tinySample is the size below which a sample's mean score is too noisy to correct a model without clear evidence.
const tinySample = 200

// logitBin is the weighted samples with nearly the same logit.
type logitBin struct{ samples, positives, logit float64 }

// KeepSlope lets Platt fit only the offset, and that exactly. It is for records that a model has learned, which would make any slope too steep.
func (c *Collector) KeepSlope() {
	c.keepsSlope = true
	for _, part := range c.parts {
		part.KeepSlope()
	}
}

// KeepMean lets Platt fit only the slope, with the offset that leaves the mean score as it is.
func (c *Collector) KeepMean() {
	c.keepsMean = true
	for _, part := range c.parts {
		part.KeepMean()
	}
}

// KeepsMean reports whether KeepMean was called. c may be nil.
func (c *Collector) KeepsMean() bool { return c != nil && c.keepsMean }

// slopeDrift is the standard deviation of the slope that a calibrated model needs after an update.
const slopeDrift = 0.1

// TrustSlope tells Platt that the scores have inherited a calibration. It then changes the slope only as far as is likely
// by slopeDrift. Otherwise a small holdout would pass Shrink by chance on one day in six, and all later models would inherit that.
func (c *Collector) TrustSlope() {
	c.trustsSlope = true
	for _, part := range c.parts {
		part.TrustSlope()
	}
}

// shrinkSlope returns as much of a change of the slope as is believed.
func (c *Collector) shrinkSlope(change, variance float64) float64 {
	shrunk := Shrink(change, variance)
	if likely := change / (1 + variance/(slopeDrift*slopeDrift)); c.trustsSlope && math.Abs(likely) < math.Abs(shrunk) {
		return likely
	}
	return shrunk
}

// SlopePenalty returns how unlikely a change of the slope by some factor is, as a negative log-likelihood. It is 0 without TrustSlope.
func (c *Collector) SlopePenalty(factor float64) float64 {
	if !c.trustsSlope {
		return 0
	}
	deviations := (factor - 1) / slopeDrift
	return deviations * deviations / 2
}

// KeepsSlope reports whether KeepSlope was called.
func (c *Collector) KeepsSlope() bool { return c.keepsSlope }

// Platt fits sigmoid(slope*logit(score) + offset) to the collected labels, by maximum likelihood. Both
// corrections are shrunk towards none, and vanish if sampling error explains them: a small holdout must not
// add its noise to every score. ok is false if a class is missing. The same blocks give the same bits.
//
// The scores have the slope was already, or 0 for none, and the bounds are those of the product.
// The collector's Result must have been called.
//
// For a random sample of records, rate is their known rate of positives, or else 0. The mean score then
// follows this rate, which is far less noisy than that of the sample.
func (c *Collector) Platt(was, rate float64) (slope, offset float64, ok bool) {
	bins := c.bins
	var samples, positives float64
	for _, b := range bins {
		samples, positives = samples+b.samples, positives+b.positives
	}
	if positives == 0 || positives == samples {
		return 1, 0, false
	}
	offsetFor := func(slope, positives float64) float64 {
		bound := float64((slope + 2) * logitMax)
		return root(-bound, bound, func(offset float64) float64 { return sums(bins, slope, offset).predicted - positives })
	}
	was = cmp.Or(was, 1)
	slope = root(min(1, SlopeMin/was), SlopeMax/was, func(slope float64) float64 { return sums(bins, slope, offsetFor(slope, positives)).gradient })
	slope = 1 + c.shrinkSlope(slope-1, c.unit/sums(bins, slope, offsetFor(slope, positives)).information)
	if c.keepsSlope {
		return 1, offsetFor(1, cmp.Or(float64(rate*samples), positives)), true
	}
	raw := sums(bins, 1, 0)
	wanted := raw.predicted
	switch {
	case c.keepsMean:
	case rate > 0 && rate < 1:
		wanted += c.towardRate(rate, samples, raw)
	default:
		wanted += Shrink(positives-raw.predicted, float64(c.unit*raw.variance))
	}
	if slope == 1 && wanted == raw.predicted {
		return 1, 0, true
	}
	return slope, offsetFor(slope, wanted), true
}

// towardRate returns how many more positives a random sample of records with a known rate is to predict. Only the spread of the
// sample's scores is left to chance. That is seldom more than the model's own error, so the correction is weighed against it, and
// dropped only for a tiny sample.
func (c *Collector) towardRate(rate, samples float64, raw fitSums) float64 {
	off := float64(rate*samples) - raw.predicted
	spread := max(0, float64(raw.predicted*(1-raw.predicted/samples))-raw.variance)
	switch {
	case off == 0:
		return 0
	case samples < tinySample:
		// A few scores may lie close together by chance. Their variance is at most that of the labels, and is known only to
		// within that over the root of their number.
		least := float64(math.Sqrt(samples) * rate * (1 - rate))
		return Shrink(off, float64(c.unit*max(spread, least)))
	}
	return off / (1 + c.unit*spread/(off*off))
}

// Shrink returns an estimate less the part that is likely noise. Nothing is left of one that would not lower the
// expected log loss of new samples, which is so below two times its variance (Akaike's criterion).
func Shrink(estimate, variance float64) float64 {
	if !(float64(estimate*estimate) > float64(2*variance)) {
		return 0
	}
	return estimate - 2*variance/estimate
}

// logitHistogram sorts samples into bins by their logits.
type logitHistogram struct {
	bins [logitBins]logitBin
	// The latest score has the logit z. Sorted scores repeat often, and logarithms are slow.
	score uint32
	z     float64
}

func (h *logitHistogram) add(p pair) {
	if p.scoreBits() != h.score || h.z == 0 {
		q := min(max(p.score(), clamp), 1-clamp)
		h.score, h.z = p.scoreBits(), kernel.Ln(q/(1-q))
	}
	b, w := &h.bins[int((h.z+logitMax)/(2*logitMax)*logitBins)], p.weight()
	b.samples, b.positives, b.logit = b.samples+w, b.positives+float64(w*float64(p.label())), b.logit+float64(w*h.z)
}

// used returns the bins that have samples.
func (h *logitHistogram) used() (used []logitBin) {
	for _, b := range h.bins {
		if b.samples > 0 {
			b.logit /= b.samples
			used = append(used, b)
		}
	}
	return used
}

// fitSums describe calibrated scores: the number of positives that they predict and its variance, the
// derivative of the loss by the slope, and the inverse of the slope's variance.
type fitSums struct{ predicted, variance, gradient, information float64 }

func sums(bins []logitBin, slope, offset float64) (s fitSums) {
	var first float64
	for _, b := range bins {
		p := float64(kernel.Sigmoid(float32(float64(slope*b.logit) + offset)))
		predicted := float64(b.samples * p)
		variance := float64(predicted * (1 - p))
		moment := float64(variance * b.logit)
		s.predicted += predicted
		s.variance += variance
		s.gradient += float64((predicted - b.positives) * b.logit)
		s.information += float64(moment * b.logit)
		first += moment
	}
	s.information = max(0, s.information-float64(first*first)/s.variance)
	return s
}

// root finds where a rising function is 0, or the nearer end. Bisection cannot diverge as Newton's method does
// on labels that the scores separate.
func root(lo, hi float64, f func(float64) float64) float64 {
	for hi-lo > 1e-6 {
		if middle := float64((lo + hi) / 2); f(middle) < 0 {
			lo = middle
		} else {
			hi = middle
		}
	}
	return float64((lo + hi) / 2)
}
