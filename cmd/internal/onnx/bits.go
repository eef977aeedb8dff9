package onnx

import (
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/compute/supernet"
)

// shifted returns x [..] of int64 without its last bits.
func (b *builder) shifted(x onnx.Value, by ...uint64) onnx.Value {
	x = b.With("BitShift", onnx.Attrs{"direction": "RIGHT"}, b.cast(x, onnx.Uint64), onnx.Numbers(b.Graph, by, len(by)))
	return b.cast(x, onnx.Int64)
}

// rowKeys returns the keys [rows, slots] of the rows that keys [rows, fields] read: embedding.Key.Row.
func (b *builder) rowKeys(keys onnx.Value, slots []slot, fields int) onnx.Value {
	var at []int
	hashed, plain := false, false
	for _, s := range slots {
		at = append(at, s.field)
		hashed, plain = hashed || s.part.Key.Buckets > 0, plain || s.part.Key.Buckets == 0
	}
	keys = b.arrange(keys, at, fields)
	if !hashed {
		return keys
	}
	of := func(f func(k embedding.Key) uint64) onnx.Value {
		values := make([]int64, len(slots))
		for i, s := range slots {
			values[i] = int64(f(s.part.Key))
		}
		return onnx.Numbers(b.Graph, values, len(values))
	}
	some := func(v uint64) uint64 { return max(1, v) } // of the slots that have none
	x := b.mix(b.Do("BitwiseXor", keys, of(func(k embedding.Key) uint64 { return k.Salt })))
	// The hash is a number without a sign.
	x = b.Do("Mod", b.cast(x, onnx.Uint64), b.cast(of(func(k embedding.Key) uint64 { return some(k.Of) }), onnx.Uint64))
	x = b.Do("Div", b.cast(x, onnx.Int64), of(func(k embedding.Key) uint64 { return some(k.Divide) }))
	x = b.Do("Mod", x, of(func(k embedding.Key) uint64 { return some(k.Buckets) }))
	const golden = 0x9e3779b97f4a7c15
	x = b.mix(b.Do("Add", b.Do("Mul", x, b.int64(golden-1<<64)), of(func(k embedding.Key) uint64 { return k.Home })))
	if !plain {
		return x
	}
	is := of(func(k embedding.Key) uint64 { return min(1, k.Buckets) })
	return b.Do("Where", b.Do("Equal", is, b.int64(1)), x, keys)
}

// mix is the finalizer of SplitMix64, as compute/embedding has it.
func (b *builder) mix(x onnx.Value) onnx.Value {
	x = b.Do("Mul", b.Do("BitwiseXor", x, b.shifted(x, 30)), b.int64(0xbf58476d1ce4e5b9-1<<64))
	x = b.Do("Mul", b.Do("BitwiseXor", x, b.shifted(x, 27)), b.int64(0x94d049bb133111eb-1<<64))
	return b.Do("BitwiseXor", x, b.shifted(x, 31))
}

// codes returns the codes [rows, fields*Codes] of keys [rows, fields]: embedding.Samples.Codes.
func (b *builder) codes(keys onnx.Value, fields int) onnx.Value {
	bytes := b.shifted(b.Do("Unsqueeze", keys, b.Ints(2)), 0, 8, 16, 24, 32, 40, 48, 56)
	// From -128 to 127.
	bytes = b.Do("Sub", b.Do("Mod", b.Do("Add", bytes, b.int64(128)), b.int64(256)), b.int64(128))
	x := b.Do("Div", b.cast(bytes, onnx.Float32), b.Scalar(128))
	return b.Reshape(x, -1, fields*embedding.Codes)
}

// selected lets every sample see the dimensions of its cluster only, if the model has clusters: the
// codes are the last of the columns.
func (b *builder) selected(columns []onnx.Value) []onnx.Value {
	net, clusters := b.job.Selector()
	if net == nil {
		return columns
	}
	last := len(b.from.Manifest.Tensors) - 1
	masks := b.from.Dense(last)
	gates := len(masks) / clusters
	// As many gates differ as the sample has open, and the cluster, less twice those that both have: what
	// the sample has is the same for all clusters.
	centres, open := make([]float32, len(masks)), make([]float32, clusters)
	for i, v := range masks {
		if v > 0 {
			centres[i] = -2
			open[i/gates]++
		}
	}
	factors := slices.Clone(masks)
	supernet.ClusterMasks(factors, gates)
	logits := net.Graph(b.Graph, b.tensors(last-len(net.Params()), last), columns[len(columns)-1])
	sample := b.greater(logits, b.Scalar(0))
	differ := b.With("Gemm", onnx.Attrs{"transB": 1}, sample, onnx.Numbers(b.Graph, centres, clusters, gates), onnx.Numbers(b.Graph, open, clusters))
	cluster := b.With("ArgMin", onnx.Attrs{"axis": 1, "keepdims": 0}, differ)
	c := slices.IndexFunc(b.plan.Columns, func(c model.Column) bool { return c.Name == model.Embedding })
	columns[c] = b.Do("Mul", columns[c], b.Do("Gather", onnx.Numbers(b.Graph, factors, clusters, gates), cluster))
	return columns
}
