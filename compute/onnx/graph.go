// Package onnx describes a computation as a graph of ONNX's standard operators and
// writes it as an ONNX file.
//
// Layers and models describe their forward pass in scoring with it, beside Forward, and
// whoever exports a model adds the inputs and the tables. The operators are those of
// https://onnx.ai/onnx/operators, by their names there.
//
//	g := &onnx.Graph{}
//	x := g.Input("x", onnx.Float32, "n", "3")
//	y := g.Do("Relu", x)
//	g.Output("y", y, onnx.Float32, "n", "3")
//	err := g.Write(file, "about the model")
package onnx

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
)

// Value names a tensor of a graph; the empty one stands for an optional input that is
// not given.
type Value string

// Type is the type of a tensor's elements, by its number in the format.
type Type int

// The types.
const (
	Float32 Type = 1
	Uint8   Type = 2
	Int32   Type = 6
	Int64   Type = 7
	Text    Type = 8
	Bool    Type = 9
	Float16 Type = 10
	Float64 Type = 11
	Uint64  Type = 13
)

// String returns the name that runtimes have for the type.
func (t Type) String() string {
	names := map[Type]string{Float32: "float", Uint8: "uint8", Int32: "int32", Int64: "int64", Text: "string", Bool: "bool", Float16: "float16", Float64: "double", Uint64: "uint64"}
	return names[t]
}

// size is how many bytes an element takes in a file.
func (t Type) size() int64 {
	switch t {
	case Uint8, Bool:
		return 1
	case Float16:
		return 2
	case Int64, Uint64, Float64:
		return 8
	}
	return 4
}

// Attrs are the attributes of a node: int, float32, string, []int, []int64 or []string.
type Attrs map[string]any

// Node is one operator with a single output.
type Node struct {
	Op    string
	Attrs Attrs
	In    []Value
	Out   Value
}

// Tensor is a constant. Write writes its elements, little endian; it may be called more
// than once.
type Tensor struct {
	Name  Value
	Type  Type
	Shape []int
	Write func(io.Writer) error

	file   string // that has the elements; empty: the model's own
	offset int64
}

// bytes is what the elements take.
func (t *Tensor) bytes() int64 {
	n := t.Type.size()
	for _, s := range t.Shape {
		n *= int64(s)
	}
	return n
}

// Port is an input or an output of the graph. A dimension is a number or the name of one
// that is known when the graph runs.
type Port struct {
	Name Value
	Type Type
	Dims []string
}

// Graph is built from its inputs on: a node is added behind those that it reads.
type Graph struct {
	Nodes   []Node
	Tensors []*Tensor
	Inputs  []Port
	Outputs []Port

	names int
}

// name returns a new one that says what made the value.
func (g *Graph) name(of string) Value {
	g.names++
	return Value(fmt.Sprintf("%s_%d", strings.ToLower(of), g.names))
}

// Input adds an input.
func (g *Graph) Input(name string, t Type, dims ...string) Value {
	g.Inputs = append(g.Inputs, Port{Value(name), t, dims})
	return Value(name)
}

// Output makes a value an output of the given name.
func (g *Graph) Output(name string, v Value, t Type, dims ...string) {
	g.Nodes = append(g.Nodes, Node{Op: "Identity", In: []Value{v}, Out: Value(name)})
	g.Outputs = append(g.Outputs, Port{Value(name), t, dims})
}

// Do adds a node without attributes.
func (g *Graph) Do(op string, in ...Value) Value { return g.With(op, nil, in...) }

// With adds a node.
func (g *Graph) With(op string, attrs Attrs, in ...Value) Value {
	out := g.name(op)
	g.Nodes = append(g.Nodes, Node{op, attrs, in, out})
	return out
}

// Constant adds a tensor of any size.
func (g *Graph) Constant(name string, t Type, shape []int, write func(io.Writer) error) Value {
	g.Tensors = append(g.Tensors, &Tensor{Name: Value(name), Type: t, Shape: shape, Write: write})
	return Value(name)
}

// Numbers adds a small tensor, whose type follows from T: float32, float64, int32, int64 or uint64.
func Numbers[T float32 | float64 | int32 | int64 | uint64](g *Graph, values []T, shape ...int) Value {
	var t Type
	switch any(values).(type) {
	case []float32:
		t = Float32
	case []float64:
		t = Float64
	case []int32:
		t = Int32
	case []int64:
		t = Int64
	case []uint64:
		t = Uint64
	}
	return g.Constant(string(g.name("constant")), t, shape, func(w io.Writer) error {
		_, err := w.Write(Bytes(values))
		return err
	})
}

// Bytes returns numbers as files have them.
func Bytes(values any) []byte {
	var b bytes.Buffer
	if err := binary.Write(&b, binary.LittleEndian, values); err != nil {
		panic(fmt.Sprintf("compute/onnx: BUG: %v", err)) // numbers of a fixed size into memory
	}
	return b.Bytes()
}

// Scalar adds one float32.
func (g *Graph) Scalar(v float32) Value { return Numbers(g, []float32{v}) }

// Ints adds a vector of int64, as shapes and axes are.
func (g *Graph) Ints(values ...int) Value {
	wide := make([]int64, len(values))
	for i, v := range values {
		wide[i] = int64(v)
	}
	return Numbers(g, wide, len(wide))
}

// Reshape gives x another shape; one size may be -1, which is what is left.
func (g *Graph) Reshape(x Value, shape ...int) Value { return g.Do("Reshape", x, g.Ints(shape...)) }

// Sum adds the elements along an axis, which it removes.
func (g *Graph) Sum(x Value, axis int) Value {
	return g.With("ReduceSum", Attrs{"keepdims": 0}, x, g.Ints(axis))
}

// RowSum sums every row of x [n, width] to [n, 1].
func (g *Graph) RowSum(x Value) Value { return g.Do("ReduceSum", x, g.Ints(1)) }

// Pick takes elements of x along an axis, by their numbers.
func (g *Graph) Pick(x Value, axis int, at []int) Value {
	return g.With("Gather", Attrs{"axis": axis}, x, g.Ints(at...))
}

// MatMulT multiplies the rows of x with those of w [out, in], as weights are stored.
func (g *Graph) MatMulT(x, w Value) Value {
	return g.Do("MatMul", x, g.With("Transpose", Attrs{"perm": []int{1, 0}}, w))
}
