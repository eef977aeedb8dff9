package onnx

import (
	"cmp"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/proto/job"
)

// The fitted transforms and the crosses, as worker/dataset/internal/derive computes them.

func (b *builder) cast(x onnx.Value, to onnx.Type) onnx.Value {
	return b.With("Cast", onnx.Attrs{"to": int(to)}, x)
}

// byField has one number for every field.
func byField[T float32 | float64 | int64](b *builder, fields []int, of func(f job.Field) T) onnx.Value {
	values := make([]T, len(fields))
	for i, f := range fields {
		values[i] = of(b.fields[f])
	}
	return onnx.Numbers(b.Graph, values, len(values))
}

// standardized returns the weights of the numbers x [n, fields].
func (b *builder) standardized(x onnx.Value, fields []int) onnx.Value {
	x = b.Do("Sub", b.cast(x, onnx.Float64), byField(b, fields, func(f job.Field) float64 { return float64(f.Mean) }))
	x = b.cast(b.Do("Div", x, byField(b, fields, func(f job.Field) float64 { return float64(f.Deviation) })), onnx.Float32)
	return b.Do("Min", b.Do("Max", x, b.Scalar(-job.StandardMax)), b.Scalar(job.StandardMax))
}

// binned is where the numbers of the quantile fields lie among their edges.
type binned struct {
	fields []int
	// at [n, fields] is the number of the last edge that is not above a value, and for a missing value the number of edges.
	at onnx.Value
	// share [n, fields] is how far a value is on its way to the next edge.
	share  onnx.Value
	absent onnx.Value
}

// quantileInputs adds the inputs of the quantile fields.
func (b *builder) quantileInputs(fields []int) binned {
	most := 0
	for _, f := range fields {
		most = max(most, len(b.fields[f].Edges))
	}
	var edges []float32
	var widths []float64
	var begins []int64
	for _, f := range fields {
		own := b.fields[f].Edges
		begins = append(begins, int64(len(edges)))
		edges = append(append(edges, own...), slices.Repeat([]float32{float32(math.Inf(1))}, most-len(own))...)
		for i := range most {
			if widths = append(widths, 1); i+1 < len(own) {
				widths[len(widths)-1] = float64(own[i+1]) - float64(own[i])
			}
		}
	}
	x := b.numberInputs(fields)
	absent, first := b.Do("IsNaN", x), byField(b, fields, func(f job.Field) float32 { return f.Edges[0] })
	x = b.Do("Max", b.Do("Where", absent, first, x), first)
	x = b.Do("Min", x, byField(b, fields, func(f job.Field) float32 { return f.Edges[len(f.Edges)-1] }))
	all := onnx.Numbers(b.Graph, edges, len(fields), most)
	above := b.Sum(b.cast(b.Do("Greater", all, b.Do("Unsqueeze", x, b.Ints(2))), onnx.Float32), 2)
	at := b.Do("Sub", b.int64(int64(most-1)), b.cast(above, onnx.Int64))
	place := b.Do("Add", at, onnx.Numbers(b.Graph, begins, len(begins)))
	way := b.Do("Sub", b.cast(x, onnx.Float64), b.cast(b.Do("Gather", b.Reshape(all, -1), place), onnx.Float64))
	return binned{
		fields: fields,
		absent: absent,
		at:     b.Do("Where", absent, byField(b, fields, func(f job.Field) int64 { return int64(len(f.Edges)) }), at),
		share:  b.cast(b.Do("Div", way, b.Do("Gather", onnx.Numbers(b.Graph, widths, len(widths)), place)), onnx.Float32),
	}
}

