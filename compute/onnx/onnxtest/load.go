// Package onnxtest reads ONNX files and runs them, for tests: slowly, element by element,
// by the definitions of the operators. .ci/interop repeats the cases with ONNX Runtime.
package onnxtest

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/fathom-train/fathom/compute/onnx"
)

// Tensor has its elements row by row: float32, float64, int32, int64, uint64, uint8, bool
// or string.
type Tensor struct {
	Shape []int
	Data  []any
}

// File is an ONNX file that was read.
type File struct {
	Opset int
	Facts map[string]string
	// Inputs and Outputs are their names in order, with the dimensions.
	Inputs, Outputs []onnx.Port

	nodes   []onnx.Node
	tensors map[onnx.Value]Tensor
}

// field is one member of a protobuf message.
type field struct {
	number protowire.Number
	value  uint64
	bytes  []byte
}

func fields(b []byte) (all []field) {
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			panic(protowire.ParseError(n))
		}
		b = b[n:]
		f := field{number: number}
		switch kind {
		case protowire.VarintType:
			f.value, n = protowire.ConsumeVarint(b)
		case protowire.Fixed32Type:
			var v uint32
			v, n = protowire.ConsumeFixed32(b)
			f.value = uint64(v)
		default:
			f.bytes, n = protowire.ConsumeBytes(b)
		}
		if n < 0 {
			panic(protowire.ParseError(n))
		}
		b = b[n:]
		all = append(all, f)
	}
	return all
}

// Load reads a file; outside returns the content of one beside it. It panics about a file
// that is none.
func Load(model []byte, outside func(name string) []byte) *File {
	f := &File{Facts: map[string]string{}, tensors: map[onnx.Value]Tensor{}}
	for _, m := range fields(model) {
		switch m.number {
		case 7:
			f.graph(m.bytes, outside)
		case 8:
			set := fields(m.bytes)
			if len(set[0].bytes) == 0 {
				f.Opset = int(set[1].value)
			}
		case 14:
			key, value := pair(m.bytes)
			f.Facts[key] = value
		}
	}
	return f
}

func pair(b []byte) (key, value string) {
	p := fields(b)
	return string(p[0].bytes), string(p[1].bytes)
}

func (f *File) graph(b []byte, outside func(name string) []byte) {
	for _, m := range fields(b) {
		switch m.number {
		case 1:
			f.nodes = append(f.nodes, node(m.bytes))
		case 5:
			name, t := tensor(m.bytes, outside)
			f.tensors[name] = t
		case 11:
			f.Inputs = append(f.Inputs, port(m.bytes))
		case 12:
			f.Outputs = append(f.Outputs, port(m.bytes))
		}
	}
}

func port(b []byte) onnx.Port {
	p := fields(b)
	tensor := fields(fields(p[1].bytes)[0].bytes)
	out := onnx.Port{Name: onnx.Value(p[0].bytes), Type: onnx.Type(tensor[0].value)}
	for _, d := range fields(tensor[1].bytes) {
		dim := fields(d.bytes)[0]
		if dim.number == 1 {
			out.Dims = append(out.Dims, strconv.FormatUint(dim.value, 10))
		} else {
			out.Dims = append(out.Dims, string(dim.bytes))
		}
	}
	return out
}

func node(b []byte) onnx.Node {
	n := onnx.Node{Attrs: onnx.Attrs{}}
	for _, m := range fields(b) {
		switch m.number {
		case 1:
			n.In = append(n.In, onnx.Value(m.bytes))
		case 2:
			n.Out = onnx.Value(m.bytes)
		case 4:
			n.Op = string(m.bytes)
		case 5:
			name, value := attribute(m.bytes)
			n.Attrs[name] = value
		}
	}
	return n
}

func attribute(b []byte) (name string, value any) {
	ints, texts := []int{}, []string{}
	for _, m := range fields(b) {
		switch m.number {
		case 1:
			name = string(m.bytes)
		case 2:
			value = math.Float32frombits(uint32(m.value))
		case 3:
			value = int(m.value)
		case 4:
			value = string(m.bytes)
		case 8:
			ints = append(ints, int(m.value))
		case 9:
			texts = append(texts, string(m.bytes))
		case 20:
			switch m.value {
			case 7:
				value = ints
			case 8:
				value = texts
			}
		}
	}
	return name, value
}

func tensor(b []byte, outside func(name string) []byte) (onnx.Value, Tensor) {
	var name onnx.Value
	var kind onnx.Type
	var data []byte
	t := Tensor{Shape: []int{}}
	place := map[string]string{}
	for _, m := range fields(b) {
		switch m.number {
		case 1:
			t.Shape = append(t.Shape, int(m.value))
		case 2:
			kind = onnx.Type(m.value)
		case 8:
			name = onnx.Value(m.bytes)
		case 9:
			data = m.bytes
		case 13:
			key, value := pair(m.bytes)
			place[key] = value
		}
	}
	if file := place["location"]; file != "" {
		at, _ := strconv.Atoi(place["offset"])
		n, _ := strconv.Atoi(place["length"])
		data = outside(file)[at : at+n]
	}
	t.Data = elements(kind, data)
	if len(t.Data) != size(t.Shape) {
		panic(fmt.Sprintf("tensor %s of shape %v has %d elements", name, t.Shape, len(t.Data)))
	}
	return name, t
}

func elements(kind onnx.Type, b []byte) []any {
	data := []any{}
	little := binary.LittleEndian
	for len(b) > 0 {
		switch kind {
		case onnx.Float32:
			data, b = append(data, math.Float32frombits(little.Uint32(b))), b[4:]
		case onnx.Float64:
			data, b = append(data, math.Float64frombits(little.Uint64(b))), b[8:]
		case onnx.Float16:
			data, b = append(data, half(little.Uint16(b))), b[2:]
		case onnx.Int32:
			data, b = append(data, int32(little.Uint32(b))), b[4:]
		case onnx.Int64:
			data, b = append(data, int64(little.Uint64(b))), b[8:]
		case onnx.Uint64:
			data, b = append(data, little.Uint64(b)), b[8:]
		case onnx.Uint8:
			data, b = append(data, b[0]), b[1:]
		default:
			panic(fmt.Sprintf("elements of type %d", kind))
		}
	}
	return data
}

// half decodes a finite float16.
func half(bits uint16) float32 {
	v := math.Ldexp(float64(bits&0x3ff), -24)
	if exponent := int(bits >> 10 & 31); exponent > 0 {
		v = math.Ldexp(1024+float64(bits&0x3ff), exponent-25)
	}
	if bits>>15 == 1 {
		v = -v
	}
	return float32(v)
}
