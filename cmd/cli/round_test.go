package cli

import (
	"encoding/json"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/budget/quantize"
	"github.com/fathom-train/fathom/worker/trained"
)

// TestATrainedModelIsRounded: to fewer bits, of all fields or of one, without data. It is another model,
// with another hash and no scores yet.
func TestATrainedModelIsRounded(t *testing.T) {
	t.Parallel()
	model := exported(t, "spec.embedding.tables=per_field")
	full := predictJSON(t, "--model", model, "--split", "test")
	from, err := artifact.ReadManifest(model)
	if err != nil {
		t.Fatal(err)
	}
	out := filepath.Join(t.TempDir(), "small")
	code, _, errs := command(t, nil, "export", "--model", model, "--precision", "int8", "--precision", "c1=int4", "--out", out)
	if code != app.ExitDone {
		t.Fatal(errs)
	}
	m, err := artifact.ReadManifest(out)
	if err != nil {
		t.Fatal(err)
	}
	if m.StateHash == from.StateHash || len(m.StateHash) != 32 || len(m.Scores) != 0 || len(from.Scores) == 0 {
		t.Errorf("hash %s with %d scores, the model had %s with %d", m.StateHash, len(m.Scores), from.StateHash, len(from.Scores))
	}
	for i, table := range m.Tables {
		want := map[bool]string{true: "int4", false: "int8"}[table.Schema.Name == "c1"]
		if got := m.PrecisionOf(i); got != want || table.Bytes >= from.Tables[i].Bytes || table.Rows != from.Tables[i].Rows {
			t.Errorf("table %s: %s, %d bytes of %d rows, want %s; the model has %d bytes of %d rows",
				table.Schema.Name, got, table.Bytes, table.Rows, want, from.Tables[i].Bytes, from.Tables[i].Rows)
		}
	}
	if p := predictJSON(t, "--model", out, "--split", "test"); p.AUC == full.AUC || math.Abs(float64(p.AUC-full.AUC)) > 0.01 {
		t.Errorf("AUC %v, the model has %v", p.AUC, full.AUC)
	}

	for args, want := range map[string]string{
		"--precision int4 --format onnx":       "--format onnx afterwards",
		"--quantize-to 30%":                    "--data FILE or --split valid",
		"--quantize-to lots --split test":      "want bytes such as",
		"--quantize-to 1 --split test":         "the smallest forms take",
		"--precision int1/table":               "can be followed by /dimension or /table",
		"--split test":                         "need --quantize-to",
		"--precision int5":                     `"int5" is not accepted`,
		"--precision nothing=int4":             `no field "nothing"`,
		"--precision int4 --since x":           "compare it with --since afterwards",
		"--precision int4 --checkpoint " + out: "give one of a job, --checkpoint and --model",
	} {
		args := append([]string{"export", "--model", model, "--out", filepath.Join(t.TempDir(), "x")}, strings.Fields(args)...)
		if code, _, errs := command(t, nil, args...); code != app.ExitInput || !strings.Contains(errs, want) {
			t.Errorf("%v: exit %d, want %d: %s", args, code, app.ExitInput, errs)
		}
	}
}

// TestABudgetChoosesTheForms: the model that is written has the bytes that are reported, and nearly the score of the whole
// one. A small budget leaves the rare values without rows.
func TestABudgetChoosesTheForms(t *testing.T) {
	t.Parallel()
	for _, tables := range []string{"per_field", "shared"} {
		model := exported(t, "spec.embedding.tables="+tables)
		whole := predictJSON(t, "--model", model, "--split", "test")
		for _, percent := range []int64{24, 4} {
			out := filepath.Join(t.TempDir(), "small")
			code, text, errs := command(t, nil, "export", "--model", model, "--quantize-to", fmt.Sprint(percent, "%"), "--split", "train", "--out", out, "-o", "json")
			var got struct{ Rounding quantize.Bits }
			if err := json.Unmarshal([]byte(text), &got); code != app.ExitDone || err != nil {
				t.Fatal(errs, err)
			}
			bytes, scales := embeddingBytes(t, out)
			full, _ := embeddingBytes(t, model)
			b := got.Rounding
			if bytes+scales != b.Bytes || 100*b.Bytes > percent*full || (len(b.Fields) == 1) != (tables == "shared") {
				t.Errorf("tables %s: %d of %d bytes are written, and %d scales; reported is %s", tables, bytes, full, scales, text)
			}
			if percent == 4 && !slices.ContainsFunc(b.Fields, func(f quantize.FieldBits) bool { return f.Precision == "none" && f.HeadRows > 0 }) {
				t.Errorf("tables %s: all values have rows: %s", tables, text)
			}
			if p := predictJSON(t, "--model", out, "--split", "test"); p.AUC == whole.AUC || math.Abs(float64(p.AUC-whole.AUC)) > 0.2/float64(percent) {
				t.Errorf("tables %s, %d %%: AUC %v, the model has %v", tables, percent, p.AUC, whole.AUC)
			}
		}
	}
}

// embeddingBytes counts what the embeddings of an artifact take, and the scales that their rows share.
func embeddingBytes(t *testing.T, dir string) (bytes, scales int64) {
	m, err := artifact.ReadManifest(dir)
	if err != nil {
		t.Fatal(err)
	}
	for i, table := range m.Tables {
		if _, width := trained.VectorIn(table.Schema); width > 0 {
			_, digits, _ := strings.Cut(m.PrecisionOf(i), ":")
			bytes, scales = bytes+table.Bytes-4*table.Rows*int64(table.Schema.Width()-width), scales+int64(len(digits)/2)
		}
	}
	return bytes, scales
}
