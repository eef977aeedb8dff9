package onnx

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// bag is the values of some fields as keys with weights.
type bag struct {
	fields []int // by their numbers
	// keys are [rows, fields]; a row is a sample, or an element of the lists of one field.
	keys onnx.Value
	// weights are [samples, fields], of a list [samples, elements]; empty: all are 1.
	weights onnx.Value
	list    bool
	// whole is the key [samples, 1] that a list has in crosses, if it is in any.
	whole onnx.Value
	// layered says that every sample has several rows of keys, which are added up. The weights are [samples, layers, fields].
	layered bool
	// fixed says that all samples have the same keys [elements, 1], of one field. Only the weights differ.
	fixed bool
}

const (
	// noKey is what stands for a missing value in the inputs, and for no value in lists.
	noKey = 0
	// unknownKey is that of values which have no row.
	unknownKey = 1
)

// The buckets of a numeric field that are told apart: integers up to 2, then floor(ln(x)^2), of which
// a float32 reaches the last one. Smaller ones have no row.
const (
	bucketMin = -1024
	bucketMax = 7871
)

func isSparse(format string) bool { return format == "libsvm" || format == "libffm" }

// setLists finds the fields with several values: those with a separator or with lists in training, those of
// formats that have nothing else, and the given ones.
func (b *builder) setLists(names []string) error {
	for _, f := range b.fields {
		if f.Type == job.TypeText {
			return fmt.Errorf("%w: field %s is a text, and ONNX has no operator that finds the same words: use fathom serve, or train on a column of words with a separator", ErrOptions, f.Name)
		}
		if hasTexts(f) && f.Key == "" && (f.Sequence+f.Separator+f.Weights != "" || f.ValueWeight != 0 || slices.Contains(strings.Split(f.Forms, ","), "list") || isSparse(b.job.Spec.Data.Format)) {
			b.lists[f.Name] = true
		}
	}
	for _, name := range names {
		i := b.fieldNamed(name)
		if i < 0 {
			return fmt.Errorf("%w: lists: the model has no field %q", ErrOptions, name)
		}
		if b.fields[i].Type == "numeric" {
			return fmt.Errorf("%w: lists: field %s is numeric, it has one value", ErrOptions, name)
		}
		if !hasTexts(b.fields[i]) {
			return fmt.Errorf("%w: lists: field %s is a cross or a part of a time, it has one value", ErrOptions, name)
		}
		b.lists[name] = true
	}
	return nil
}

// hasTexts reports whether the keys of a field are those of texts in its column.
func hasTexts(f job.Field) bool { return f.Type != "numeric" && f.Part == "" && !f.Crossed() }

func hasherOf(f job.Field) shard.Hasher { return shard.NewHasher(f.KeyName()) }

// inputs adds an input for every field that reads a column, and makes keys and weights of all fields.
func (b *builder) inputs() (bags []bag) {
	byKind := map[string][]int{}
	var lists []bag
	for i, f := range b.fields {
		switch {
		case f.Sequence != "":
			lists = append(lists, b.sequenceInput(i, f))
		case b.lists[f.Name]:
			lists = append(lists, b.listInput(i, f))
		case f.Crossed():
			byKind["cross"] = append(byKind["cross"], i)
		case f.Part != "":
			byKind["part"] = append(byKind["part"], i)
		default:
			kind := cmp.Or(f.Transform, f.Type)
			byKind[kind] = append(byKind[kind], i)
		}
	}
	var order []int
	var keys, weights []onnx.Value
	for _, kind := range []string{"categorical", "part", "bucket", "none", "log", job.TransformStandard} {
		if of := byKind[kind]; len(of) > 0 {
			k, w := b.singleInputs(kind, of)
			keys, weights, order = append(keys, k), append(weights, w), append(order, of...)
		}
	}
	var bins binned
	if of := byKind[job.TransformQuantile]; len(of) > 0 {
		bins = b.quantileInputs(of)
		bags = append(bags, b.layers(bins))
	}
	if of := byKind["cross"]; len(of) > 0 {
		if len(keys) > 0 {
			keys = []onnx.Value{b.joined(keys)}
		}
		k := b.crossKeys(of, func(cross job.Field, field int) onnx.Value {
			if at := slices.Index(bins.fields, field); at >= 0 {
				return b.binKeys(b.Pick(bins.at, 1, []int{at}), []int{field}, func(edge, edges int) int { return edge * cross.BinsOf(edges) / edges })
			}
			if at := slices.Index(order, field); at >= 0 {
				return b.Pick(keys[0], 1, []int{at})
			}
			return lists[slices.IndexFunc(lists, func(l bag) bool { return l.fields[0] == field })].whole
		})
		keys, weights, order = append(keys, k), append(weights, b.ones(k)), append(order, of...)
	}
	if len(order) == 0 {
		return append(bags, lists...)
	}
	single := slices.Sorted(slices.Values(order))
	at := make([]int, len(single)) // where the keys of each field are
	for i, f := range single {
		at[i] = slices.Index(order, f)
	}
	out := bag{fields: single, keys: b.arrange(b.joined(keys), at, len(order))}
	if len(byKind["none"])+len(byKind["log"])+len(byKind[job.TransformStandard]) > 0 {
		out.weights = b.arrange(b.joined(weights), at, len(order))
	}
	return slices.Concat([]bag{out}, bags, lists)
}

