package onnxtest

import (
	"fmt"
	"math"

	"github.com/fathom-train/fathom/compute/onnx"
)

type number interface {
	float32 | float64 | int32 | int64 | uint64
}

// arithmetic makes an operator of two numbers of one type out of a function for each.
func arithmetic(f32 func(a, b float32) any, f64 func(a, b float64) any, i32 func(a, b int32) any, i64 func(a, b int64) any, u64 func(a, b uint64) any) func(a, b any) any {
	return func(a, b any) any {
		switch a := a.(type) {
		case float32:
			return f32(a, b.(float32))
		case float64:
			return f64(a, b.(float64))
		case int32:
			return i32(a, b.(int32))
		case int64:
			return i64(a, b.(int64))
		case uint64:
			return u64(a, b.(uint64))
		}
		panic(fmt.Sprintf("an operator of numbers got %T", a))
	}
}

func add[T number](a, b T) any     { return a + b }
func sub[T number](a, b T) any     { return a - b }
func mul[T number](a, b T) any     { return a * b }
func div[T number](a, b T) any     { return a / b }
func least[T number](a, b T) any   { return min(a, b) }
func most[T number](a, b T) any    { return max(a, b) }
func equal[T number](a, b T) any   { return a == b }
func greater[T number](a, b T) any { return a > b }

// modulo has the sign of the divisor, as in Python.
func modulo(a, b any) any {
	if a, ok := a.(uint64); ok {
		return a % b.(uint64)
	}
	r := a.(int64) % b.(int64)
	if r != 0 && (r < 0) != (b.(int64) < 0) {
		r += b.(int64)
	}
	return r
}

var pairwise = map[string]func(a, b any) any{
	"Add":        arithmetic(add[float32], add[float64], add[int32], add[int64], add[uint64]),
	"Sub":        arithmetic(sub[float32], sub[float64], sub[int32], sub[int64], sub[uint64]),
	"Mul":        arithmetic(mul[float32], mul[float64], mul[int32], mul[int64], mul[uint64]),
	"Div":        arithmetic(div[float32], div[float64], div[int32], div[int64], div[uint64]),
	"Min":        arithmetic(least[float32], least[float64], least[int32], least[int64], least[uint64]),
	"Max":        arithmetic(most[float32], most[float64], most[int32], most[int64], most[uint64]),
	"Equal":      arithmetic(equal[float32], equal[float64], equal[int32], equal[int64], equal[uint64]),
	"Greater":    arithmetic(greater[float32], greater[float64], greater[int32], greater[int64], greater[uint64]),
	"Mod":        modulo,
	"BitShift":   func(a, b any) any { return a.(uint64) >> b.(uint64) }, // to the right
	"BitwiseXor": func(a, b any) any { return a.(int64) ^ b.(int64) },
}

func float(f func(float64) float64) func(any) any {
	return func(v any) any {
		if v, ok := v.(float32); ok {
			return float32(f(float64(v)))
		}
		return f(v.(float64))
	}
}

var single = map[string]func(any) any{
	"Relu":    float(func(v float64) float64 { return max(v, 0) }),
	"Sigmoid": float(func(v float64) float64 { return 1 / (1 + math.Exp(-v)) }),
	"Tanh":    float(math.Tanh),
	"Sqrt":    float(math.Sqrt),
	"Exp":     float(math.Exp),
	"Log":     float(math.Log),
	"Floor":   float(math.Floor),
	"Abs":     float(math.Abs),
	"Sign": float(func(v float64) float64 {
		if v == 0 {
			return 0
		}
		return math.Copysign(1, v)
	}),
	"IsNaN": func(v any) any { return v != v },
}

func cast(a onnx.Attrs, in []Tensor) Tensor {
	out := Tensor{Shape: in[0].Shape, Data: make([]any, len(in[0].Data))}
	for i, v := range in[0].Data {
		switch v := v.(type) {
		case float32:
			out.Data[i] = to(a, v)
		case float64:
			out.Data[i] = to(a, v)
		case int32:
			out.Data[i] = to(a, v)
		case int64:
			out.Data[i] = to(a, v)
		case uint64:
			out.Data[i] = to(a, v)
		case uint8:
			out.Data[i] = to(a, uint64(v))
		case bool:
			n := uint64(0)
			if v {
				n = 1
			}
			out.Data[i] = to(a, n)
		}
	}
	return out
}

func to[T number](a onnx.Attrs, v T) any {
	switch t := onnx.Type(a["to"].(int)); t {
	case onnx.Float32:
		return float32(v)
	case onnx.Float64:
		return float64(v)
	case onnx.Int32:
		return int32(v)
	case onnx.Int64:
		return int64(v)
	case onnx.Uint64:
		return uint64(v)
	default:
		panic(fmt.Sprintf("no cast to type %d here", t))
	}
}
