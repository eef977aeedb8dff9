package probe

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// PieceRows is how many rows are read, and scored, at a time.
const PieceRows = 2048

// readersMax bounds the pieces that are read at once, each of which may decode a block of its own.
const readersMax = 16

// ErrOneLabel means that nothing can be measured against the labels.
var ErrOneLabel error = &dataset.InputError{Msg: "all records have the same label, so that nothing can tell them apart: is it the right column, or a part of the data?"}

// Records are some of a split, in memory. Their mean weight is 1.
type Records struct {
	Pieces []*dataset.Batch
	// N of Total records are there.
	N, Total int64
}

// Read keeps at most so many records of a split, in pieces that are spread evenly over it: the first
// ones would be those of one day.
func Read(ctx context.Context, data *dataset.Set, split string, most int64) (*Records, error) {
	rows, ok := data.Split(split)
	if !ok {
		return nil, fmt.Errorf("the data have no %s split", split)
	}
	if !data.Labelled() {
		return nil, &dataset.InputError{Msg: "the records have no label, and all that is measured here is measured against it: add its column"}
	}
	most = min(most, data.Rankable(1<<30)) // which takes some seconds
	r := &Records{Total: rows.Rows()}
	pieces := (r.Total + PieceRows - 1) / PieceRows
	taken := min(pieces, max(1, most/PieceRows))
	read, err := parallel.Map(int(taken), parallel.Cores(readersMax), func(i int) (*dataset.Batch, error) {
		lo := int64(i) * pieces / taken * PieceRows
		b := &dataset.Batch{}
		if err := rows.Read(ctx, b, lo, min(lo+min(PieceRows, most), r.Total)); err != nil {
			return nil, err
		}
		return labelled(b), nil
	})
	if err != nil {
		return nil, err
	}
	for _, b := range read {
		if b.N > 0 {
			r.Pieces, r.N = append(r.Pieces, b), r.N+int64(b.N)
		}
	}
	if r.N == 0 {
		return nil, &dataset.InputError{Msg: "no record has a label"}
	}
	var weight float64
	for _, b := range r.Pieces {
		for _, w := range b.Samples {
			weight += float64(w)
		}
	}
	for _, b := range r.Pieces {
		b.Relative(weight / float64(r.N))
	}
	return r, nil
}

// labelled returns a batch without the records that have no label, or the weight 0.
func labelled(b *dataset.Batch) *dataset.Batch {
	if !slices.ContainsFunc(b.Labels, func(l float32) bool { return l != l }) && !slices.Contains(b.Samples, 0) {
		return b
	}
	with := &dataset.Batch{Fields: b.Fields, Offsets: []int32{0}, Items: b.Items}
	for i := range b.N {
		if slices.ContainsFunc(b.Truth(i, i+1), func(y float32) bool { return y == y }) && b.Weight(i) > 0 {
			with.AppendMixed(b, i, nil, 0, nil)
		}
	}
	return with
}

// Labels returns those of all records, and fails where they are all the same.
func (r *Records) Labels() ([]float32, error) {
	var all []float32
	for _, p := range r.Pieces {
		all = append(all, p.Labels...)
	}
	for i, l := range all {
		if l != l { // another task than the first has a label
			all[i] = 0
		}
	}
	if slices.Min(all) == slices.Max(all) && r.Pieces[0].Items == nil {
		return nil, ErrOneLabel
	}
	return all, nil
}

// Shuffled returns the records with the values of one field dealt out anew. Those of a sequence stay together.
func (r *Records) Shuffled(fields []job.Field, field int) (pieces []*dataset.Batch) {
	type place struct {
		piece *dataset.Batch
		row   int
	}
	var all []place
	for _, p := range r.Pieces {
		for i := range p.N {
			all = append(all, place{p, i})
		}
	}
	deal := rand.New(rand.NewPCG(1, uint64(field))).Perm(len(all))
	var donated []int
	for f, of := range fields {
		if f == field || of.Sequence != "" && of.Sequence == fields[field].Sequence {
			donated = append(donated, f)
		}
	}
	for _, p := range r.Pieces {
		b := &dataset.Batch{Fields: p.Fields, Items: p.Items, Offsets: make([]int32, 1, len(p.Offsets))}
		for i, donor := range deal[:p.N] {
			b.AppendMixed(p, i, all[donor].piece, all[donor].row, donated)
		}
		pieces, deal = append(pieces, b), deal[p.N:]
	}
	return pieces
}
