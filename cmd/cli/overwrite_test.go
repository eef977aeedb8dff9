package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/report/jobtest"
	"github.com/fathom-train/fathom/worker/trained"
)

// plant writes a file, and returns a check that it is unchanged.
func plant(t *testing.T, path, text string) (intact func()) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return func() {
		t.Helper()
		if now, err := os.ReadFile(path); string(now) != text {
			t.Fatalf("%s is now %.40q: %v", path, now, err)
		}
	}
}

func TestAnOutputReplacesNoInput(t *testing.T) {
	t.Parallel()
	work := t.TempDir()
	var records strings.Builder
	records.WriteString("label,user\n")
	for i := range 600 {
		fmt.Fprintf(&records, "%d,u%d\n", i*i%7%2, i%13)
	}
	input, other := filepath.Join(work, "days", "1.csv"), filepath.Join(work, "other.csv")
	intact := plant(t, input, records.String())
	plant(t, other, records.String())
	if err := os.Symlink(input, filepath.Join(work, "link.csv")); err != nil {
		t.Fatal(err)
	}
	model := exported(t, "spec.data={format: csv, root: "+work+", train: [other.csv], test: [days/1.csv], fields: [{name: user}]}")
	run := func(line, out string, want int) {
		t.Helper()
		a, _, errs := newTestApp(t, nil)
		if strings.HasSuffix(line, " -") {
			stdin, err := os.Open(input)
			if err != nil {
				t.Fatal(err)
			}
			defer stdin.Close()
			a.In = stdin
		}
		code := execute(a, append(strings.Fields(line), "--model", model, "--root", work, "--out", out))
		if code != want || want != 0 && !strings.Contains(errs.String(), "name another file") {
			t.Errorf("%s --out %s: code %d, errors %q", line, out, code, errs)
		}
		intact()
	}
	for _, line := range []string{
		"predict --data days/1.csv",
		"predict --data days",
		"predict --data days/*.csv",
		"predict --data link.csv",
		"predict --data -",
		"predict --split test",
		"predict --data other.csv --explain --background days/1.csv",
		"evaluate --data days",
		"embed --field user --data days",
	} {
		run(line, input, app.ExitInput)
	}
	run("predict --data days", filepath.Join(model, artifact.ManifestName), app.ExitInput)
	for range 2 { // an earlier output may be replaced
		run("predict --data days", filepath.Join(model, "scores.csv"), 0)
	}
}

func TestAPageReplacesOnlyAPage(t *testing.T) {
	t.Parallel()
	path, page := filepath.Join(t.TempDir(), "runs.html"), &report.Page{Title: "Runs"}
	for range 2 {
		if err := app.WritePage(page, path); err != nil {
			t.Fatal(err)
		}
	}
	intact := plant(t, path, "<title>My marathons</title>")
	if err := app.WritePage(page, path); app.ExitCode(err) != app.ExitInput {
		t.Errorf("the error is %v", err)
	}
	intact()
}

func TestARunDeletesOnlyItsClustersData(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	plant(t, filepath.Join(dir, trained.JobFile), jobtest.Spec)
	intact := plant(t, filepath.Join(dir, train.DataDir, "days", "1.csv"), "label\n1\n")
	if code, _, errs := command(t, nil, "run", "--resume", "--workdir", dir); code != app.ExitInput {
		t.Errorf("a user's folder is taken for the servers' logs: code %d, errors %q", code, errs)
	}
	log := filepath.Join(dir, train.DataDir, "ps-0", "log")
	plant(t, log, "steps")
	if err := train.RemoveClusterData(dir); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(log); err == nil {
		t.Error("the server's log is still there")
	}
	intact()
}

func TestCommandsRefuseForeignFilesWithFamiliarNames(t *testing.T) {
	t.Parallel()
	for file, line := range map[string]string{"manifest.json": "checkpoint delete", "ca.crt": "certs create --ca"} {
		dir := t.TempDir()
		intact := plant(t, filepath.Join(dir, file), "{}")
		if code, _, errs := command(t, nil, append(strings.Fields(line), dir)...); code != app.ExitInput || !strings.Contains(errs, dir) {
			t.Errorf("%s: code %d, errors %q", line, code, errs)
		}
		intact()
	}
}