// joined puts matrices side by side.
func (b *builder) joined(x []onnx.Value) onnx.Value {
	if len(x) == 1 {
		return x[0]
	}
	return b.With("Concat", onnx.Attrs{"axis": 1}, x...)
}

// arrange takes columns of x [rows, width]; it is x itself if they are there in this order.
func (b *builder) arrange(x onnx.Value, at []int, width int) onnx.Value {
	if len(at) == width && slices.IsSorted(at) {
		return x
	}
	return b.Pick(x, 1, at)
}

func missingKey(f job.Field) int64 { return int64(hasherOf(f).Missing()) }

// singleInputs adds the inputs [n, 1] of fields of one kind and returns keys and weights [n, fields].
func (b *builder) singleInputs(kind string, fields []int) (keys, weights onnx.Value) {
	if kind == "part" {
		keys = b.each(fields, b.partInput)
		return keys, b.ones(keys)
	}
	missing := byField(b, fields, missingKey)
	if kind == "categorical" {
		x := b.each(fields, func(f job.Field) onnx.Value { return b.category(f, "1") })
		keys = b.Do("Where", b.Do("Equal", x, b.int64(noKey)), missing, x)
		return keys, b.ones(keys)
	}
	x := b.numberInputs(fields)
	absent := b.Do("IsNaN", x)
	switch kind {
	case "bucket":
		keys = b.Do("Where", absent, missing, b.bucketKeys(b.Do("Where", absent, b.Scalar(0), x), fields))
		return keys, b.ones(keys)
	case "log":
		x = b.signedLog(x)
	case job.TransformStandard:
		x = b.standardized(x, fields)
	}
	value := byField(b, fields, func(f job.Field) int64 { return int64(hasherOf(f).Value()) })
	return b.Do("Where", absent, missing, value), b.Do("Where", absent, b.Scalar(1), x)
}

// each puts the values [n, 1] of some fields side by side.
func (b *builder) each(fields []int, of func(f job.Field) onnx.Value) onnx.Value {
	var all []onnx.Value
	for _, i := range fields {
		all = append(all, of(b.fields[i]))
	}
	return b.joined(all)
}

// numberInputs adds the inputs of numeric fields and returns them [n, fields].
func (b *builder) numberInputs(fields []int) onnx.Value {
	return b.each(fields, func(f job.Field) onnx.Value {
		switch {
		case f.Until != "":
			return b.ageInput(f)
		case f.ScoringValue != "":
			return b.withMissing(b.fixedInput(f))
		}
		return b.withMissing(b.Input(f.Name, onnx.Float32, "n", "1"))
	})
}

// signedLog is sign(x) ln(1+|x|).
func (b *builder) signedLog(x onnx.Value) onnx.Value {
	return b.Do("Mul", b.Do("Sign", x), b.Do("Log", b.Do("Add", b.Do("Abs", x), b.Scalar(1))))
}

