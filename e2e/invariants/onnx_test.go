//go:build linux

package invariants

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/compute/onnx/onnxtest"
	"github.com/fathom-train/fathom/e2e/internal/drawn"
	"github.com/fathom-train/fathom/e2e/process"
)

// onnxTolerance is how far the scores of an ONNX model may be from fathom's.
const onnxTolerance = 1e-5

// exported is what an ONNX export reports.
type exported struct{ File string }

func exportONNX(t *testing.T, model string, args ...string) (e exported) {
	t.Helper()
	decode(t, &e, append([]string{"export", "--format", "onnx", "--model", model, "--out", filepath.Join(t.TempDir(), "onnx")}, args...)...)
	return e
}

// onnxScores exports a model, which must reach all its rows, and runs it on records whose members are named after its inputs.
// With -onnx DIR it is saved for a real runtime: see docs/onnx.md.
func onnxScores(t *testing.T, model string, records []map[string]any, args ...string) (scores []float64) {
	t.Helper()
	e := exportONNX(t, model, args...)
	text, err := os.ReadFile(e.File)
	if err != nil {
		t.Fatal(err)
	}
	file, in := onnxtest.Load(text, nil), map[string]onnxtest.Tensor{}
	for _, port := range file.Inputs {
		x := onnxtest.Tensor{Shape: []int{len(records), 1}}
		if port.Dims[1] != "1" {
			x.Shape[1] = listLength
		}
		for _, r := range records {
			if port.Type == onnx.Float64 { // the time of a part or an age
				when, err := time.Parse(time.RFC3339, fmt.Sprint(r[string(port.Name)]))
				if err != nil {
					t.Fatal(err)
				}
				x.Data = append(x.Data, float64(when.Unix()))
				continue
			}
			x.Data = append(x.Data, elements(r[string(port.Name)], port.Type == onnx.Text, x.Shape[1])...)
		}
		in[string(port.Name)] = x
	}
	out := file.Run(in)
	onnxtest.Save(t, strings.ReplaceAll(t.Name(), "/", "-"), map[string][]byte{"model.onnx": text}, in, out)
	var outputs [][]any
	for _, port := range file.Outputs {
		outputs = append(outputs, out[string(port.Name)].Data)
	}
	for _, p := range byRecord(outputs) {
		scores = append(scores, float64(p.(float32)))
	}
	return scores
}

// listLength is that of the longest list in the records.
const listLength = 2

// elements returns a value of a record as n elements of a tensor: texts, or numbers as float32.
func elements(value any, text bool, n int) (all []any) {
	switch v := value.(type) {
	case nil:
	case []string:
		for _, item := range v {
			all = append(all, item)
		}
	case []any: // a vector
		return v
	case float64:
		if all = []any{float32(v)}; text {
			all[0] = strconv.FormatFloat(v, 'f', -1, 64)
			if single := float64(float32(v)); math.Abs(v-single) < 1e-10 && v != math.Trunc(v) { // as pandas widens a float32
				all[0] = strconv.FormatFloat(single, 'f', -1, 32)
			}
		}
	default:
		if all = []any{fmt.Sprint(v)}; text {
			break
		}
		number, err := strconv.ParseFloat(fmt.Sprint(v), 64)
		if err != nil { // ONNX takes a time in a numeric field as seconds
			when, _ := time.Parse("2006-01-02T15:04:05", fmt.Sprint(v))
			number = float64(when.UnixMilli()) / 1000
		}
		all[0] = float32(number)
	}
	if !text {
		return append(all, float32(math.NaN()))[:1]
	}
	return append(all, slices.Repeat([]any{""}, n-len(all))...)
}

// TestONNXRefusesRowsOutOfReach: the files of --values lack users and items that the model was trained on.
func TestONNXRefusesRowsOutOfReach(t *testing.T) {
	t.Parallel()
	const header = "user,item,age,clicked\n"
	dir := t.TempDir()
	for name, users := range map[string]int{drawn.TrainFile: 30, "some.csv": 10} {
		text := header
		for u := range users {
			text += fmt.Sprintf("u%d,i%d,%d,%d\n", u, u/10, u, u%2)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	job := process.WriteFile(t, "job.yaml", fmt.Sprintf(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: reach}, spec: {model: {name: fm},
  data: {format: csv, root: %q, train: [%s], label: clicked, fields: [{name: user}, {name: item}, {name: age, type: numeric, transform: bucket}]}}}`, dir, drawn.TrainFile))
	for tables, want := range map[string]string{"per_field": `20 of the \d+ trained rows of "user" and 2 of the \d+ trained rows of "item"`, "shared": `22 of the \d+ trained rows of "user, item"`} {
		workdir := filepath.Join(dir, tables)
		process.CLI(t, 0, "run", job, "--workdir", workdir, "--page", "off", "--set", "spec.embedding.tables="+tables)
		model, values := filepath.Join(workdir, "artifact"), filepath.Join(dir, "some.csv")
		out := filepath.Join(workdir, "onnx")
		_, said := process.CLI(t, 64, "export", "--format", "onnx", "--model", model, "--values", values, "--out", out)
		if _, err := os.Stat(out); err == nil || !regexp.MustCompile(want).MatchString(said) {
			t.Errorf("tables %s: the export says %q, and of its folder: %v", tables, said, err)
		}
	}
}

// TestONNXAcceptsRowsThatNeedNoString: a shared table also has the rows of positions, of crosses and of removed fields.
func TestONNXAcceptsRowsThatNeedNoString(t *testing.T) {
	t.Parallel()
	day := func(name string, first int, item func(i int) int) string {
		text := "user,item,slot,city,age,clicked\n"
		for i := first; i < first+60; i++ {
			text += fmt.Sprintf("u%d,i%d,s%d,c%d,%d,%d\n", i%6, item(i), i%4, i%7, i, i%2)
		}
		return process.WriteFile(t, name, text)
	}
	monday := day("monday.csv", 0, func(i int) int { return i % 5 })
	tuesday := day("tuesday.csv", 60, func(i int) int { return i % 6 % 5 }) // the same values, in fewer combinations
	run := func(file, fields string, flags ...string) string {
		job := process.WriteFile(t, "job.yaml", fmt.Sprintf(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: reach}, spec: {
  model: {name: fm}, embedding: {tables: shared}, gate: {enabled: false}, data: {format: csv, train: [%q], label: clicked, fields: [
    {name: user}, {name: item}, {name: slot, scoring_value: s0}, {name: both, cross: [user, item]}%s]}}}`, file, fields))
		workdir := filepath.Join(t.TempDir(), "run")
		process.CLI(t, 0, append([]string{"run", job, "--workdir", workdir, "--page", "off"}, flags...)...)
		return workdir
	}
	first := run(monday, ", {name: city}, {name: age, type: numeric, transform: bucket}")
	exportONNX(t, first, "--values", tuesday)
	second := run(tuesday, "", "--from", first)
	exportONNX(t, second, "--values", monday, "--values", tuesday)
	fewer := day("fewer.csv", 0, func(i int) int { return i % 4 })
	process.CLI(t, 64, "export", "--format", "onnx", "--model", second, "--values", fewer, "--out", filepath.Join(second, "onnx"))
}
