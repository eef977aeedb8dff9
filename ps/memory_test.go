package ps

import (
	"testing"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// A row takes what fathom job explain says: no more, and not much less.
func TestRowsTakeTheMemoryThatIsForetold(t *testing.T) {
	j, err := job.Parse("memory.yaml", []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: m}, spec: {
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

// Rows that are kept for readers take no memory that the model needs.
func TestRowsKeptForReadersMakeRoom(t *testing.T) {
	t.Parallel()
	n := run(t, Config{Node: "ps-0", DataDir: t.TempDir(), MemoryLimit: 1 << 30})
	everyRow := func(s *fsm.Schema) {
		s.Tables[0].Columns[0].Optimizer.EveryRow, s.Tables[0].Columns[0].Optimizer.WeightDecay = true, 0.1
	}
	n.obey(1, orderOf(0, true, everyRow, &proto.Member{Node: "ps-0", Address: n.server.Addr()}))
	const steps = 10
	for step := uint64(1); step <= steps; step++ {
		for lane := range uint16(testLanes) {
			push(t, []*node{n}, 0, step, lane)
		}
	}
	if _, err := n.client.Pull(t.Context(), &proto.Frame{Body: pullBody(0, steps)}); err != nil {
		t.Fatal(err)
	}
	kept := func() (bytes uint64) {
		for _, h := range n.server.all() {
			h.inspect(func(state *fsm.State) { bytes += state.KeptBytes() })
		}
		return bytes
	}
	held := n.report().MemoryBytes
	if kept() == 0 {
		t.Fatal("a row that has missed all steps is not kept")
	}
	n.session.mu.Lock()
	n.server.memory.limit = held
	n.session.mu.Unlock()
	if now := n.report().MemoryBytes; now != held || kept() != 0 {
		t.Errorf("the state takes %d bytes, before %d; %d are kept besides", now, held, kept())
	}
}
