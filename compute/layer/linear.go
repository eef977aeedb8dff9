package layer

import (
	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/onnx"
)

// Linear is y = x W^T + b with W [Out, In] and b [Out], laid out as in PyTorch.
type Linear struct {
	In, Out int
	// BF16 rounds the operands of the products (not the sums, and not the bias)
	// to bfloat16; see gemm.GemmBF16. A layer with one output ignores it.
	BF16 bool

	x      []float32 // [n, In], the caller's
	goesOn bool
	// deferred gets the gradients of the tensors, unless it is nil.
	deferred *Deferred
	// Of a layer that only scores (see Weights): its weights, and how many of the first inputs of the
	// next Forward are the same in all samples.
	packed *gemm.Packed
	same   int
	// narrowed computes in the layer's place, unless it is nil.
	narrowed *narrowed
	// bytes is nil unless UseInt8 has applied.
	bytes *byteLinear
}

// Continue says that the samples of the next Backward follow those of the last
// one: it goes on with the sums in dw and db. It is not for layers with BF16.
func (l *Linear) Continue() { l.goesOn = true }

// Forward computes y [n, Out] from x [n, In].
func (l *Linear) Forward(y, x, w, b []float32, n int) { l.forward(y, x, w, b, n, false) }

// forward is Forward, followed by ReLU if asked for.
func (l *Linear) forward(y, x, w, b []float32, n int, relu bool) {
	check("output of the linear layer", len(y), n*l.Out)
	check("input of the linear layer", len(x), n*l.In)
	check("weight of the linear layer", len(w), l.Out*l.In)
	check("bias of the linear layer", len(b), l.Out)
	l.x = x
	if n == 0 {
		return
	}
	if l.narrowed != nil {
		l.narrowed.forward(y, x, w, b, n, l.same, relu)
		l.same = 0
		return
	}
	if bytes := l.inBytes(); bytes != nil {
		bytes.begin(w, n, l.goesOn, l.deferred)
		bytes.forward(y, x, w, b, relu)
		return
	}
	e := gemm.Epilogue{Bias: b, ReLU: relu}
	if l.packed != nil {
		l.score(y, x, n, e)
		return
	}
	l.multiply(false, true, n, l.Out, l.In, x, l.In, w, l.In, y, l.Out, e)
}

// score is the product of a layer that only scores. Products add up their terms from the first input
// on, so the sum over inputs that all samples share is computed once, with the same bits.
func (l *Linear) score(y, x []float32, n int, e gemm.Epilogue) {
	same := l.same
	if l.same = 0; n == 1 {
		same = 0
	}
	if same > 0 {
		gemm.GemmPackedBegin(1, same, x, l.In, l.packed, y, l.Out)
		for i := 1; i < n; i++ {
			copy(y[i*l.Out:(i+1)*l.Out], y[:l.Out])
		}
	}
	gemm.GemmPacked(n, same, x[same:], l.In, l.packed, y, l.Out, e)
}

// Graph describes Forward, of x [n, In]; b may be empty. The same holds for the Graph of
// every layer here: x and the result are what Forward has, p the tensors in the order of Params.
func (l *Linear) Graph(g *onnx.Graph, x, w, b onnx.Value) onnx.Value {
	if l.BF16 && l.Out > 1 {
		x, w = roundBF16(g, x), roundBF16(g, w)
	}
	in := []onnx.Value{x, w, b}
	if b == "" {
		in = in[:2]
	}
	return g.With("Gemm", onnx.Attrs{"transB": 1}, in...)
}

// Backward overwrites dw [Out, In] = dy^T x, db [Out] = sum of dy over samples
// in ascending order, and, unless dx is nil, dx [n, In] = dy w; dy is [n, Out].
func (l *Linear) Backward(dx, dw, db, dy, w []float32) {
	if l.deferred != nil {
		l.deferred.terms = append(l.deferred.terms, term{l.In, l.Out, l.x, dy, dw, db, l.inBytes()})
		l.inputGrad(dx, dy, w)
		return
	}
	if !l.goesOn {
		clear(db)
	}
	l.backward(dx, dw, dy, w)
	kernel.SumRows(db, dy)
}

// backward is Backward without db.
func (l *Linear) backward(dx, dw, dy, w []float32) {
	n := len(l.x) / l.In
	check("gradient of the linear layer", len(dy), n*l.Out)
	check("weight gradient of the linear layer", len(dw), l.Out*l.In)
	if n == 0 {
		clear(dw)
		return
	}
	if l.narrowed != nil {
		l.narrowed.inner.goesOn = l.goesOn
		l.goesOn = false
		l.narrowed.backward(dx, dw, dy)
		return
	}
	l.inputGrad(dx, dy, w)
	switch bytes := l.inBytes(); {
	case bytes != nil:
		bytes.weightGrad(dw, l.goesOn)
	case l.goesOn:
		gemm.Gemm(true, false, l.Out, l.In, n, dy, l.Out, l.x, l.In, dw, l.In, true)
	default:
		l.multiply(true, false, l.Out, l.In, n, dy, l.Out, l.x, l.In, dw, l.In, gemm.Epilogue{})
	}
	l.goesOn = false
}

// inputGrad overwrites dx, unless that is nil.
func (l *Linear) inputGrad(dx, dy, w []float32) {
	if bytes := l.inBytes(); bytes != nil {
		bytes.inputGrad(dx, dy)
	} else if dx != nil {
		n := len(l.x) / l.In
		check("input gradient of the linear layer", len(dx), n*l.In)
		l.multiply(false, false, n, l.In, l.Out, dy, l.Out, w, l.In, dx, l.In, gemm.Epilogue{})
	}
}
