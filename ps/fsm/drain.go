package fsm

import (
	"context"
	"errors"
	"io"
	"iter"

	"github.com/fathom-train/fathom/ps/wire"
)

// Drain is TakeOver for a job with any tables, as in the final stage of a model whose rows were updated at every step. The rows
// go through Add, as those of the state's file would. The state is of no use afterwards.
func (builder *WarmStartBuilder) Drain(ctx context.Context, from *State) error {
	from.mu.Lock()
	defer from.mu.Unlock()
	old := from.model
	if old == nil {
		return errors.New("the state to take over has no schema")
	}
	c := &CheckpointReader{Header: CheckpointHeader{Version: old.version, Schema: old.schema}}
	for _, t := range old.tables {
		c.Header.RowFloats = append(c.Header.RowFloats, t.table.RowFloats())
	}
	next, stop := iter.Pull(old.drain)
	defer stop()
	c.held = func() (checkpointPart, error) {
		p, ok := next()
		if !ok {
			return p, io.EOF
		}
		return p, ctx.Err()
	}
	return builder.Add(c, old.factors)
}

// drain yields the rows and the tensors in the order of a checkpoint file.
func (m *model) drain(yield func(checkpointPart) bool) {
	for which := range 2 * len(m.tables) {
		t := m.rowsOf(which)
		if t == nil {
			continue
		}
		for block := range t.Drain() {
			if !yield(checkpointPart{kind: blockRows, which: which, body: block}) {
				return
			}
		}
	}
	for which, d := range m.dense {
		if !yield(checkpointPart{kind: blockDense, which: which, body: wire.Bytes(d.data)}) {
			return
		}
	}
}
