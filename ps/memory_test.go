package ps

import (
	"testing"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// A row takes what fathom job explain says: no more, and not much less.
func TestRowsTakeTheMemoryThatIsForetold(t *testing.T) {
	j, err := job.Parse("memory.yaml", []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: m}, spec: {defaults: none, 
		data: {format: synthetic, synthetic: {train_rows: 1000, categorical: 2, vocabulary: 10}},
		model: {name: fm, embedding_dim: 16}, train: {batch_size: 100, optimizer: {name: adam}}}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	const rows, block = 1_500_000, 1000
	foretold, err := j.MemoryPerServer([]int64{rows})
	if err != nil {
		t.Fatal(err)
	}
	tables, err := j.Tables()
	if err != nil {
		t.Fatal(err)
	}
	s := table.Schema{Name: tables[0].Name}
	for _, c := range tables[0].Columns {
		s.Columns = append(s.Columns, table.Column{Name: c.Name, Width: c.Width, Init: c.Init, Optimizer: c.Optimizer})
	}
	tab, err := table.New(s, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer tab.Close()
	keys, g := make([]shard.Key, block), make([]float32, block*s.Width())
	for n := range rows / block {
		for i := range keys {
			keys[i] = shard.Key(uint64(n*block+i+1) * 0x9e3779b97f4a7c15)
		}
		tab.UpdateRows(nil, keys, nil, g, optim.At(1))
	}
	if row := int64(tab.Bytes() / rows); row > foretold.Row || row < foretold.Row*9/10 {
		t.Errorf("a row takes %d bytes, foretold are %d", row, foretold.Row)
	}
}
