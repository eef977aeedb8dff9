package fsm

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// closedForm is example with a table whose rows cross their missed steps in closed form.
func closedForm() Schema {
	s := example(2, 3)
	s.Dense = nil
	for i := range s.Tables[0].Columns {
		s.Tables[0].Columns[i].Optimizer = optim.Config{Name: optim.LAMB, Version: 2, EveryRow: true, LearningRate: .1, WeightDecay: .05 / float32(1+i),
			Coupled: true, TrustFloor: 1, TrustMax: .1, LookAhead: 2, AverageSteps: 20, AverageStops: 3}
	}
	return s
}

// A version reads the same whenever it is read, and reading, sharding and snapshots do not show in the model.
func TestClosedFormRowsDependOnlyOnTheSteps(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*table.Schema){
		"float32":    func(*table.Schema) {},
		"8 bits":     func(s *table.Schema) { s.State = table.Int8 },
		"row-wise":   func(s *table.Schema) { s.Columns[1].Optimizer.RowWise, s.State = true, table.BF16 },
		"eviction":   func(s *table.Schema) { s.MinCount, s.ExpireSteps = 3, 2 },
		"one column": func(s *table.Schema) { s.Columns[0].Optimizer = optim.Config{Name: optim.SGD, LearningRate: .01} },
		"one column without a closed form": func(s *table.Schema) {
			s.Columns[0].Optimizer = optim.Config{Name: optim.SGD, Version: 2, LearningRate: .01, WeightDecay: .1, EveryRow: true}
		},
	} {
		t.Run(name, func(t *testing.T) {
			schema := closedForm()
			change(&schema.Tables[0])
			if read, unread := trainReading(t, schema), trainInShards(t, schema, 3); read != unread {
				t.Errorf("the model hashes to %x in one shard that is read, and to %x in three that restart", read, unread)
			}
		})
	}
}

const closedFormSteps = 120

// trainReading reads every version at every step at which it can be read, and returns the hash of the model.
func trainReading(t *testing.T, schema Schema) [16]byte {
	state, req := configured(t, schema), everything(schema)
	defer state.Close()
	reads := [][]float32{lookup(t, state, 0, req)}
	for step := uint64(1); step <= closedFormSteps; step++ {
		for lane := range schema.Lanes {
			for _, c := range whole(schema, step, lane) {
				apply(t, state, c, Accepted)
			}
		}
		reads = append(reads, lookup(t, state, step, req))
		for v := step - min(step, uint64(schema.PreImages)); v < step; v++ {
			if !slices.EqualFunc(lookup(t, state, v, req), reads[v], func(a, b float32) bool { return a == b || a != a && b != b }) {
				t.Fatalf("version %d reads otherwise after step %d", v, step)
			}
		}
	}
	return state.Hash()
}

// trainInShards restores each shard from a snapshot now and then, and returns the hash of the model.
func trainInShards(t *testing.T, schema Schema, n int) [16]byte {
	var hashes [][16]byte
	for at := range n {
		state := configured(t, schema)
		for step := uint64(1); step <= closedFormSteps; step++ {
			for lane := range schema.Lanes {
				for _, c := range labour(schema, step, lane).commands(schema, step, lane, shard.Even(n), at, nil) {
					apply(t, state, c, Accepted)
				}
			}
			if step%17 == 0 {
				state = reopened(t, state)
			}
		}
		hashes = append(hashes, state.Hash())
		state.Close()
	}
	return SumHashes(hashes...)
}
