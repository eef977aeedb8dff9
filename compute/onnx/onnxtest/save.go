package onnxtest

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// saved is where the cases of tests go, for e2e/internal/interop.
var saved = flag.String("onnx", "", "directory for the ONNX files of the tests, with their inputs and outputs")

// Save keeps the files of a model, with its inputs and what it must answer, if the tests run with
// -onnx DIR.
func Save(t *testing.T, name string, files map[string][]byte, inputs, outputs map[string]Tensor) {
	t.Helper()
	if *saved == "" {
		return
	}
	texts := func(all map[string]Tensor) map[string]any {
		out := map[string]any{}
		for name, x := range all {
			data := make([]string, len(x.Data))
			for i, v := range x.Data {
				data[i] = fmt.Sprint(v)
			}
			out[name] = map[string]any{"type": fmt.Sprintf("%T", x.Data[0]), "dims": x.Shape, "data": data}
		}
		return out
	}
	text, err := json.Marshal(map[string]any{"inputs": texts(inputs), "outputs": texts(outputs)})
	if err != nil {
		t.Fatal(err)
	}
	files["case.json"] = text
	dir := filepath.Join(*saved, name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for file, content := range files {
		if err := os.WriteFile(filepath.Join(dir, file), content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// Floats makes a tensor.
func Floats(values []float32, shape ...int) Tensor {
	t := Tensor{Shape: shape}
	for _, v := range values {
		t.Data = append(t.Data, v)
	}
	return t
}
