package engine

import (
	"iter"
	"path/filepath"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/untrained"
)

// TestForetoldMemory compares what a model is said to need with what its tables then take, and opens it again:
// they are in memory once.
func TestForetoldMemory(t *testing.T) {
	for _, set := range []string{"spec.model.embedding_dim=4", "spec.model.embedding_dim=32", "spec.embedding.precision=f8"} {
		j, err := job.Parse("job.yaml", []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: m}, spec: {defaults: none, 
data: {format: csv, train: [train.csv], fields: [{name: id}]}, model: {name: fm, embedding_dim: 16}}}`), []string{set})
		if err != nil {
			t.Fatal(err)
		}
		v, err := request.NewValues(j.Spec.Data)
		if err != nil {
			t.Fatal(err)
		}
		const rows = 150_000
		var records iter.Seq[*dataset.Batch] = func(yield func(*dataset.Batch) bool) {
			var r request.Records
			for i := range int64(rows) {
				if err := v.Add(0, request.Int(i)); err != nil {
					t.Fatal(err)
				}
			}
			v.Take(&r, rows)
			yield(&r.Batch)
		}
		dir := filepath.Join(t.TempDir(), "artifact")
		if _, err := untrained.Write(t.Context(), dir, j, records); err != nil {
			t.Fatal(err)
		}
		m, err := Open(t.Context(), dir)
		if err != nil {
			t.Fatal(err)
		}
		takes := uint64(m.tables[0].bytes())
		if need := uint64(m.artifact.Manifest.Tables[0].ServedBytes()); takes > need || need > 2*takes {
			t.Errorf("%s: said to need %d bytes, takes %d", set, need, takes)
		}
		again, err := Open(t.Context(), dir)
		if err != nil {
			t.Fatal(err)
		}
		if again.tables[0].all[0].packed != m.tables[0].all[0].packed {
			t.Errorf("%s: two models with the same table have it twice", set)
		}
		for _, m := range []*Model{m, again} {
			if err := m.Close(); err != nil {
				t.Error(err)
			}
		}
		if held.has(m.artifact.Manifest.Tables[0].File.SHA256) {
			t.Errorf("%s: the table outlives its models", set)
		}
	}
}

// bytes is the memory that rows take.
func (r *rows) bytes() int { return bucketBytes*int(r.homes) + 4*len(r.others) }

// bytes is the memory of all tables.
func (t *tables) bytes() (n int) {
	for _, p := range t.all {
		for _, r := range []*rows{p.changed, p.gone, p.rows} {
			if r == nil {
				continue
			}
			n += r.bytes()
		}
	}
	return n
}
