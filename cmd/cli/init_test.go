package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
)

func TestInitWritesAJobThatIsValid(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var b strings.Builder
	b.WriteString(";id;user;clicked\n") // as pandas writes it, with an index
	for i := range 900 {
		fmt.Fprintf(&b, "%d;r%d;u%d;%d\n", i, i, i%30, (i%30+i%7/4)%2)
	}
	for _, name := range []string{"train.csv", "valid.csv"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(b.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	out := filepath.Join(dir, "job.yaml")
	code, said, errs := command(t, nil, "init", filepath.Join(dir, "train.csv"), "--out", out)
	if code != 0 || !strings.Contains(said, "label clicked") {
		t.Fatalf("code %d, %q, %q", code, said, errs)
	}
	text, err := os.ReadFile(out)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"valid.csv", `delimiter: ";"`, "- {name: user}", "# left out: id"} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the job lacks %q:\n%s", want, text)
		}
	}
	if code, _, errs := command(t, nil, "data", "inspect", out); code != 0 {
		t.Errorf("inspect: code %d, %q", code, errs)
	}
	if code, _, errs := command(t, nil, "init", filepath.Join(dir, "train.csv"), "--out", out); code != app.ExitInput || !strings.Contains(errs, "exists already") {
		t.Errorf("a second init: code %d, %q", code, errs)
	}
}

func TestInitWritesExamples(t *testing.T) {
	t.Parallel()
	out := filepath.Join(t.TempDir(), "q.yaml")
	if code, _, errs := command(t, nil, "init", "--example", "quickstart", "--out", out); code != 0 {
		t.Fatalf("code %d, %q", code, errs)
	}
	if code, _, errs := command(t, nil, "job", "validate", out); code != 0 {
		t.Errorf("the example is not valid: %q", errs)
	}
	if code, _, errs := command(t, nil, "init", "--example", "none"); code != app.ExitInput || !strings.Contains(errs, "quickstart") {
		t.Errorf("an unknown example: code %d, %q", code, errs)
	}
}
