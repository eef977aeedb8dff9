package model

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/compute/onnx/onnxtest"
)

// TestGraphs compares the graph of every model, with every option, with Forward.
func TestGraphs(t *testing.T) {
	seen := map[string]bool{}
	for i, s := range specs() {
		seen[s.Name] = true
		for _, compute := range []string{F32, BF16} {
			t.Run(fmt.Sprintf("%02d_%s_%s", i, s.Name, compute), func(t *testing.T) { checkGraph(t, s, signature(4), compute) })
		}
	}
	eachRandomNetwork(t, 1, func(t *testing.T, s Spec) { checkGraph(t, s, rich(), F32) })
	for _, name := range Names() {
		if !seen[name] {
			t.Errorf("%s is not compared: add it to zooSpecs", name)
		}
		s := Spec{Name: name}.WithDefaults()
		if _, err := New(s, 1); err == nil {
			s.Hidden = smallNetwork(s)
			t.Run("one_field_"+name, func(t *testing.T) { checkGraph(t, s, signature(1), F32) })
		}
	}
}

func checkGraph(t *testing.T, s Spec, sig Signature, compute string) {
	const n = 7
	b := newBatchOf(t, s, sig, n)
	if SetCompute(b.model, s.Name, compute) != nil {
		t.Skip("this model has no such products")
	}
	m, ok := b.model.(Graphed)
	if !ok {
		t.Fatalf("%s has no graph: write its method Graph, beside Forward", s.Name)
	}
	g := &onnx.Graph{}
	var p, x []onnx.Value
	for i, q := range m.Params() {
		p = append(p, g.Constant(q.Name, onnx.Float32, q.Shape, func(w io.Writer) error {
			_, err := w.Write(onnx.Bytes(b.params[i]))
			return err
		}))
	}
	inputs := map[string]onnxtest.Tensor{}
	for c, column := range m.Columns() {
		width := b.fields * column.Width
		x = append(x, g.Input(column.Name, onnx.Float32, "n", fmt.Sprint(width)))
		inputs[column.Name] = onnxtest.Floats(b.columns[c], n, width)
	}
	var masks []onnx.Value
	histories, _ := Histories(m)
	for k, h := range histories {
		events, name := b.columns[len(x)], fmt.Sprint("events", k)
		width := len(events) / b.spans[k].Rows()
		padded, mask := slices.Repeat([]float32{7}, n*h.Last*width), make([]float32, n*h.Last)
		for i := range n {
			lo, hi := b.spans[k].Of(i)
			copy(padded[i*h.Last*width:], events[lo*width:hi*width])
			copy(mask[i*h.Last:], slices.Repeat([]float32{1}, hi-lo))
		}
		x, inputs[name] = append(x, g.Input(name, onnx.Float32, name, fmt.Sprint(width))), onnxtest.Floats(padded, n*h.Last, width)
		masks, inputs[name+".mask"] = append(masks, g.Input(name+".mask", onnx.Float32, "n", fmt.Sprint(h.Last))), onnxtest.Floats(mask, n, h.Last)
	}
	if size := totalSize(sig.Dense); size > 0 {
		x, inputs["dense"] = append(x, g.Input("dense", onnx.Float32, "n", fmt.Sprint(size))), onnxtest.Floats(b.dense, n, size)
	}
	g.Output("logit", m.Graph(g, p, append(x, masks...)), onnx.Float32, "n", "1")
	var file bytes.Buffer
	if err := g.Write(&file, nil); err != nil {
		t.Fatal(err)
	}
	want := m.Forward(b.params, b.input(0, n, false))
	files := map[string][]byte{"model.onnx": file.Bytes()}
	onnxtest.Save(t, t.Name()[len("TestGraphs/"):], files, inputs, map[string]onnxtest.Tensor{"logit": onnxtest.Floats(want, n, 1)})
	got := onnxtest.Load(file.Bytes(), nil).Run(inputs)["logit"]
	if fmt.Sprint(got.Shape) != fmt.Sprint([]int{n, 1}) {
		t.Fatalf("the logits have the shape %v", got.Shape)
	}
	for i, w := range want {
		if d := got.Data[i].(float32) - w; !(d < 1e-5 && d > -1e-5) {
			t.Errorf("logit %d is %v, Forward says %v", i, got.Data[i], w)
		}
	}
}
