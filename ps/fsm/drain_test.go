package fsm

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/ps/table"
)

func TestADrainedStateIsThatOfItsCheckpoint(t *testing.T) {
	for sketch, state := range []string{"", embedding.Int8} {
		stage := func(since int64) Schema {
			s := example(2, 0)
			s.Tables = slices.Clone(s.Tables)
			s.Tables[0].MinCount = 3
			s.Tables[0].Sketch = sketch
			s.Tables[1].State = state
			s.Tables[1].Columns = []table.Column{{Name: "w", Width: 4, Init: random.Init{Kind: random.Normal, Scale: .1},
				Optimizer: optim.Config{Name: optim.Adam, Version: 2, LearningRate: .1, WeightDecay: .1, EveryRow: true, Since: since}}}
			return s
		}
		old := newTrained(t, stage(0), 1, 6)
		defer old.close()
		read := inherit(t, stage(6), 6, old.files(t), 1)
		defer read.close()

		h, err := NewWarmStartBuilder(stage(6), 6, allKeys)
		if err != nil {
			t.Fatal(err)
		}
		if err := h.Drain(t.Context(), old.states[0]); err != nil {
			t.Fatal(err)
		}
		drained := newCut(stage(6), 1)
		drained.states = []*State{h.Finish(1)}
		defer drained.close()
		read.train(t, 7, 9)
		drained.train(t, 7, 9)
		if drained.hash() != read.hash() {
			t.Errorf("state %q: the model from memory differs from that of the file", state)
		}
	}
}
