package quantize

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
	"github.com/fathom-train/fathom/worker/untrained"
)

// TestBitsGoToTheFieldThatCounts: the network is made almost deaf to one field, then to the other.
func TestBitsGoToTheFieldThatCounts(t *testing.T) {
	m, records := made(t, "spec.model.name=dnn", "spec.embedding.tables=per_field")
	first := m.Dense[0]
	for quiet := range 2 {
		m.Dense[0] = slices.Clone(first)
		for i := range first {
			if i/6%3 == quiet {
				m.Dense[0][i] /= 1000
			}
		}
		b, err := m.Bits(t.Context(), records, m.bytes([]int{quiet}, embedding.Int1)+m.bytes([]int{1 - quiet, 2}, embedding.Int8))
		if err != nil {
			t.Fatal(err)
		}
		if b.Fields[quiet].Bytes > 3*b.Fields[quiet].Rows || !strings.HasPrefix(b.Fields[1-quiet].Precision, embedding.Int8) {
			t.Errorf("field %d hardly counts: %+v", quiet, b.Fields)
		}
	}
}

// TestHeadsHoldWhatRoundingTakes: with a head of eight bits on top of one bit, the values that it has are read almost as they
// were, the others not. The model goes on to the next day with its head.
func TestHeadsHoldWhatRoundingTakes(t *testing.T) {
	for _, tail := range []string{embedding.Int1, embedding.None} {
		m, records := made(t, "spec.embedding.tables=per_field")
		values := records.Reads(0)
		form := Form{Field: "user", Precision: tail, Head: embedding.Int8}
		for _, v := range values[:10] {
			form.Frequent = append(form.Frequent, v.Key)
		}
		slices.Sort(form.Frequent)
		dir := filepath.Join(t.TempDir(), "small")
		if _, err := Round(t.Context(), m.Artifact, m.Job, []Form{form}, dir); err != nil {
			t.Fatal(err)
		}
		small := opened(t, dir)
		for column, c := range m.Plan.Columns {
			want, err := m.Vectors(t.Context(), 0, column, values)
			got, err2 := small.Vectors(t.Context(), 0, column, values)
			if err := errors.Join(err, err2); err != nil {
				t.Fatal(err)
			}
			for i := range values {
				var lost, all float32
				for d := i * c.Width; d < (i+1)*c.Width; d++ {
					lost, all = lost+(got[d]-want[d])*(got[d]-want[d]), all+want[d]*want[d]
				}
				if exact := i < 10 || c.Name != model.Embedding; exact != (lost <= all/10_000) {
					t.Errorf("tail %s, %s of value %d: %v of %v is lost", tail, c.Name, i, lost, all)
				}
			}
		}
		today := *m.Job
		today.Spec.From = &job.From{Model: dir, Schedule: job.ScheduleRestart}
		if next, err := today.GoOn(small.Job, 0, small.Artifact.Manifest.StateHash); err != nil || next.Spec.Embedding.HeadOf("user") == nil {
			t.Errorf("the next day: %v, %v", next, err)
		}
	}
}

const modelJob = `{"apiVersion":"fathom.dev/v1alpha1","kind":"TrainingJob","metadata":{"name":"rounded"},"spec": {"defaults": "none", 
"data":{"format":"csv","train":["train.csv"],"fields":[{"name":"user"},{"name":"item"},{"name":"constant"}]},
"model":{"name":"deepfm","embedding_dim":6,"hidden":[12,12,5]},
"train":{"seed":3,"optimizer":{"name":"adam","learning_rate":0.001},"embedding_init":{"kind":"normal","scale":0.5}}}}`

// made writes a model with random weights, and records with random labels.
func made(t *testing.T, sets ...string) (Model, *probe.Records) {
	t.Helper()
	j, err := job.Parse("job.json", []byte(modelJob), sets)
	if err != nil {
		t.Fatal(err)
	}
	r, b := rand.New(rand.NewPCG(1, 2)), &dataset.Batch{N: 3000, Fields: 3, Offsets: []int32{0}}
	for range b.N {
		for _, v := range []int{1 + r.IntN(40), 100 + r.IntN(60), 1000} {
			b.Keys, b.Weights = append(b.Keys, shard.Key(v)), append(b.Weights, 1)
			b.Offsets = append(b.Offsets, int32(len(b.Keys)))
		}
		b.Labels = append(b.Labels, float32(r.IntN(2)))
	}
	records := &probe.Records{Pieces: []*dataset.Batch{b}, N: int64(b.N), Total: int64(b.N)}
	dir := filepath.Join(t.TempDir(), "model")
	if _, err := untrained.Write(t.Context(), dir, j, slices.Values(records.Pieces)); err != nil {
		t.Fatal(err)
	}
	return opened(t, dir), records
}

func opened(t *testing.T, dir string) Model {
	t.Helper()
	a, j, err := trained.OpenSingle(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Close() })
	m, err := probe.Open(a, j)
	if err != nil {
		t.Fatal(err)
	}
	return Model{m}
}