// binKeys looks up the keys of places [n, fields] among the edges. number says which key an edge has.
func (b *builder) binKeys(at onnx.Value, fields []int, number func(edge, edges int) int) onnx.Value {
	var keys, begins []int64
	for _, i := range fields {
		f := b.fields[i]
		begins = append(begins, int64(len(keys)))
		for edge := range f.Edges {
			keys = append(keys, int64(hasherOf(f).Mixed(uint64(number(edge, len(f.Edges))))))
		}
		keys = append(keys, missingKey(f))
	}
	return b.Do("Gather", onnx.Numbers(b.Graph, keys, len(keys)), b.Do("Add", at, onnx.Numbers(b.Graph, begins, len(begins))))
}

// layers returns the three rows of every quantile field: those of two edges, and the one that all bins share. A row that a
// value does not have gets no weight.
func (b *builder) layers(q binned) bag {
	lower := b.binKeys(q.at, q.fields, func(edge, _ int) int { return edge })
	upper := b.binKeys(q.at, q.fields, func(edge, edges int) int { return min(edge+1, edges-1) })
	trend := b.Do("Where", q.absent, lower, byField(b, q.fields, func(f job.Field) int64 { return int64(hasherOf(f).Value()) }))
	rank := b.Do("Mul", b.Do("Add", b.cast(q.at, onnx.Float32), q.share), b.Scalar(2))
	rank = b.Do("Div", rank, byField(b, q.fields, func(f job.Field) float32 { return float32(max(len(f.Edges)-1, 1)) }))
	rank = b.Do("Sub", rank, byField(b, q.fields, func(f job.Field) float32 { return float32(min(len(f.Edges)-1, 1)) })) // 0 of a constant
	one := b.Scalar(1)
	edge := byField(b, q.fields, func(f job.Field) float32 { return cmp.Or(f.EdgeWeight, job.EdgeWeight) })
	weights := b.joined([]onnx.Value{b.Do("Where", q.absent, one, b.Do("Mul", b.Do("Sub", one, q.share), edge)),
		b.Do("Mul", q.share, edge), b.Do("Where", q.absent, b.Scalar(0), rank)})
	return bag{fields: q.fields, layered: true,
		keys: b.Reshape(b.joined([]onnx.Value{lower, upper, trend}), -1, len(q.fields)), weights: b.Reshape(weights, -1, 3, len(q.fields))}
}

// listKey returns the sum [n, 1] of keys [n, elements]. They are added in halves: runtimes need not let a sum overflow.
func (b *builder) listKey(keys onnx.Value) onnx.Value {
	high, unit := b.shifted(keys, 32), b.int64(1<<32)
	low := b.Do("Sub", keys, b.Do("Mul", high, unit))
	return b.Do("Add", b.Do("Mul", b.RowSum(high), unit), b.RowSum(low))
}

// crossKeys returns the keys [n, crosses]. member returns the key [n, 1] that a field has in a cross.
func (b *builder) crossKeys(crosses []int, member func(cross job.Field, field int) onnx.Value) onnx.Value {
	keys := byField(b, crosses, func(f job.Field) int64 { return int64(hasherOf(f)) })
	for round := 0; slices.ContainsFunc(crosses, func(f int) bool { return len(b.fields[f].Cross) > round }); round++ {
		var members []onnx.Value
		for _, i := range crosses {
			f := b.fields[i]
			members = append(members, member(f, b.fieldNamed(f.Cross[min(round, len(f.Cross)-1)])))
		}
		goesOn := b.Do("Greater", byField(b, crosses, func(f job.Field) int64 { return int64(len(f.Cross)) }), b.int64(int64(round)))
		keys = b.Do("Where", goesOn, b.mix(b.Do("BitwiseXor", b.joined(members), keys)), keys)
	}
	return keys
}

func (b *builder) fieldNamed(name string) int {
	return slices.IndexFunc(b.fields, func(f job.Field) bool { return f.Name == name })
}

// crossed reports whether a field is a member of a cross.
func (b *builder) crossed(name string) bool {
	return slices.ContainsFunc(b.fields, func(f job.Field) bool { return slices.Contains(f.Cross, name) })
}
