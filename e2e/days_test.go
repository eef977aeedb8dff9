//go:build linux

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// TestChainOfDays: a job that goes on from yesterday's model with today's data takes over all of it, and the
// result names the model before. That nothing else changes the model, TestDaysOnTwoKindsOfClusters shows.
func TestChainOfDays(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job := writeFile(t, "small.yaml", smallJob)
	day := func(seed string, more ...string) []string {
		args := append([]string{"run", job, "--set", "spec.data.synthetic.seed=" + seed, "--set", "spec.checkpoint.at_end=true"}, process.Alone...)
		return append(args, more...)
	}
	first := start(t, nil, day("5")...)
	yesterday := first.Result(limit)
	one := start(t, nil, day("6", "--from", first.Workdir)...)
	want := one.Result(limit)
	if want.ModelHash == yesterday.ModelHash {
		t.Error("the second day has changed nothing")
	}
	if text := one.Stderr.String(); strings.Contains(text, "afresh") {
		t.Errorf("not everything continued:\n%s", text)
	}

	manifest, err := os.ReadFile(filepath.Join(one.Workdir, "artifact", "manifest.json"))
	if err != nil {
		t.Fatal(err)
	}
	var m struct {
		Manifest struct {
			Job struct {
				Spec struct {
					From struct {
						Model     string
						StateHash string `json:"state_hash"`
					}
				}
			} `json:"spec"`
		}
	}
	if err := json.Unmarshal(manifest, &m); err != nil {
		t.Fatal(err)
	}
	if from := m.Manifest.Job.Spec.From; from.StateHash != yesterday.ModelHash || from.Model != "" {
		t.Errorf("the artifact continues from %+v, want model %s and no place", from, yesterday.ModelHash)
	}

	// Of an artifact the weights go on.
	fromArtifact := start(t, nil, day("6", "--from", filepath.Join(first.Workdir, "artifact"))...)
	if got := fromArtifact.Result(limit); got.ModelHash == want.ModelHash {
		t.Error("the state of the optimizers makes no difference")
	}
}
