package onnxtest

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/onnx"
)

type operator func(a onnx.Attrs, in []Tensor) Tensor

var operators map[string]operator

func init() {
	operators = map[string]operator{
		"Identity": func(_ onnx.Attrs, in []Tensor) Tensor { return in[0] },
		"Shape": func(_ onnx.Attrs, in []Tensor) Tensor {
			out := Tensor{Shape: []int{len(in[0].Shape)}}
			for _, s := range in[0].Shape {
				out.Data = append(out.Data, int64(s))
			}
			return out
		},
		"Expand": func(_ onnx.Attrs, in []Tensor) Tensor { // of one element
			return Tensor{ints(in[1]), slices.Repeat(in[0].Data, size(ints(in[1])))}
		},
		"Reshape": reshape, "Transpose": transpose, "Concat": concat, "Gather": gather, "Unsqueeze": unsqueeze, "Pad": pad,
		"CumSum": cumSum, "GatherElements": gatherElements,
		"Cast": cast, "Where": where, "ReduceSum": reduceSum, "ArgMin": argMin, "LabelEncoder": labelEncoder,
		"MatMul": matMul, "Gemm": gemm, "Softmax": softmax, "BatchNormalization": batchNorm, "LayerNormalization": layerNorm,
	}
}

// cumSum and gatherElements work along the rows of a matrix.
func cumSum(_ onnx.Attrs, in []Tensor) Tensor {
	out := Tensor{in[0].Shape, slices.Clone(in[0].Data)}
	for i, v := range out.Data {
		if i%out.Shape[1] > 0 {
			out.Data[i] = out.Data[i-1].(float32) + v.(float32)
		}
	}
	return out
}

func gatherElements(_ onnx.Attrs, in []Tensor) Tensor {
	out := Tensor{Shape: in[1].Shape}
	for i, at := range ints(in[1]) {
		out.Data = append(out.Data, in[0].Data[i/out.Shape[1]*in[0].Shape[1]:][:in[0].Shape[1]][at])
	}
	return out
}

func reshape(_ onnx.Attrs, in []Tensor) Tensor {
	shape, rest := ints(in[1]), -1
	known := 1
	for i, s := range shape {
		if s == -1 {
			rest = i
		} else {
			known *= s
		}
	}
	if rest >= 0 {
		shape[rest] = len(in[0].Data) / known
	}
	if size(shape) != len(in[0].Data) {
		panic("another number of elements")
	}
	return Tensor{shape, in[0].Data}
}

func transpose(a onnx.Attrs, in []Tensor) Tensor {
	x, perm := in[0], a["perm"].([]int)
	out := Tensor{Shape: make([]int, len(perm))}
	for i, p := range perm {
		out.Shape[i] = x.Shape[p]
	}
	from := make([]int, len(perm))
	each(out.Shape, func(at []int) {
		for i, p := range perm {
			from[p] = at[i]
		}
		out.Data = append(out.Data, x.of(from))
	})
	return out
}

func concat(a onnx.Attrs, in []Tensor) Tensor {
	along := axis(a, "axis", 0, len(in[0].Shape))
	out := Tensor{Shape: slices.Clone(in[0].Shape)}
	out.Shape[along] = 0
	for _, t := range in {
		out.Shape[along] += t.Shape[along]
	}
	for row := range size(out.Shape[:along]) {
		for _, t := range in {
			n := size(t.Shape[along:])
			out.Data = append(out.Data, t.Data[row*n:(row+1)*n]...)
		}
	}
	if len(out.Data) != size(out.Shape) {
		panic("the shapes do not fit each other")
	}
	return out
}

func gather(a onnx.Attrs, in []Tensor) Tensor {
	x, along := in[0], axis(a, "axis", 0, len(in[0].Shape))
	index, inner := ints(in[1]), size(x.Shape[along+1:])
	out := Tensor{Shape: slices.Concat(x.Shape[:along], in[1].Shape, x.Shape[along+1:])}
	for row := range size(x.Shape[:along]) {
		for _, i := range index {
			if i < 0 || i >= x.Shape[along] {
				panic("there is no such element")
			}
			from := (row*x.Shape[along] + i) * inner
			out.Data = append(out.Data, x.Data[from:from+inner]...)
		}
	}
	return out
}

func unsqueeze(_ onnx.Attrs, in []Tensor) Tensor {
	shape := slices.Clone(in[0].Shape)
	for _, at := range ints(in[1]) {
		if at < 0 {
			at += len(shape) + 1
		}
		shape = slices.Insert(shape, at, 1)
	}
	return Tensor{shape, in[0].Data}
}

func pad(_ onnx.Attrs, in []Tensor) Tensor {
	x, pads := in[0], ints(in[1])
	out := Tensor{Shape: slices.Clone(x.Shape)}
	for d := range x.Shape {
		out.Shape[d] += pads[d] + pads[d+len(x.Shape)]
	}
	from := make([]int, len(x.Shape))
	each(out.Shape, func(at []int) {
		inside := true
		for d := range at {
			from[d] = at[d] - pads[d]
			inside = inside && from[d] >= 0 && from[d] < x.Shape[d]
		}
		if inside {
			out.Data = append(out.Data, x.of(from))
		} else {
			out.Data = append(out.Data, in[2].Data[0])
		}
	})
	return out
}

