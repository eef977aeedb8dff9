package onnxtest

import (
	"fmt"
	"maps"
	"slices"

	"github.com/fathom-train/fathom/compute/onnx"
)

// Run computes the outputs from the inputs, both by their names. It panics about a graph
// that cannot be run.
func (f *File) Run(inputs map[string]Tensor) map[string]Tensor {
	values := map[onnx.Value]Tensor{}
	maps.Copy(values, f.tensors)
	for _, in := range f.Inputs {
		t, ok := inputs[string(in.Name)]
		if !ok || len(t.Shape) != len(in.Dims) {
			panic(fmt.Sprintf("input %s of %v is missing or has the shape %v", in.Name, in.Dims, t.Shape))
		}
		values[in.Name] = t
	}
	for _, n := range f.nodes {
		var in []Tensor
		for _, name := range n.In {
			t, ok := values[name]
			if !ok {
				panic(fmt.Sprintf("%s reads %s, which is not there yet", n.Out, name))
			}
			in = append(in, t)
		}
		values[n.Out] = run(n, in)
	}
	out := map[string]Tensor{}
	for _, o := range f.Outputs {
		out[string(o.Name)] = values[o.Name]
	}
	return out
}

func run(n onnx.Node, in []Tensor) (out Tensor) {
	defer func() {
		if p := recover(); p != nil {
			var shapes [][]int
			for _, t := range in {
				shapes = append(shapes, t.Shape)
			}
			panic(fmt.Sprintf("%s of %v: %v", n.Out, shapes, p))
		}
	}()
	if f, ok := operators[n.Op]; ok {
		return f(n.Attrs, in)
	}
	if f, ok := pairwise[n.Op]; ok {
		return broadcast(f, in[0], in[1])
	}
	if f, ok := single[n.Op]; ok {
		data := make([]any, len(in[0].Data))
		for i, v := range in[0].Data {
			data[i] = f(v)
		}
		return Tensor{in[0].Shape, data}
	}
	panic("no such operator here")
}

func size(shape []int) int {
	n := 1
	for _, s := range shape {
		n *= s
	}
	return n
}

// each calls f with every index of a shape, in the order of the elements.
func each(shape []int, f func(at []int)) {
	at := make([]int, len(shape))
	for range size(shape) {
		f(at)
		for d := len(at) - 1; d >= 0; d-- {
			if at[d]++; at[d] < shape[d] {
				break
			}
			at[d] = 0
		}
	}
}

// of returns the element at an index that may have more dimensions in front, and may go on
// where the tensor's size is 1.
func (t Tensor) of(at []int) any {
	at = at[len(at)-len(t.Shape):]
	place := 0
	for d, s := range t.Shape {
		place *= s
		if s > 1 {
			place += at[d]
		}
	}
	return t.Data[place]
}

// common is the shape of tensors that are spread over each other.
func common(shapes ...[]int) []int {
	var out []int
	for _, s := range shapes {
		for len(out) < len(s) {
			out = slices.Insert(out, 0, 1)
		}
		for i, n := range s {
			to := &out[len(out)-len(s)+i]
			if n != 1 && *to != 1 && *to != n {
				panic("the shapes do not fit each other")
			}
			if *to == 1 {
				*to = n
			}
		}
	}
	return out
}

func broadcast(f func(a, b any) any, a, b Tensor) Tensor {
	out := Tensor{Shape: common(a.Shape, b.Shape)}
	each(out.Shape, func(at []int) { out.Data = append(out.Data, f(a.of(at), b.of(at))) })
	return out
}

func ints(t Tensor) []int {
	out := make([]int, len(t.Data))
	for i, v := range t.Data {
		switch v := v.(type) {
		case int64:
			out[i] = int(v)
		case int32:
			out[i] = int(v)
		default:
			panic(fmt.Sprintf("%T is no index", v))
		}
	}
	return out
}

// axis counts from the end when it is negative.
func axis(a onnx.Attrs, name string, otherwise, dims int) int {
	n, ok := a[name].(int)
	if !ok {
		n = otherwise
	}
	if n < 0 {
		n += dims
	}
	return n
}
