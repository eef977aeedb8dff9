package engine_test

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
	"github.com/fathom-train/fathom/worker/untrained"
)

// untrainedJob is of a model with so many fields, f0, f1, ...
func untrainedJob(tb testing.TB, fields int, of string) *job.Job {
	tb.Helper()
	var list []string
	for f := range fields {
		list = append(list, fmt.Sprintf("{name: f%d}", f))
	}
	j, err := job.Parse("job.yaml", []byte(`
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: m}
spec:
  defaults: none
  data: {format: csv, train: [train.csv], fields: [`+strings.Join(list, ", ")+`]}
  model: `+of), nil)
	if err != nil {
		tb.Fatal(err)
	}
	return j
}

// numbers are records with every number below n in every field.
func numbers(tb testing.TB, j *job.Job, n int) iter.Seq[*dataset.Batch] {
	v, err := request.NewValues(j.Spec.Data)
	if err != nil {
		tb.Fatal(err)
	}
	return func(yield func(*dataset.Batch) bool) {
		var r request.Records
		for from := 0; from < n; from += 4096 {
			v.Reset()
			most := min(n, from+4096)
			for c := range v.Columns() {
				for i := from; i < most; i++ {
					if err := v.Add(c, request.Int(int64(i))); err != nil {
						tb.Fatal(err)
					}
				}
			}
			v.Take(&r, most-from)
			if !yield(&r.Batch) {
				return
			}
		}
	}
}

func open(tb testing.TB, j *job.Job, n int) *engine.Model {
	tb.Helper()
	dir := filepath.Join(tb.TempDir(), "artifact")
	if _, err := untrained.Write(tb.Context(), dir, j, numbers(tb, j, n)); err != nil {
		tb.Fatal(err)
	}
	m, err := engine.Open(tb.Context(), dir)
	if err != nil {
		tb.Fatal(err)
	}
	return m
}

// BenchmarkScore scores requests of 100 candidates with DeepFM, 0 or 20 of 39 fields being the
// context's, and of a single record, with tables in several formats.
func BenchmarkScore(b *testing.B) {
	for _, c := range []struct {
		candidates, context int
		precision           string
	}{{100, 0, "f32"}, {100, 0, "f16"}, {100, 0, "f8"}, {100, 20, "f32"}, {1, 0, "f32"}} {
		b.Run(fmt.Sprintf("%d,%d,%s", c.candidates, c.context, c.precision), func(b *testing.B) {
			benchmarkScore(b, c.candidates, c.context, c.precision)
		})
	}
}

func benchmarkScore(b *testing.B, candidates, context int, precision string) {
	const fields, values = 39, 25_600
	j := untrainedJob(b, fields, "{name: deepfm, embedding_dim: 16, hidden: [400, 400, 400], batch_norm: false}\n  embedding: {precision: "+precision+"}")
	var current engine.Current
	if err := current.Set(open(b, j, values)); err != nil {
		b.Fatal(err)
	}
	defer current.Set(nil)
	rng := rand.New(rand.NewPCG(1, 1))
	b.ReportAllocs()
	before := control.CPUSeconds()
	for b.Loop() {
		r := current.Request()
		r.N = candidates
		for column := range fields {
			n := candidates
			if column < context {
				n = 1
			}
			for range n {
				if err := r.Add(column, request.Int(rng.Int64N(values))); err != nil {
					b.Fatal(err)
				}
			}
		}
		if _, err := r.Score(b.Context()); err != nil {
			b.Fatal(err)
		}
		r.Close()
	}
	b.ReportMetric(1e6*(control.CPUSeconds()-before)/float64(b.N), "cpu-µs/op")
}
