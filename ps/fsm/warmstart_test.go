package fsm

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// inherit makes the shards of a model that goes on from the files of another.
func inherit(t rapid.TB, schema Schema, version uint64, files [][]byte, shards int) *cutModel {
	t.Helper()
	c := newCut(schema, shards)
	read := func(f []byte) *CheckpointReader {
		r, err := NewCheckpointReader(bytes.NewReader(f))
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	factors, err := read(files[0]).Factors()
	if err != nil {
		t.Fatal(err)
	}
	for at, s := range c.m.Shards {
		h, err := NewWarmStartBuilder(c.part(at), version, s.Range)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			if err := h.Add(read(f), factors); err != nil {
				t.Fatal(err)
			}
		}
		c.states = append(c.states, h.Finish(1))
	}
	return c
}

// TestWarmStartOfTheSameTablesGoesOn: with the same tables and optimizers the model that goes on is the
// one that was never interrupted, slots included, however both are cut.
func TestWarmStartOfTheSameTablesGoesOn(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		schema := example(3, 0)
		one := newTrained(t, schema, rapid.IntRange(1, 4).Draw(t, "shards"), 4)
		defer one.close()
		next := inherit(t, schema, 4, one.files(t), rapid.IntRange(1, 4).Draw(t, "shards of the next"))
		defer next.close()
		if next.hash() != one.hash() {
			t.Error("the next model does not begin as the one before ended")
		}
		one.train(t, 5, 7)
		next.train(t, 5, 7)
		if next.hash() != one.hash() {
			t.Error("the next model does not continue as the one before")
		}
	})
}

// newTrained is a model after some steps.
func newTrained(t rapid.TB, schema Schema, shards int, steps uint64) *cutModel {
	t.Helper()
	c := newCut(schema, shards)
	for at := range c.m.Shards {
		c.states = append(c.states, configured(t, c.part(at)))
	}
	c.train(t, 1, steps)
	return c
}

// TestWarmStartTakesOverWhatBothHave: weights of the same name as far as they are wide, slots of the same
// optimizer, tensors of the same size; the rest is as in a new model.
func TestWarmStartTakesOverWhatBothHave(t *testing.T) {
	old := newTrained(t, example(2, 0), 2, 4)
	defer old.close()
	schema := example(2, 0)
	schema.Tables = slices.Clone(schema.Tables)
	schema.Tables[0].Columns = slices.Clone(schema.Tables[0].Columns)
	schema.Tables[0].Columns[1].Width = 6
	schema.Tables[1] = table.Schema{ID: 3, Name: "new", Columns: schema.Tables[1].Columns}
	schema.Dense = slices.Clone(schema.Dense)
	schema.Dense[0].Size = 50
	schema.Dense[2].Optimizer = optim.Config{Name: optim.Adam}
	next := inherit(t, schema, 4, old.files(t), 1)
	defer next.close()
	fresh := configured(t, schema)
	defer fresh.Close()

	was, is, begins := old.states[0].model, next.states[0].model, fresh.model
	rows := was.tables[0].table
	if rows.Rows() == 0 || is.tables[0].table.Rows() != rows.Rows()+old.states[1].model.tables[0].table.Rows() {
		t.Fatalf("%d rows continued", is.tables[0].table.Rows())
	}
	initial := make([]float32, 7)
	rows.Scan(0, rows.Rows(), func(k shard.Key, w []float32) {
		got, _ := is.tables[0].table.Row(k)
		begins.tables[0].table.Init(initial, k)
		if !slices.Equal(got[:5], w) || !slices.Equal(got[5:7], initial[5:]) {
			t.Errorf("key %#x: %v, was %v, new ones begin with %v", uint64(k), got[:7], w, initial)
		}
		if slices.ContainsFunc(got[7:], func(v float32) bool { return v != 0 }) {
			t.Errorf("key %#x has slots of another width: %v", uint64(k), got[7:])
		}
	})
	if n := is.tables[1].table.Rows(); n != 0 {
		t.Errorf("a table of another name has %d rows", n)
	}
	for i, d := range is.dense {
		before := func() []float32 {
			for _, s := range old.states {
				if at := s.model.tensorIndex(d.schema.ID); at >= 0 {
					return s.model.dense[at].data
				}
			}
			return nil
		}()
		want := before[:min(len(before), d.schema.Size)]
		if i == 0 {
			want = begins.dense[0].data
		}
		if !slices.Equal(d.data[:len(want)], want) || i == 2 && slices.ContainsFunc(d.data[d.schema.Size:], func(v float32) bool { return v != 0 }) {
			t.Errorf("tensor %s: %v, want %v", d.schema.Name, d.data, want)
		}
	}
}

