//go:build linux

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// The second day makes a retraining due, the third is bad, and then the user edits the job.
func TestNightlyRunsGiveTheModelsOfARunningFollower(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	in := t.TempDir()
	workdir := t.TempDir()
	job := writeFile(t, "clicks.yaml", gatedJob)
	follow := []string{"run", job, "--follow", "--set", "data.root=" + in, "--set", "train.batch_size=64"}
	running := start(t, nil, follow...)
	night := func(want int) string {
		t.Helper()
		stdout, stderr := cli(t, want, append(follow, "--once", "--workdir", workdir)...)
		return stdout + stderr
	}
	for day := 1; day <= 2; day++ {
		deliver(t, in, day, impressions(day, 3000, nil))
		night(0)
		running.Logged(fmt.Sprintf("model=%06d hash=", day), limit)
	}
	deliver(t, in, 3, impressions(3, 3000, noClicks))
	deliver(t, in, 4, impressions(4, 3000, nil))
	if said := night(65); !strings.Contains(said, "fathom: day3.csv: its label rate is 0%") {
		t.Errorf("the run does not say why a person is needed:\n%s", said)
	}
	days := func(want string) {
		t.Helper()
		if out, _ := cli(t, 0, "follow", workdir); !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("the history does not match %s:\n%s", want, out)
		}
	}
	days(`day2.csv +3,000 .* model 000002.*\nday3.csv +3,000 +0.0000 .* held back +its label rate is 0%.*\nday4.csv +3,000 .* model 0`)
	store := filepath.Join(workdir, "models")
	running.until("the running follower has the same model", func() bool {
		return strings.Contains(running.LogOf("coordinator"), "hash="+newestHash(t, store)+" at=")
	})
	running.KillAll()

	stored := filepath.Join(workdir, "job.yaml")
	text, err := os.ReadFile(stored)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(stored, []byte(strings.Replace(string(text), "batch_size: 64", "batch_size: 96", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	deliver(t, in, 3, impressions(3, 3000, nil))
	if said := night(0); !strings.Contains(said, "job.yaml was edited") {
		t.Errorf("the run does not tell of the edit:\n%s", said)
	}
	days(`day2.csv .*\nday3.csv +3,000 +0\.\d+ +0\.\d+ .* model 0.*\nday4.csv`)
	manifest, err := os.ReadFile(filepath.Join(store, "newest", "manifest.json"))
	if err != nil || !strings.Contains(strings.ReplaceAll(string(manifest), " ", ""), `"batch_size":96`) {
		t.Errorf("the newest model was not trained with the edit (error: %v):\n%s", err, manifest)
	}
}
