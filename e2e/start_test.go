//go:build linux

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A data file, the short job for it and the job of fathom init are one job, and its run ends with one screen.
func TestADataFileIsAJob(t *testing.T) {
	t.Parallel()
	data, dir := visits(t, "visits.csv", 1, 3000, 1), filepath.Join(t.TempDir(), "run")
	said, _ := cli(t, 0, "train", data, "--workdir", dir, "--set", "train.epochs=2", "--budget", "auto", "--page", "off")
	for _, want := range []string{"linear baseline", "kept     epoch", "exported " + dir + "/artifact, ", "fathom predict --model " + dir} {
		if !strings.Contains(said, want) || strings.Count(said, "\n") > 28 || strings.Count(said, "iB") != 1 {
			t.Fatalf("want %q and one size in one screen:\n%s", want, said)
		}
	}
	if frontier, _ := cli(t, 0, "search", "explain", dir); !strings.Contains(frontier, "full model") {
		t.Errorf("search explain says:\n%s", frontier)
	}
	if _, told := cli(t, 0, "predict", "--model", dir, "--data", data); strings.Contains(told, "spell") {
		t.Errorf("the rows that the search has removed are blamed on the user:\n%s", told)
	}
	cli(t, 0, "runs", "page", dir, "--out", filepath.Join(t.TempDir(), "runs.html"))

	written := filepath.Join(t.TempDir(), "job.yaml")
	cli(t, 0, "init", data, "--out", written)
	digest := func(args ...string) string {
		said, _ := cli(t, 0, append([]string{"job", "validate"}, args...)...)
		_, digest, _ := strings.Cut(said, "digest")
		return digest
	}
	short := writeFile(t, "short.yaml", "data: {train: "+data+", label: label}\ntrain: {epochs: 2}\nbudget: {serving: auto}")
	if want := digest(written, "--set", "train.epochs=2", "--set", "budget.serving=auto"); digest(short) != want {
		t.Error("the short job is another one than that of init")
	}
	stored := filepath.Join(dir, "job.yaml")
	if text, err := os.ReadFile(stored); err != nil || !strings.Contains(string(text), "epochs: 2") || digest(stored) == "" {
		t.Errorf("the stored job is %s: %v", text, err)
	}

	wide := writeFile(t, "wide.csv", "y"+strings.Repeat(",c", 20000)+"\n1"+strings.Repeat(",0", 20000)+"\n")
	for want, args := range map[string][]string{
		"has no job.yaml":     {"run", data, "--from", filepath.Join(dir, "artifact")},
		"needs --workdir":     {"run", short, "--follow"},
		"fathom run --resume": {"run", dir},
		"--format onnx":       {"export", "--model", dir, "--out", filepath.Join(t.TempDir(), "model.onnx")},
		"at most 16384":       {"run", wide},
	} {
		if _, said := cli(t, 64, args...); !strings.Contains(said, want) {
			t.Errorf("%v says: %s", args, said)
		}
	}
}
