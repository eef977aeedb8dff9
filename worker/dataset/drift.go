package dataset

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/derive"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// RawSample reads up to so many runs of rows, spread over the split. The batches have no crosses, and their numbers are neither
// binned nor standardized.
func (p *Split) RawSample(ctx context.Context, runs, rows int64) (sample []*Batch, err error) {
	pieces := (p.Rows() + rows - 1) / rows
	runs = min(runs, pieces)
	return parallel.Map(int(runs), source.Decoders(), func(i int) (*Batch, error) {
		lo := int64(i) * pieces / runs * rows // as in the gate's other sample, so that both decode the same units
		b := new(Batch)
		return b, p.readRawBy(ctx, p.alone, b, lo, min(lo+rows, p.Rows()))
	})
}

// hashRawNumbers fills in RawNumbers, which tell records apart whose times have all drifted beyond the last edge.
func hashRawNumbers(b *Batch) {
	b.RawNumbers = b.RawNumbers[:0]
	for r := range b.N {
		var hash uint64
		for _, numbers := range [][]float32{b.Weights[b.Offsets[r*b.Fields]:b.Offsets[(r+1)*b.Fields]], b.DenseOf(r, r+1)} {
			for _, x := range numbers {
				hash = random.Word(hash, uint64(math.Float32bits(x)))
			}
		}
		b.RawNumbers = append(b.RawNumbers, hash)
	}
}

const (
	// driftNumbers is how many numbers it takes to tell that a fit is outdated.
	driftNumbers = 50
	// driftShare is the share of the numbers that must lie outside the edges, or beyond driftDeviations. Of the numbers that
	// were fitted, at most a ninth are that far out (Chebyshev's inequality).
	driftShare, driftDeviations = 0.2, 3
	// driftClipped is the same share for job.StandardMax deviations, where the bound is a hundredth.
	driftClipped = 0.04
	// driftShrink is the factor by which the standard deviation must have fallen.
	driftShrink = 30
	// driftEdges is how many edges it takes for a bin with half of the numbers to be suspicious.
	driftEdges = 8
)

// Drift names the fields, dense inputs and labels whose numbers in a RawSample no longer fit the edges, or the mean and the
// deviation, that they have in d.
func (p *Split) Drift(d job.Data, sample []*Batch) (all []Notice) {
	var total, squares float64
	for _, b := range sample {
		for r := range b.N {
			w := float64(b.Weight(r))
			total, squares = total+w, squares+float64(w*w)
		}
	}
	// A missing number is NaN. Records are resampled by their weights, down to the effective sample size.
	check := func(name string, misfit func([]float32) string, advice string, number func(b *Batch, r int) float32) {
		var numbers []float32
		var due float64
		for _, b := range sample {
			for r := range b.N {
				for due += float64(b.Weight(r)) * total / squares; due > 0.5; due-- {
					if x := number(b, r); x == x {
						numbers = append(numbers, x)
					}
				}
			}
		}
		if len(numbers) < driftNumbers {
			return
		}
		if how := misfit(numbers); how != "" {
			all = append(all, Notice{Text: fmt.Sprintf("%s has drifted: %s; check the column's unit, and if the change is real, %s", name, how, advice)})
		}
	}
	for _, c := range NumberChecks(d, nil) {
		if c.misfit != nil && !c.grows {
			check(c.called, c.misfit, c.remedy, c.numberOf)
		}
	}
	for k, t := range d.Tasks {
		if t.Type == model.Regression {
			check("the label of task "+t.Name, scaleMisfit(t.Mean, t.Deviation), "train from scratch", func(b *Batch, r int) float32 { return b.Truth(r, r+1)[k] })
		}
	}
	return all
}

// Misfit says how numbers, of which none is missing, lie outside the bins or the scale that were fitted. It is empty if they do not.
func (c NumberCheck) Misfit(numbers []float32) string {
	if c.misfit == nil || c.grows || len(numbers) < driftNumbers {
		return ""
	}
	return c.misfit(numbers)
}

// binMisfit returns a function that says how numbers do not fit the edges of a field, or nothing if they do.
func binMisfit(f job.Field) func([]float32) string {
	return func(numbers []float32) string {
		// Numbers at an edge are left out, so that a frequent one, such as 0, cannot hide what became of the others.
		last, counts, n := len(f.Edges)-1, make([]float64, len(f.Edges)+1), 0.0
		for _, x := range numbers {
			at := derive.Bin(f.Edges, x)
			if x == f.Edges[at] {
				continue
			}
			if x > f.Edges[at] {
				at++
			}
			counts[at]++
			n++
		}
		percent := 100 / float64(len(numbers))
		if outside := counts[0] + counts[last+1]; outside >= max(driftNumbers, driftShare*n) {
			return fmt.Sprintf("%.0f%% of its numbers are outside the range of its bins, %g to %g, and count as the nearest edge", percent*outside, f.Edges[0], f.Edges[last])
		}
		if most := slices.Max(counts); percent*most > 50 && f.Bins > 0 && len(f.Edges) >= driftEdges {
			return fmt.Sprintf("%.0f%% of its numbers are in one of its %d fitted bins", percent*most, last)
		}
		return ""
	}
}

// scaleMisfit is binMisfit for numbers that are standardized.
func scaleMisfit(mean, deviation float32) func([]float32) string {
	return func(numbers []float32) string {
		var moments derive.Moments
		var far, clipped float64
		for _, x := range numbers {
			if moments.Add(x); max(x-mean, mean-x) > driftDeviations*deviation {
				far++
			}
			if max(x-mean, mean-x) > job.StandardMax*deviation {
				clipped++
			}
		}
		m, d := moments.Standard()
		if slices.Min(numbers) == slices.Max(numbers) {
			d = 0
		}
		if n := float64(len(numbers)); far < driftShare*n && clipped < driftClipped*n && (d == 0 || d*driftShrink > deviation) {
			return ""
		}
		return fmt.Sprintf("its numbers have mean %.6g and deviation %.3g, and no longer fit the fitted %.6g and %.3g", m, d, mean, deviation)
	}
}