// TestWarmStartOfRowsUpdatedAtEveryStep: they go on with what they are at the last step; rows that
// are new have missed no step of the model before.
func TestWarmStartOfRowsUpdatedAtEveryStep(t *testing.T) {
	schema := example(2, 0)
	schema.Tables = slices.Clone(schema.Tables)
	schema.Tables[1].Columns = []table.Column{{Name: "w", Width: 2, Init: random.Init{Kind: random.Normal, Scale: .1},
		Optimizer: optim.Config{Name: optim.Adam, LearningRate: .1, WeightDecay: .1, EveryRow: true}}}
	old := newTrained(t, schema, 1, 6)
	defer old.close()
	next := schema
	next.Tables = slices.Clone(schema.Tables)
	next.Tables[1].Columns = slices.Clone(schema.Tables[1].Columns)
	next.Tables[1].Columns[0].Optimizer.Since = 6
	warm := inherit(t, next, 6, old.files(t), 2)
	defer warm.close()
	was := old.read(t, 6)
	initial := make([]float32, 2)
	for at, w := range warm.read(t, 6) {
		want := was[at]
		k := shard.Key(at[1])
		if _, had := old.states[0].model.tables[1].table.Row(k); at[0] == 3 && !had {
			old.states[0].model.tables[1].table.Init(initial, k)
			want = initial
		}
		if !slices.Equal(w, want) {
			t.Errorf("%v: %v, want %v", at, w, want)
		}
	}
	warm.train(t, 7, 8)
}

// A first-order weight has two slots in both versions, which mean something else.
func TestWarmStartTurnsCountedRowsIntoMoments(t *testing.T) {
	withVersion := func(version int64) Schema {
		s := example(2, 0)
		s.Tables = s.Tables[:1]
		for i := range s.Tables[0].Columns {
			s.Tables[0].Columns[i].Optimizer = optim.Config{Name: optim.LAMB, Version: version, LearningRate: 0.01, Beta2: 0.999}
		}
		s.Tables = append(s.Tables, example(2, 0).Tables[1])
		return s
	}
	old := newTrained(t, withVersion(optim.CountingVersion), 1, 4)
	defer old.close()
	next := inherit(t, withVersion(optim.DefaultVersion), 4, old.files(t), 1)
	defer next.close()
	was, is := old.states[0].model.tables[0].table, next.states[0].model.tables[0].table
	if was.Rows() == 0 || is.Schema().Continues(was.Schema()) {
		t.Fatalf("%d rows, which are taken over as they are", was.Rows())
	}
	was.Scan(0, was.Rows(), func(k shard.Key, _ []float32) {
		before, _ := was.Row(k)
		after, _ := is.Row(k)
		for column := range 2 {
			from, to := was.Part(column, before), is.Part(column, after)
			n := len(to.Weights)
			// Four steps have filled a thousandth of the moving average each.
			want := slices.Concat(make([]float32, n), slices.Repeat([]float32{(1 - float32(0.999)) * from.Slots[1]}, n))
			if !slices.Equal(to.Weights, from.Weights) || !slices.Equal(to.Slots, want) || from.Slots[1] == 0 {
				t.Fatalf("key %#x: %+v has become %+v, want the slots %v", uint64(k), from, to, want)
			}
		}
	})
}
