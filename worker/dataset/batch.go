package dataset

import (
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
)

// Batch is N samples of Fields fields each. Its slices are reused by the next read into the same batch.
//
// Labels are 0 or 1, and NaN where a record has none, which only OpenScoring lets through. Samples and Groups are the
// weights and groups of the samples, or empty. Keys and Weights have one element per value: those of field f of sample
// i are at Offsets[i*Fields+f] up to Offsets[i*Fields+f+1], and every field has at least one. Targets has the labels of
// a job with tasks, and Dense the dense inputs, sample after sample.
type Batch block.Batch

// Truth returns the labels that a model.Head takes, of samples lo to hi.
func (b *Batch) Truth(lo, hi int) []float32 {
	if len(b.Targets) == 0 {
		return b.Labels[lo:hi]
	}
	return block.Rows(b.Targets, b.N, lo, hi)
}

// Weight returns that of a sample.
func (b *Batch) Weight(sample int) float32 {
	if len(b.Samples) == 0 {
		return 1
	}
	return b.Samples[sample]
}

// Split.Read gives a record without a group one of its own: the number of its row, below bits that hardly any hash has.
const ungrouped, ungroupedShift = 1<<28 - 1, 36

// Ungrouped reports whether a sample from Split.Read has no value in the column of the groups.
func (b *Batch) Ungrouped(sample int) bool { return b.Groups[sample]>>ungroupedShift == ungrouped }

// Relative divides the weights of the samples by a mean weight.
func (b *Batch) Relative(mean float64) {
	for i, w := range b.Samples {
		b.Samples[i] = float32(float64(w) / mean)
	}
}

// DenseOf returns the dense inputs of samples lo to hi.
func (b *Batch) DenseOf(lo, hi int) []float32 { return block.Rows(b.Dense, b.N, lo, hi) }

// Values returns the keys that a sample has in a field.
func (b *Batch) Values(sample, field int) []shard.Key {
	at := sample*b.Fields + field
	return b.Keys[b.Offsets[at]:b.Offsets[at+1]]
}

// AppendMixed appends a sample of another batch. In the donated fields, which are ascending, it gets the values of a donor's sample
// instead: this is the shuffle of permutation importance. b.Offsets must begin with 0.
func (b *Batch) AppendMixed(from *Batch, sample int, donor *Batch, donorSample int, donated []int) {
	b.N, b.Labels, b.Dense = b.N+1, append(b.Labels, from.Labels[sample]), append(b.Dense, from.DenseOf(sample, sample+1)...)
	b.Targets = append(b.Targets, block.Rows(from.Targets, from.N, sample, sample+1)...)
	b.Samples = append(b.Samples, block.Rows(from.Samples, from.N, sample, sample+1)...)
	next := 0
	for _, f := range donated {
		appendFields(b, from, sample, next, f)
		appendFields(b, donor, donorSample, f, f+1)
		next = f + 1
	}
	appendFields(b, from, sample, next, from.Fields)
}

// appendFields appends the values of the fields [lo, hi) of a record.
func appendFields(to, from *Batch, record, lo, hi int) {
	offsets := from.Offsets[record*from.Fields:]
	ends, shift := to.Offsets, int32(len(to.Keys))-offsets[lo]
	for _, end := range offsets[lo+1 : hi+1] {
		ends = append(ends, end+shift)
	}
	to.Offsets = ends
	to.Keys = append(to.Keys, from.Keys[offsets[lo]:offsets[hi]]...)
	to.Weights = append(to.Weights, from.Weights[offsets[lo]:offsets[hi]]...)
}
