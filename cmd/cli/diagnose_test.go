package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/diagnose"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/untrained"
)

// toldByPage writes records whose label is told by their page, and whose color tells nothing, and returns their file.
func toldByPage(t *testing.T) string {
	var b strings.Builder
	b.WriteString("clicked,page,color\n")
	for i := range 2000 {
		label := 0
		if i%10 < 3 != (i%97 == 0) { // the page tells it, but for some
			label = 1
		}
		fmt.Fprintf(&b, "%d,p%d,%s\n", label, i%10, []string{"red", "blue"}[i/10%2])
	}
	path := filepath.Join(t.TempDir(), "clicks.csv")
	if err := os.WriteFile(path, []byte(b.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestDiagnoseData(t *testing.T) {
	t.Parallel()
	data := toldByPage(t)
	code, out, errs := command(t, nil, "diagnose", data)
	if code != 0 || !strings.Contains(out, "color: nothing about the label") {
		t.Errorf("code %d, errors %q, output\n%s", code, errs, out)
	}
	var found diagnose.Information
	_, out, _ = command(t, nil, "diagnose", data, "-o", "json")
	if err := json.Unmarshal([]byte(out), &found); err != nil || len(found.Fields) != 2 || found.Fields[0].Name != "page" || found.Fields[0].Alone < 0.5 {
		t.Errorf("-o json: %v\n%s", err, out)
	}
}

func TestDiagnoseModels(t *testing.T) {
	t.Parallel()
	data := toldByPage(t)
	j, err := job.Parse("job.json", []byte(`{"apiVersion":"fathom.dev/v1alpha1","kind":"TrainingJob","metadata":{"name":"clicks"},"spec": {"defaults": "none", 
"data":{"format":"csv","train":["clicks.csv"],"label":"clicked","fields":[{"name":"page"},{"name":"color"}]},"model":{"name":"fm"}}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	model := filepath.Join(t.TempDir(), "model")
	if _, err := untrained.Write(t.Context(), model, j, slices.Values([]*dataset.Batch{})); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"--model", model, "--data", data}, "AUC when shuffled"},
		{[]string{"--model", model, "--model", model, "--data", data}, "one valley"},
	} {
		if code, out, errs := command(t, nil, append([]string{"diagnose"}, c.args...)...); code != 0 || !strings.Contains(out, c.want) {
			t.Errorf("%v: code %d, errors %q, want %q in\n%s", c.args, code, errs, c.want, out)
		}
	}
	alike := filepath.Join(t.TempDir(), "alike.csv")
	if err := os.WriteFile(alike, []byte("clicked,page,color\n1,p1,red\n1,p2,blue\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args []string
		want string
	}{
		{nil, "name a job"},
		{[]string{"--model", model, "--data", alike}, "the same label"},
		{[]string{"--model", model, "--label", "page"}, "--label"},
		{[]string{data, "--average", "x"}, "add --model"},
		{[]string{data, "--rows", "0"}, "--rows 0"},
		{[]string{"--model", model, "--model", model}, "--data FILE"},
		{[]string{"--model", model, "--data", data, "--average", "x"}, "two models"},
		{[]string{"--model", filepath.Join(model, "none")}, "none"},
	} {
		if code, _, errs := command(t, nil, append([]string{"diagnose"}, c.args...)...); code != app.ExitInput || !strings.Contains(errs, c.want) {
			t.Errorf("%v: code %d, want 64 and %q in %q", c.args, code, c.want, errs)
		}
	}
}
