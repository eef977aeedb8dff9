package block

import (
	"slices"

	"github.com/fathom-train/fathom/shard"
)

// Spot is a row of one of several blocks.
type Spot struct{ Block, Row int32 }

// Pick returns a block with some rows and fields of others. Those are parts of one unit, so the places of their values fit
// one index.
func Pick(from []*Block, rows []Spot, fields []int) *Block {
	out := &Block{Rows: len(rows), Fields: len(fields)}
	out.Labels = pickRows(from, rows, func(b *Block) []uint8 { return b.Labels })
	out.Folds = pickRows(from, rows, func(b *Block) []uint8 { return b.Folds })
	out.Groups = pickRows(from, rows, func(b *Block) []uint64 { return b.Groups })
	out.Samples = pickRows(from, rows, func(b *Block) []float32 { return b.Samples })
	out.Targets = pickRows(from, rows, func(b *Block) []float32 { return b.Targets })
	out.Dense = pickRows(from, rows, func(b *Block) []float32 { return b.Dense })
	alike := func(b *Block) bool { return b.Index != nil && slices.Equal(b.Weighted, from[0].Weighted) }
	if len(from) > 0 && !slices.ContainsFunc(from, func(b *Block) bool { return !alike(b) }) {
		out.pickIndexed(from, rows, fields)
	} else {
		out.pickWrittenOut(from, rows, fields)
	}
	return out
}

// pickRows picks from a matrix that each block has. The result is nil if they have none.
func pickRows[T any](from []*Block, rows []Spot, matrix func(*Block) []T) (all []T) {
	if len(rows) == 0 || len(matrix(from[0])) == 0 {
		return nil
	}
	width := len(matrix(from[0])) / from[0].Rows
	all = make([]T, 0, len(rows)*width)
	for _, at := range rows {
		all = append(all, matrix(from[at.Block])[int(at.Row)*width:][:width]...)
	}
	return all
}

// pickIndexed puts the different values of the blocks one after the other.
func (b *Block) pickIndexed(from []*Block, rows []Spot, fields []int) {
	shifts, keys := make([][]uint16, len(from)), 0
	for _, part := range from {
		keys += len(part.Keys)
	}
	b.Keys, b.First = make([]shard.Key, 0, keys), []int32{0}
	var weighted []int // places among the weighted fields of the blocks
	for i, f := range fields {
		for k, part := range from {
			shifts[k] = append(shifts[k], uint16(len(b.Keys)-int(b.First[i])))
			b.Keys = append(b.Keys, part.Different(f)...)
		}
		b.First = append(b.First, int32(len(b.Keys)))
		if at := slices.Index(from[0].Weighted, int32(f)); at >= 0 {
			b.Weighted = append(b.Weighted, int32(i))
			weighted = append(weighted, at)
		}
	}
	b.Index = make([]uint16, len(rows)*len(fields))
	if len(weighted) > 0 {
		b.Weights = make([]float32, len(rows)*len(weighted))
	}
	for r, at := range rows {
		part, shift := from[at.Block], shifts[at.Block]
		index, toIndex := part.Index[int(at.Row)*part.Fields:], b.Index[r*len(fields):]
		for i, f := range fields {
			toIndex[i] = index[f] + shift[i]
		}
		weights, toWeights := part.Weights[int(at.Row)*len(part.Weighted):], b.Weights[r*len(weighted):]
		for i, place := range weighted {
			toWeights[i] = weights[place]
		}
	}
}

func (b *Block) pickWrittenOut(from []*Block, rows []Spot, fields []int) {
	var all, one Batch
	values := 0
	for _, at := range rows {
		lo, _ := from[at.Block].Span(int(at.Row), 0)
		_, hi := from[at.Block].Span(int(at.Row), from[at.Block].Fields-1)
		values += hi - lo
	}
	all.Keys, all.Weights = make([]shard.Key, 0, values), make([]float32, 0, values)
	Reset(&all, len(rows), len(fields))
	for _, at := range rows {
		Reset(&one, 1, from[at.Block].Fields)
		from[at.Block].AppendRow(&one, int(at.Row))
		for _, f := range fields {
			all.AppendFields(&one, 0, f, f+1)
		}
	}
	b.Keys, b.Weights, b.Offsets = all.Keys, all.Weights, all.Offsets
}