func where(_ onnx.Attrs, in []Tensor) Tensor {
	out := Tensor{Shape: common(in[0].Shape, in[1].Shape, in[2].Shape)}
	each(out.Shape, func(at []int) {
		if in[0].of(at).(bool) {
			out.Data = append(out.Data, in[1].of(at))
		} else {
			out.Data = append(out.Data, in[2].of(at))
		}
	})
	return out
}

func reduceSum(a onnx.Attrs, in []Tensor) Tensor {
	x, along := in[0], ints(in[1])[0]
	if along < 0 {
		along += len(x.Shape)
	}
	n, inner := x.Shape[along], size(x.Shape[along+1:])
	out := Tensor{Shape: slices.Clone(x.Shape)}
	out.Shape[along] = 1
	for row := range size(x.Shape[:along]) {
		for i := range inner {
			from := row*n*inner + i
			sum := x.Data[from]
			for k := 1; k < n; k++ {
				sum = pairwise["Add"](sum, x.Data[from+k*inner])
			}
			out.Data = append(out.Data, sum)
		}
	}
	if a["keepdims"] == 0 {
		out.Shape = slices.Delete(out.Shape, along, along+1)
	}
	return out
}

func argMin(a onnx.Attrs, in []Tensor) Tensor {
	x := in[0] // [n, width], along the width
	n := x.Shape[1]
	out := Tensor{Shape: x.Shape[:1]}
	for row := range x.Shape[0] {
		least := 0
		for i := range n {
			if x.Data[row*n+i].(float32) < x.Data[row*n+least].(float32) {
				least = i
			}
		}
		out.Data = append(out.Data, int64(least))
	}
	return out
}

func labelEncoder(a onnx.Attrs, in []Tensor) Tensor {
	known := map[any]int{}
	for i, k := range a["keys_strings"].([]string) {
		known[k] = a["values_int64s"].([]int)[i]
	}
	out := Tensor{Shape: in[0].Shape}
	for _, v := range in[0].Data {
		key, ok := known[v]
		if !ok {
			key = a["default_int64"].(int)
		}
		out.Data = append(out.Data, int64(key))
	}
	return out
}

// matMul multiplies the last two dimensions.
func matMul(_ onnx.Attrs, in []Tensor) Tensor {
	a, b := in[0], in[1]
	da, db := len(a.Shape), len(b.Shape)
	rows, inner, cols := a.Shape[da-2], a.Shape[da-1], b.Shape[db-1]
	if b.Shape[db-2] != inner {
		panic("the matrices do not fit each other")
	}
	out := Tensor{Shape: append(common(a.Shape[:da-2], b.Shape[:db-2]), rows, cols)}
	each(out.Shape, func(at []int) {
		var sum float64
		last := len(at) - 1
		left, right := slices.Clone(at), slices.Clone(at)
		for k := range inner {
			left[last], right[last-1] = k, k
			sum += float64(a.of(left).(float32)) * float64(b.of(right).(float32))
		}
		out.Data = append(out.Data, float32(sum))
	})
	return out
}

func gemm(a onnx.Attrs, in []Tensor) Tensor {
	w := in[1]
	if a["transB"] == 1 {
		w = transpose(onnx.Attrs{"perm": []int{1, 0}}, []Tensor{w})
	}
	out := matMul(nil, []Tensor{in[0], w})
	if len(in) > 2 {
		out = broadcast(pairwise["Add"], out, in[2])
	}
	return out
}

func softmax(a onnx.Attrs, in []Tensor) Tensor {
	exp := Tensor{Shape: in[0].Shape} // not below e^-80, so that a row of masked scores is no NaN
	for _, v := range in[0].Data {
		exp.Data = append(exp.Data, float32(math.Exp(max(-80, float64(v.(float32))))))
	}
	along := Tensor{Shape: []int{1}, Data: []any{int64(a["axis"].(int))}}
	return broadcast(pairwise["Div"], exp, reduceSum(nil, []Tensor{exp, along}))
}

func batchNorm(a onnx.Attrs, in []Tensor) Tensor {
	out := Tensor{Shape: in[0].Shape}
	each(out.Shape, func(at []int) {
		c := at[1:2]
		v := func(i int) float64 { return float64(in[i].of(c).(float32)) }
		x := float64(in[0].of(at).(float32))
		out.Data = append(out.Data, float32((x-v(3))/math.Sqrt(v(4)+float64(a["epsilon"].(float32)))*v(1)+v(2)))
	})
	return out
}

func layerNorm(a onnx.Attrs, in []Tensor) Tensor {
	x := in[0]
	width := x.Shape[len(x.Shape)-1]
	out := Tensor{Shape: x.Shape}
	for lo := 0; lo < len(x.Data); lo += width {
		var mean, variance float64
		for _, v := range x.Data[lo : lo+width] {
			mean += float64(v.(float32)) / float64(width)
		}
		for _, v := range x.Data[lo : lo+width] {
			variance += (float64(v.(float32)) - mean) * (float64(v.(float32)) - mean) / float64(width)
		}
		for i, v := range x.Data[lo : lo+width] {
			y := (float64(v.(float32)) - mean) / math.Sqrt(variance+float64(a["epsilon"].(float32)))
			out.Data = append(out.Data, float32(y*float64(in[1].Data[i].(float32))+float64(in[2].Data[i].(float32))))
		}
	}
	return out
}
