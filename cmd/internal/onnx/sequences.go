package onnx

import (
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// sequenceInput adds the input [n, length] of a sequence field, and returns its mean or sum if the network reads that.
// Events whose first field is missing are padding. One more of those is added, so that no list is empty.
func (b *builder) sequenceInput(i int, f job.Field) bag {
	length, missing, end := f.Sequence+".length", b.int64(missingKey(f)), b.Ints(0, 0, 0, 1)
	if f.Type == "numeric" {
		x := b.With("Pad", nil, b.withMissing(b.Input(f.Name, onnx.Float32, "n", length)), end, b.Reshape(b.Scalar(float32(math.NaN()))))
		absent := b.Do("IsNaN", x)
		b.events[i] = b.Do("Where", absent, missing, b.bucketKeys(b.Do("Where", absent, b.Scalar(0), x), []int{i}))
	} else {
		x := b.With("Pad", nil, b.category(f, length), end, b.int64(noKey))
		b.events[i] = b.Do("Where", b.Do("Equal", x, b.int64(noKey)), missing, x)
		if f.Padding != "" {
			b.events[i] = b.Do("Where", b.Do("Equal", x, b.int64(int64(hasherOf(f).String(dataset.NormalText(f.Padding))))), missing, b.events[i])
		}
	}
	if b.real[f.Sequence] == "" {
		b.real[f.Sequence] = b.newest(b.present(b.events[i], f), f.MaxValues)
	}
	if !b.pooled[i] {
		return bag{fields: []int{i}, keys: b.Pick(b.events[i], 1, []int{0})} // only keeps its place in the columns
	}
	weights := b.real[f.Sequence]
	if f.Pooling != "sum" {
		weights = b.Do("Div", weights, b.Do("Max", b.RowSum(weights), b.Scalar(1)))
	}
	return bag{fields: []int{i}, list: true, keys: b.Reshape(b.events[i], -1, 1), weights: weights}
}

// present is 1 for the keys that are not missing, and 0 for the others.
func (b *builder) present(keys onnx.Value, f job.Field) onnx.Value {
	return b.Do("Where", b.Do("Equal", keys, b.int64(missingKey(f))), b.Scalar(0), b.Scalar(1))
}

func (b *builder) greater(x, y onnx.Value) onnx.Value {
	return b.Do("Where", b.Do("Greater", x, y), b.Scalar(1), b.Scalar(0))
}

// newest keeps the last ones in each row of a mask.
func (b *builder) newest(mask onnx.Value, most int) onnx.Value {
	later := b.Do("Sub", b.RowSum(mask), b.Do("CumSum", mask, b.int64(1)))
	return b.Do("Mul", mask, b.greater(b.Scalar(float32(most)), later))
}

// history returns the embeddings [n*Last, width] and the mask [n, Last] of the selected events. singles is the first bag.
func (b *builder) history(h model.History, singles bag) (events, mask onnx.Value, err error) {
	chosen := b.real[b.fields[h.Fields[0]].Sequence]
	if h.Match >= 0 {
		at := slices.Index(singles.fields, h.Candidate)
		if at < 0 || singles.list {
			return "", "", fmt.Errorf("%w: a history is matched with field %s, which must have a single value for that", ErrOptions, b.fields[h.Candidate].Name)
		}
		wanted := b.Pick(singles.keys, 1, []int{at})
		chosen = b.Do("Where", b.Do("Equal", b.events[h.Match], wanted), b.Do("Mul", chosen, b.present(wanted, b.fields[h.Match])), b.Scalar(0))
	}
	chosen = b.newest(chosen, h.Last)
	numbers := make([]float32, h.Last)
	for j := range numbers {
		numbers[j] = float32(j) + 0.5
	}
	slots := onnx.Numbers(b.Graph, numbers, h.Last)
	mask = b.greater(b.RowSum(chosen), slots)
	// The place of event j is the number of places up to which at most j are chosen.
	places := b.Sum(b.greater(slots, b.Do("Unsqueeze", b.Do("CumSum", chosen, b.int64(1)), b.Ints(2))), 1)
	places = b.cast(b.Do("Mul", places, mask), onnx.Int64)
	var keys []onnx.Value
	for _, f := range h.Fields {
		keys = append(keys, b.Reshape(b.With("GatherElements", onnx.Attrs{"axis": 1}, b.events[f], places), -1, 1))
	}
	column := slices.IndexFunc(b.plan.Columns, func(c model.Column) bool { return c.Name == model.Embedding })
	return b.read(bag{fields: h.Fields, keys: b.joined(keys)})[column], mask, nil
}
