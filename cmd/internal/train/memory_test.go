package train

import (
	"runtime"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

// Fault R12: a small machine or container.
func TestLittleMemoryTakesFewerWorkers(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2)) // each thread has buffers
	for _, c := range []struct {
		memory  uint64
		insist  bool
		workers int
		said    string
	}{
		{0, false, 3, ""},
		{16 << 30, false, 3, "needs about 1.5 GiB of memory beside the rows of the model, and takes up to 4.7 GiB"},
		{1 << 30, false, 1, "1 of 3 workers are started"},
		{1 << 30, true, 3, "again and again"},
		{400 << 20, false, 1, "again and again"},
	} {
		j, err := job.Parse("job.yaml", []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: small}, spec: {model: {name: lr},
data: {format: synthetic, synthetic: {train_rows: 1000000, numeric: 13, categorical: 26}}, cluster: {workers: 3}}}`), nil)
		if err != nil {
			t.Fatal(err)
		}
		got := FitMemory(j, c.memory, c.insist)
		if j.Spec.Cluster.Workers != c.workers || !strings.Contains(got, c.said) || c.said == "" && got != "" {
			t.Errorf("%d MiB, insisted: %v: %d workers, %q", c.memory>>20, c.insist, j.Spec.Cluster.Workers, got)
		}
	}
}
