//go:build linux

package e2e

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// dayJob is a day of a chain: some 20 steps on data whose ids drift.
const dayJob = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: day
spec:
  defaults: none
  data:
    format: synthetic
    synthetic: {train_rows: 10240, numeric: 2, categorical: 4, vocabulary: 2000, seed: 7}
  model: {name: fm, embedding_dim: 4}
  train: {batch_size: 512, lanes: 4, epochs: 1, optimizer: {name: adagrad, learning_rate: 0.05}}
  checkpoint: {at_end: true}
`

// TestDaysOnTwoKindsOfClusters: days that go on from each other end in one model, on one worker and one
// server as on three and three, where each day a process of another role is killed. The long tier has a week.
func TestDaysOnTwoKindsOfClusters(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	const steps = 20
	days := 3
	if tier.IsLong() {
		days = 7
	}
	const seed = 1
	draw := rand.New(rand.NewPCG(seed, 0))
	roles := []string{"coordinator", "ps", "worker"}
	job := writeFile(t, "day.yaml", dayJob)
	calm, rough := t.TempDir(), t.TempDir()
	// Each goes on from what the other kind of cluster has left.
	day := func(workdir, other string, n int, more ...string) *fathomRun {
		args := []string{"run", job, "--set", fmt.Sprintf("spec.data.synthetic.day=%d", n)}
		if n > 0 {
			args = append(args, "--from", filepath.Join(other, fmt.Sprint(n-1)))
		}
		if n < days-1 {
			args = append(args, "--no-export")
		}
		return startIn(t, filepath.Join(workdir, fmt.Sprint(n)), nil, append(args, more...)...)
	}
	before := ""
	for n := range days {
		if n%len(roles) == 0 {
			draw.Shuffle(len(roles), func(i, j int) { roles[i], roles[j] = roles[j], roles[i] })
		}
		role, step := roles[n%len(roles)], 2+draw.IntN(steps-6)
		want := day(calm, rough, n, process.Alone...).Result(limit).ModelHash
		if want == before {
			t.Errorf("day %d has changed nothing", n)
		}
		before = want

		r := day(rough, calm, n, "--workers", "3", "--ps", "3", "--shards", "3")
		_, goOn := r.HeldPast(uint64(n*steps+step), limit)
		r.Signal(syscall.SIGKILL, r.Children(role)[0])
		goOn()
		if got := r.Result(limit).ModelHash; got != want {
			t.Fatalf("day %d, a %s killed behind step %d: model hash %s, want %s", n, role, step, got, want)
		}
	}
}
