package block

import (
	"slices"

	"github.com/fathom-train/fathom/shard"
)

// Batch is a number of samples. Its slices are reused by the next read into
// the same batch.
type Batch struct {
	N, Fields int
	// Labels are 0 or 1, len N; NaN where a record has none, which only OpenScoring
	// lets through.
	Labels []float32
	// Targets are the labels of a job with tasks, [N, tasks], with NaN for a missing one. Labels then has the first task's,
	// as model.Task.Binarized gives them.
	Targets []float32
	// Dense has the dense inputs, [N, sum of their sizes].
	Dense []float32
	// Samples are the weights of the samples, and Groups their groups; empty
	// when the job names no column of theirs.
	Samples []float32
	Groups  []uint64
	// Folds are those of target statistics; empty if there are none, or if they go by position.
	Folds []uint8
	// Periods replace the folds where they are not 0: a period, or 1 plus the fold of a day. They are empty without a clock.
	Periods []uint8
	// Keys and Weights have one element per occurrence. The occurrences of
	// field f of sample i are Offsets[i*Fields+f] to Offsets[i*Fields+f+1];
	// every field has at least one. len(Offsets) is N*Fields+1.
	Keys    []shard.Key
	Weights []float32
	Offsets []int32
	// RawNumbers has a hash of each sample's numbers before they were binned or clipped. Only VisitTest may fill it in.
	RawNumbers []uint64
	// Items are those that a retrieval task chooses from, or nil.
	Items *Items
}

// Reset empties a batch and makes room for n samples with one value each.
func Reset(b *Batch, n, fields int) {
	b.N, b.Fields, b.Folds = n, fields, b.Folds[:0]
	b.Periods = b.Periods[:0]
	b.Labels = slices.Grow(b.Labels[:0], n)
	b.Samples, b.Groups, b.Targets, b.Dense = b.Samples[:0], b.Groups[:0], b.Targets[:0], b.Dense[:0]
	b.Keys = slices.Grow(b.Keys[:0], n*fields)
	b.Weights = slices.Grow(b.Weights[:0], n*fields)
	b.Offsets = append(slices.Grow(b.Offsets[:0], n*fields+1), 0)
}

// Lengthen gives an empty batch its N rows, with one value of weight 1 in every field.
func Lengthen(b *Batch) {
	total := b.N * b.Fields
	b.Labels, b.Keys = b.Labels[:b.N], b.Keys[:total]
	b.Weights = appendOnes(b.Weights, total)
	b.Offsets = appendAfter(b.Offsets, 0, total)
}

// appendAfter appends the n numbers that follow last.
func appendAfter(dst []int32, last int32, n int) []int32 {
	dst = slices.Grow(dst, n)[:len(dst)+n]
	added := dst[len(dst)-n:]
	for i := range added {
		added[i] = last + int32(i) + 1
	}
	return dst
}

// Rows returns rows lo to hi of a matrix that has n.
func Rows(matrix []float32, n, lo, hi int) []float32 {
	if len(matrix) == 0 {
		return nil
	}
	width := len(matrix) / n
	return matrix[lo*width : hi*width]
}

// Truth returns the labels that a model.Head takes, of samples lo to hi.
func (b *Batch) Truth(lo, hi int) []float32 {
	if len(b.Targets) == 0 {
		return b.Labels[lo:hi]
	}
	return Rows(b.Targets, b.N, lo, hi)
}

// Weight returns a sample's weight, which is 1 if the job has no weights.
func (b *Batch) Weight(sample int) float32 {
	if len(b.Samples) == 0 {
		return 1
	}
	return b.Samples[sample]
}

// Split.Read gives a record without a group one of its own: the number of its row, below bits that hardly any hash has.
const ungrouped, ungroupedShift = 1<<28 - 1, 36

// OwnGroup returns the group of a row that has no value in the column of the groups.
func OwnGroup(row int64) uint64 { return ungrouped<<ungroupedShift | uint64(row) }

// Ungrouped reports whether a sample from Split.Read has no value in the column of the groups.
func (b *Batch) Ungrouped(sample int) bool { return b.Groups[sample]>>ungroupedShift == ungrouped }

// Relative divides the weights of the samples by a mean weight.
func (b *Batch) Relative(mean float64) {
	for i, w := range b.Samples {
		b.Samples[i] = float32(float64(w) / mean)
	}
}

// DenseOf returns the dense inputs of samples lo to hi.
func (b *Batch) DenseOf(lo, hi int) []float32 { return Rows(b.Dense, b.N, lo, hi) }

// Values returns the keys that a sample has in a field.
func (b *Batch) Values(sample, field int) []shard.Key {
	at := sample*b.Fields + field
	return b.Keys[b.Offsets[at]:b.Offsets[at+1]]
}

// AppendMixed appends a sample of another batch. In the donated fields, which are ascending, it gets the values of a donor's sample
// instead: this is the shuffle of permutation importance. b.Offsets must begin with 0.
func (b *Batch) AppendMixed(from *Batch, sample int, donor *Batch, donorSample int, donated []int) {
	b.N, b.Labels, b.Dense = b.N+1, append(b.Labels, from.Labels[sample]), append(b.Dense, from.DenseOf(sample, sample+1)...)
	b.Targets = append(b.Targets, Rows(from.Targets, from.N, sample, sample+1)...)
	b.Samples = append(b.Samples, Rows(from.Samples, from.N, sample, sample+1)...)
	next := 0
	for _, f := range donated {
		b.AppendFields(from, sample, next, f)
		b.AppendFields(donor, donorSample, f, f+1)
		next = f + 1
	}
	b.AppendFields(from, sample, next, from.Fields)
}

// AppendFields appends the values that a record of another batch has in the fields [lo, hi).
func (b *Batch) AppendFields(from *Batch, record, lo, hi int) {
	offsets := from.Offsets[record*from.Fields:]
	ends, shift := b.Offsets, int32(len(b.Keys))-offsets[lo]
	for _, end := range offsets[lo+1 : hi+1] {
		ends = append(ends, end+shift)
	}
	b.Offsets = ends
	b.Keys = append(b.Keys, from.Keys[offsets[lo]:offsets[hi]]...)
	b.Weights = append(b.Weights, from.Weights[offsets[lo]:offsets[hi]]...)
}
