package correction

import (
	"cmp"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Feedback may be a sample that depends on the label, as when a client loses negatives. The feedback alone cannot show that, but the
// servers know how many records they have scored. If a share c of those has come back with the label rate r, the true rate lies
// between c*r and c*r + 1 - c, whatever is missing. Predictions move to the rate in that range that is nearest to the frozen model's.
// The rest of the difference is an offset, which the filter and the fit see, and no score does.

const (
	// A block of labels shares one offset. The variances of its labels add up to blockInformation, so its logit is known to about 0.06.
	blockInformation = 300
	// A block ends early where its label rate jumps by jumpMin standard errors, as when a client breaks. It keeps blockMin labels.
	jumpMin, blockMin = 4, 8
	// surplusMax is how many labels of records that no server has counted can make up for later missing ones.
	surplusMax = 1000
	// rateMin keeps the offset finite where all labels are equal.
	rateMin = 1e-4
)

// offsetsOf returns the offset of each of some labels, which are in the order of compare.
func offsetsOf(labels []*Label) []float64 {
	missing := missingBefore(labels)
	offsets := make([]float64, len(labels))
	for end := len(labels); end > 0; {
		first := end
		for information := 0.0; first > 0 && information < blockInformation; first-- {
			information += labels[first-1].variance()
		}
		if first < (end-first)/2 { // too few are left for a block
			first = 0
		}
		if missing[end] > missing[first] {
			first += jumpIn(labels[first:end])
			offset := offsetOf(labels[first:end], missing[end]-missing[first])
			for i := first; i < end; i++ {
				offsets[i] = offset
			}
		}
		end = first
	}
	return offsets
}

// missingBefore returns how many scored records have stayed without a label before each label, and before the end.
func missingBefore(labels []*Label) []int64 {
	requested := requestsOf(labels)
	missing := make([]int64, len(labels)+1)
	var due, surplus int64 // due counts the records that were scored until the newest labelled one
	for i, l := range labels {
		missing[i+1] = missing[i]
		surplus++
		if i+1 < len(labels) && labels[i+1].known() == l.known() {
			continue
		}
		now := max(due, requested.until(l.At))
		surplus -= now - due
		missing[i+1] -= min(surplus, 0)
		due = now
		// Servers report their requests only with the next label, so labels can be ahead of the count by the requests since then.
		surplus = min(max(surplus, 0), requested.until(l.known())-due+surplusMax)
	}
	return missing
}

// jumpIn returns where the mean residual of a block changes most clearly, or 0.
func jumpIn(block []*Label) (at int) {
	var residuals, variances float64
	for _, l := range block {
		residuals += l.truth() - l.probability()
		variances += l.variance()
	}
	clearest := float64(jumpMin * jumpMin)
	var residual, variance float64
	for i, l := range block[:max(0, len(block)-blockMin)] {
		residual += l.truth() - l.probability()
		variance += l.variance()
		share := variance / variances
		excess := residual - float64(share*residuals)
		if squared := excess * excess / (float64(variance*(1-share)) + 1); squared > clearest {
			at, clearest = i+1, squared
		}
	}
	return at
}

func offsetOf(block []*Label, missing int64) float64 {
	var positives, predicted float64
	for _, l := range block {
		positives += l.truth()
		predicted += l.probability()
	}
	n := float64(len(block))
	scored := n + float64(missing)
	certain := min(max(predicted/n, positives/scored), (positives+float64(missing))/scored)
	return shiftTo(block, positives/n) - shiftTo(block, certain)
}

// shiftTo returns about the shift of the frozen logits with which the mean prediction is a given rate.
func shiftTo(block []*Label, rate float64) float64 {
	factor := 1.0
	for step := range 6 {
		mean := 0.0
		for _, l := range block {
			mean += withOdds(l.probability(), factor)
		}
		mean /= float64(len(block))
		if step == 0 {
			rate = min(max(rate, rateMin*mean), 1-float64(rateMin*(1-mean)))
		}
		factor *= rate / (1 - rate) * (1 - mean) / mean
	}
	return kernel.Ln(factor)
}

// requests has how many records all servers had scored at some ascending times.
type requests []count

type count struct{ at, total int64 }

func requestsOf(labels []*Label) (all requests) {
	for _, l := range labels {
		if l.Requested > 0 {
			all = append(all, count{l.Seen, l.Requested})
		}
	}
	slices.SortFunc(all, func(a, b count) int { return cmp.Compare(a.at, b.at) })
	for i := 1; i < len(all); i++ {
		all[i].total += all[i-1].total
	}
	return all
}

func (r requests) until(at int64) int64 {
	n, _ := slices.BinarySearchFunc(r, at+1, func(c count, at int64) int { return cmp.Compare(c.at, at) })
	if n == 0 {
		return 0
	}
	return r[n-1].total
}
