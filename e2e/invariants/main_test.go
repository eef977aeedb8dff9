//go:build linux

// Package invariants checks what must hold for every combination of features, on the jobs that
// e2e/internal/drawn draws. To search further than CI does:
//
//	go test ./e2e/invariants -drawn.seed 2 -drawn.jobs 200
package invariants

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/drawn"
	"github.com/fathom-train/fathom/e2e/process"
)

func TestMain(m *testing.M) { os.Exit(process.Main(m)) }

// train runs a job with further settings. It returns the working directory, which has the exported
// model in artifact, and what the run printed.
func train(t *testing.T, j *drawn.Job, sets ...string) (workdir, output string) {
	t.Helper()
	workdir = filepath.Join(t.TempDir(), "run")
	stdout, stderr := process.CLI(t, 0, append([]string{"run", "--workdir", workdir, "--page", "off", "--insecure"}, j.Args(sets...)...)...)
	return workdir, stderr + stdout
}

// predict returns the scores of fathom predict for the records of a file: all outputs of one record after the other.
func predict(t *testing.T, model, file string, flags ...string) (scores []float64) {
	t.Helper()
	stdout, _ := process.CLI(t, 0, append([]string{"predict", "--model", model, "--data", file}, flags...)...)
	lines := strings.Fields(stdout)
	names, _, _ := strings.Cut(lines[0], ",label")
	for _, line := range lines[1:] {
		for _, cell := range strings.Split(line, ",")[:1+strings.Count(names, ",")] {
			p, err := strconv.ParseFloat(cell, 64)
			if err != nil {
				t.Fatal(err)
			}
			scores = append(scores, p)
		}
	}
	return scores
}