// withMissing puts NaN in the place of the numbers that mean that there is none.
func (b *builder) withMissing(x onnx.Value) onnx.Value {
	for _, text := range b.job.Spec.Data.Missing {
		if v, err := dataset.ParseNumber(text); err == nil {
			x = b.Do("Where", b.Do("Equal", x, b.Scalar(float32(v))), b.Scalar(float32(math.NaN())), x)
		}
	}
	return x
}

func (b *builder) int64(v int64) onnx.Value    { return onnx.Numbers(b.Graph, []int64{v}) }
func (b *builder) double(v float64) onnx.Value { return onnx.Numbers(b.Graph, []float64{v}) }

// ones has the shape of x.
func (b *builder) ones(x onnx.Value) onnx.Value {
	return b.Do("Expand", b.Scalar(1), b.Do("Shape", x))
}

// bucketKeys looks up the keys of the buckets of x [n, fields].
func (b *builder) bucketKeys(x onnx.Value, fields []int) onnx.Value {
	const size = bucketMax - bucketMin + 2
	keys := make([]int64, 0, size*len(fields))
	begins := make([]int64, len(fields)) // of the keys of a field, less the first bucket
	for i, f := range fields {
		begins[i] = int64(i*size - (bucketMin - 1))
		keys = append(keys, unknownKey)
		for v := int64(bucketMin); v <= bucketMax; v++ {
			keys = append(keys, int64(hasherOf(b.fields[f]).Int(v)))
		}
	}
	x = b.cast(x, onnx.Float64)
	ln := b.Do("Log", b.Do("Max", x, b.double(1)))
	bucket := b.Do("Floor", b.Do("Where", b.Do("Greater", x, b.double(2)), b.Do("Mul", ln, ln), x))
	bucket = b.Do("Min", b.Do("Max", bucket, b.double(bucketMin-1)), b.double(bucketMax))
	at := b.Do("Add", b.cast(bucket, onnx.Int64), onnx.Numbers(b.Graph, begins, len(begins)))
	return b.Do("Gather", onnx.Numbers(b.Graph, keys, len(keys)), at)
}

// listInput adds the input [n, elements] of a field with several values, and that of their
// weights where the data have them. One element more, at the end, is the missing value: it
// counts when there is no other.
func (b *builder) listInput(i int, f job.Field) bag {
	elements := f.Name + ".length"
	x := b.category(f, elements)
	for _, key := range f.WithoutKeys {
		x = b.Do("Where", b.Do("Equal", x, b.int64(int64(hasherOf(f).String(dataset.NormalText(key))))), b.int64(noKey), x)
	}
	missing, zero, one := b.int64(missingKey(f)), b.Scalar(0), b.Scalar(1)
	none := b.Do("Equal", x, b.int64(noKey))
	counts := b.Do("Where", none, zero, one)
	n := b.RowSum(counts)
	weights := counts
	if isSparse(b.job.Spec.Data.Format) || f.Weights != "" {
		given := b.Input(f.Name+".weight", onnx.Float32, "n", elements)
		if f.Weights == job.WeightsLog {
			given = b.signedLog(given)
		}
		weights = b.Do("Mul", weights, given)
	}
	if f.ValueWeight != 0 {
		weights = b.Do("Mul", weights, b.Scalar(f.ValueWeight))
	}
	if f.Pooling != "sum" {
		weights = b.Do("Div", weights, b.Do("Max", n, one))
	}
	empty := b.Do("Equal", n, zero)
	keys := b.joined([]onnx.Value{b.Do("Where", none, missing, x), b.Do("Where", empty, missing, missing)})
	var whole onnx.Value
	if b.crossed(f.Name) {
		whole = b.Do("Where", empty, missing, b.listKey(x))
	}
	return bag{
		fields: []int{i}, list: true, whole: whole,
		keys:    b.Reshape(keys, -1, 1),
		weights: b.joined([]onnx.Value{weights, b.Do("Where", empty, one, zero)}),
	}
}
