package job

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestMemoryPerServer(t *testing.T) {
	// A row of FM has 1+4 weights with two slots each; 4 shards of 3 replicas on
	// 3 servers make every server hold all of them.
	j := mustParse(t, "f", small, "spec.train.pipeline_depth=1")
	m, err := j.MemoryPerServer([]int64{1000})
	if err != nil {
		t.Fatal(err)
	}
	want := Memory{Row: 4*15 + 24, Rows: 1000 * 84, Dense: 24, Process: m.Process}
	if m.Process < 128<<20 || m.Process > 140<<20 {
		t.Errorf("a replica with small steps needs %d bytes for its process", m.Process)
	}
	want.Total = want.Rows + want.Dense + want.Process
	want.Wanted = want.Total
	if diff := cmp.Diff(want, m); diff != "" {
		t.Errorf("memory (-want +got):\n%s", diff)
	}
	// A server with all four shards copies a sixteenth of its rows, which together fit into four fifths.
	if m, err := j.MemoryPerServer([]int64{100_000_000}); err != nil || m.Wanted != (m.Rows+m.Rows/16+m.Dense)/4*5 {
		t.Errorf("a server with %d bytes of rows wants %d: %v", m.Rows, m.Wanted, err)
	}
	half, err := mustParse(t, "f", small, "spec.cluster.ps=6", "spec.cluster.shards=4").MemoryPerServer([]int64{1000})
	if err != nil || half.Rows != want.Rows/2 {
		t.Errorf("twice the servers: %d bytes of rows, %v", half.Rows, err)
	}
	if _, known, err := j.RowsMax(1); known || err != nil {
		t.Error("the rows of a file are known from the job")
	}
	if rows, _, err := mustParse(t, "f", small, "spec.embedding.tables=per_field").RowsMax(101); err != nil || !slices.Equal(rows, []int64{50, 51}) {
		t.Errorf("101 rows are %v in two tables, error %v", rows, err)
	}
	q := example(t, "quickstart.yaml")
	if rows, known, err := q.RowsMax(1); !known || err != nil || !slices.Equal(rows, append(slices.Repeat([]int64{512}, 13), slices.Repeat([]int64{20_001}, 26)...)) {
		t.Errorf("quickstart: at most %d rows, known %v", rows, known)
	}
}

func TestTablesAndDense(t *testing.T) {
	j := mustParse(t, "f", small, "spec.train.dense_optimizer.name=adam", "spec.model={name: deepfm, embedding_dim: 4, hidden: [8], batch_norm: true}")
	tables, err := j.Tables()
	if err != nil {
		t.Fatal(err)
	}
	tr := j.Spec.Train
	want := []Table{{ID: 0, Name: "rows", Precision: "f32", Fields: []int{0, 1}, Columns: []Column{
		{Name: "linear", Width: 1, Init: tr.EmbeddingInit, Optimizer: tr.Optimizer},
		{Name: "embedding", Width: 4, Init: tr.EmbeddingInit, Optimizer: tr.Optimizer},
	}}}
	if diff := cmp.Diff(want, tables); diff != "" {
		t.Errorf("tables (-want +got):\n%s", diff)
	}
	dense, err := j.Dense()
	if err != nil {
		t.Fatal(err)
	}
	running, sizes := 0, 0
	for i, d := range dense {
		if int(d.ID) != i {
			t.Errorf("%s has id %d, want %d", d.Name, d.ID, i)
		}
		switch {
		case d.Running:
			running++
			if d.Optimizer.Name != "ema" || d.Optimizer.Momentum != 0.1 {
				t.Errorf("%s: optimizer %+v", d.Name, d.Optimizer)
			}
		case d.Optimizer != *tr.DenseOptimizer:
			t.Errorf("%s: optimizer %+v", d.Name, d.Optimizer)
		default:
			sizes += d.Size
		}
	}
	// 2 fields of 4 -> 8, gamma and beta of 8, 8 -> 1.
	if n, err := j.DenseParameters(); running != 2 || sizes != 8*8+8+16+8+1 || n != int64(sizes) || err != nil {
		t.Errorf("%d running tensors, %d weights, %d parameters, %v", running, sizes, n, err)
	}
	j = mustParse(t, "f", small, "spec.train.dense_optimizer={name: lamb, weight_decay: 0.1, exclude_vectors: true}", "spec.model={name: deepfm, embedding_dim: 4, hidden: [8], batch_norm: true}")
	if dense, err = j.Dense(); err != nil {
		t.Fatal(err)
	}
	for _, d := range dense {
		if matrix := strings.HasSuffix(d.Name, "weight") && !strings.Contains(d.Name, ".bn."); !d.Running && (d.Optimizer.WeightDecay != 0) != matrix {
			t.Errorf("%s has a weight decay of %v", d.Name, d.Optimizer.WeightDecay)
		}
	}
	if _, err := (&Job{}).Tables(); err == nil {
		t.Error("a job without a model has tables")
	}
}
