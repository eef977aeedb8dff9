//go:build linux

package scale

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// The coordinator holds a fixed share of the scores, however many there are. eval's tests show that the bits are the same.
func TestEvaluationTakesBoundedMemory(t *testing.T) {
	tier.CI(t)
	records := sized(6_000_000, 200_000_000)
	c := startCluster(t, shape{servers: 1, workers: 1, adjust: func(role, _ string, cmd *exec.Cmd) {
		if role == "coordinator" {
			cmd.Env = append(cmd.Env, "GOMEMLIMIT=460MiB") // as in a pod of 512 MiB
		}
	}})
	c.submit(fmt.Sprintf(`apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: scores}
spec:
  defaults: none
  data: {format: synthetic, synthetic: {train_rows: 100000, valid_rows: %d, categorical: 2, vocabulary: 1000}}
  model: {name: lr}
  train: {epochs: 1, batch_size: 4096, optimizer: {name: adam, learning_rate: 0.01}}
  cluster: {shards: 1, replicas: 1}
`, records))
	auc := c.result("scores").Metrics["valid"].AUC
	u := c.coordinator.usage()
	t.Logf("%d records, AUC %v; the coordinator: %v", records, auc, u)
	if onDisk := 4*int64(records) - 16<<20; auc <= 0.5 || u.written < onDisk || u.peak > 256e6 {
		t.Errorf("want at least %.0f MB written to the temporary file, and a peak below 256 MB", mb(onDisk))
	}
}
