package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
)

// TestExportONNX: the inputs are texts where there are values, and nothing is left behind.
func TestExportONNX(t *testing.T) {
	type input struct{ Name, Type, Dims string }
	t.Parallel()
	work := t.TempDir()
	if err := os.WriteFile(filepath.Join(work, "train.csv"), []byte("label,user,price\n1,u1,2\n0,u2,3\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	dir := exported(t, "spec.data={format: csv, root: "+work+", train: [train.csv], test: [train.csv], fields: [{name: user}, {name: price, type: numeric}]}")
	onnx := func(args ...string) (code int, out, errs string) {
		return command(t, nil, append([]string{"export", "--format", "onnx", "--model", dir}, args...)...)
	}
	for values, want := range map[string]string{"": "int64", filepath.Join(work, "train.csv"): "string"} {
		to := filepath.Join(work, want)
		args := []string{"--out", to, "-o", "json"}
		if values != "" {
			args = append(args, "--values", values)
		}
		code, out, errs := onnx(args...)
		var r struct {
			File      string
			FileBytes int64 `json:"file_bytes"`
			Inputs    []input
		}
		if err := json.Unmarshal([]byte(out), &r); err != nil || code != 0 || len(r.Inputs) != 2 || r.Inputs[0] != (input{"user", want, "n,1"}) {
			t.Fatalf("code %d, %+v, error %v, errors %q", code, r, err, errs)
		}
		if info, err := os.Stat(r.File); err != nil || info.Size() != r.FileBytes {
			t.Errorf("%v, error %v, want %d bytes", info, err, r.FileBytes)
		}
	}
	for args, want := range map[string]string{
		"--out " + work:                       "never overwrites",
		"--out x --values none.csv":           "none.csv",
		"--out x --lists price":               "field price is numeric",
		"--out x --since y":                   "an ONNX file is always whole",
		"--out x --checkpoint y":              "give one of a job, --checkpoint and --model",
		"--out x --format onxx":               "want artifact or onnx",
		"--out x --format artifact --lists u": "need --format onnx",
	} {
		if code, _, errs := onnx(strings.Fields(args)...); code != app.ExitInput || !strings.Contains(errs, want) {
			t.Errorf("%s: code %d, errors %q, want %q", args, code, errs, want)
		}
	}
}
