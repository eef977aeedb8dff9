package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/cli/internal/cluster"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
)

// eventTexts returns the texts of the events of one kind. It fails if a line is no JSON.
func eventTexts(t *testing.T, stderr, kind string) (texts []string) {
	t.Helper()
	for line := range strings.Lines(stderr) {
		var e struct{ Event, Text string }
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		if e.Event == kind {
			texts = append(texts, e.Text)
		}
	}
	return texts
}

func TestJSONOutputHasEveryWarningAsAnEvent(t *testing.T) {
	t.Parallel()
	a, _, errs := newTestApp(t, nil)
	a.OutputFlag = &pflag.Flag{Value: new(app.OutputJSON)}
	a.TellGuesses([]string{"numbers: price", "warning: a doubt"})
	a.WarningLog().With("file", "a.csv").Warn("skip bad record", "number", 1)
	a.WarningLog().Info("open the file")
	seed := &report.Result{Warnings: []string{"of the \"scores\"\n"}, Notices: []dataset.Notice{{Field: "tags", Text: "of the data"}}}
	seed.Gate = &report.Verdict{Passed: true, Notes: []string{"the models are compared before the final stage", "of the gate"}}
	if err := cluster.PrintResult(a, app.OutputJSON, seed); err != nil {
		t.Fatal(err)
	}
	want := []string{"a doubt", "skip bad record: file=a.csv number=1", "of the \"scores\"\n", "field tags: of the data", "of the gate"}
	if got := eventTexts(t, errs.String(), "warning"); !slices.Equal(got, want) {
		t.Errorf("the warnings are %q, want %q", got, want)
	}
	if got := eventTexts(t, errs.String(), "guess"); !slices.Equal(got, []string{"numbers: price"}) {
		t.Errorf("the guesses are %q", got)
	}
}

func TestARunWithJSONOutputPassesOnTheGuessesOfInference(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	data := filepath.Join(dir, "clicks.csv")
	if err := os.WriteFile(data, []byte("label,page,same\n"+strings.Repeat("1,a,x\n0,b,x\n0,a,x\n1,b,x\n", 50)), 0o600); err != nil {
		t.Fatal(err)
	}
	// The checkpoint does not exist, so the command ends before it starts a cluster.
	_, _, errs := command(t, nil, "run", data, "-o", "json", "--restore", dir+"/other", "--restore", dir+"/absent")
	events, _, _ := strings.Cut(errs, "fathom: ")
	if got := strings.Join(eventTexts(t, events, "guess"), "\n"); !strings.Contains(got, "left out same") {
		t.Errorf("the guesses are %q", got)
	}
	if got := eventTexts(t, events, "warning"); len(got) == 0 || !strings.Contains(got[0], "--restore takes one value") {
		t.Errorf("the warnings are %q", got)
	}
}
