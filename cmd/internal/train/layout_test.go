package train

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/fathom-train/fathom/deploy/jobfile"
	"github.com/fathom-train/fathom/proto/job"
)

func TestOneServerUnlessTheJobSaysMore(t *testing.T) {
	t.Parallel()
	const text = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: small}, spec: {model: {name: lr},
data: {format: synthetic, synthetic: {train_rows: 1000, numeric: 2}}}}`
	for _, c := range []struct {
		set          string
		ps, replicas int
	}{
		{"spec.cluster.workers=1", 1, 1},
		{"spec.cluster.ps=3", 3, 3},
		{"spec.cluster.ps=2", 2, 1},
		{"spec.cluster.replicas=3", 3, 3},
	} {
		j, given, err := job.ParseGiven("job.yaml", []byte(text), []string{c.set})
		if err != nil {
			t.Fatal(err)
		}
		jobfile.OneServer(j, given)
		if got := j.Spec.Cluster; got.PS != c.ps || got.Replicas != c.replicas {
			t.Errorf("%s: %d servers, %d replicas, want %d and %d", c.set, got.PS, got.Replicas, c.ps, c.replicas)
		}
	}
}

func TestOneWorkerUnlessTheJobAsksForMore(t *testing.T) {
	t.Parallel()
	const text = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: small}, spec: {model: {name: lr},
data: {format: synthetic, synthetic: {train_rows: 1000, numeric: 2}}}}`
	for _, c := range []struct {
		set     string
		workers int
	}{
		{"spec.cluster.ps=1", 1},
		{"spec.cluster.workers=3", 3},
	} {
		j, given, err := job.ParseGiven("job.yaml", []byte(text), []string{c.set})
		if err != nil {
			t.Fatal(err)
		}
		if OneWorker(j, given); j.Spec.Cluster.Workers != c.workers {
			t.Errorf("%s: %d workers, want %d", c.set, j.Spec.Cluster.Workers, c.workers)
		}
	}
}

func TestOneShardForLittleData(t *testing.T) {
	t.Parallel()
	const text = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: small}, spec: {model: {name: lr},
data: {format: csv, train: [train.csv], label: y, fields: [{name: x}]}}}`
	for _, c := range []struct {
		set    string
		bytes  int64
		shards int
	}{
		{"spec.cluster.ps=1", oneShardBytes, 1},
		{"spec.cluster.ps=1", oneShardBytes + 1, 4},
		{"spec.cluster.ps=3", 100, 1},
		{"spec.cluster.ps=4", 100, 4},
		{"spec.cluster.shards=2", 100, 2},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "train.csv"), nil, 0o644); err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(filepath.Join(dir, "train.csv"), c.bytes); err != nil { // a hole takes no room
			t.Fatal(err)
		}
		j, given, err := job.ParseGiven("job.yaml", []byte(text), []string{c.set, "spec.data.root=" + dir})
		if err != nil {
			t.Fatal(err)
		}
		jobfile.OneServer(j, given)
		if OneShard(t.Context(), j); j.Spec.Cluster.Shards != c.shards {
			t.Errorf("%s, %d bytes: %d shards, want %d", c.set, c.bytes, j.Spec.Cluster.Shards, c.shards)
		}
	}
}
