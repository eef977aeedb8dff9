package fsm

import (
	"bytes"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/shard"
)

// freezing is example with a column in its first table that may be frozen.
func freezing() Schema {
	s := example(2, 0)
	s.Tables = slices.Clone(s.Tables)
	s.Tables[0].Columns = slices.Clone(s.Tables[0].Columns)
	s.Tables[0].Columns[1].Frozen = true
	return s
}

// begin makes the shards of a model whose rows begin with vectors, and perhaps with another model.
func begin(t *testing.T, schema Schema, version uint64, files [][]byte, shards int, frozen bool, keys []shard.Key, vectors []float32) *cutModel {
	t.Helper()
	c := newCut(schema, shards)
	for at, s := range c.m.Shards {
		h, err := NewWarmStartBuilder(c.part(at), version, s.Range)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			r, err := NewCheckpointReader(bytes.NewReader(f))
			if err != nil {
				t.Fatal(err)
			}
			if err := h.Add(r, nil); err != nil {
				t.Fatal(err)
			}
		}
		if err := h.AddVectors("rows", "embedding", frozen, keys, vectors); err != nil {
			t.Fatal(err)
		}
		c.states = append(c.states, h.Finish(1))
	}
	return c
}

// TestVectorsThatRowsBeginWith: frozen ones keep their bits while all else is trained, on any number
// of shards and in the model that goes on; others are trained from there.
func TestVectorsThatRowsBeginWith(t *testing.T) {
	schema := freezing()
	plain := newTrained(t, schema, 1, 6)
	defer plain.close()
	all := slices.DeleteFunc(everything(schema).Tables[0].Keys, func(k shard.Key) bool {
		_, trained := plain.states[0].model.tables[0].table.Row(k)
		return !trained
	})
	keys := all[:len(all)/2]
	var vectors []float32
	for i := range 4 * len(keys) {
		vectors = append(vectors, float32(i)/8)
	}
	one := begin(t, schema, 0, nil, 1, true, keys, vectors)
	defer one.close()
	three := begin(t, schema, 0, nil, 3, true, keys, vectors)
	defer three.close()
	one.train(t, 1, 6)
	three.train(t, 1, 6)
	if one.hash() != three.hash() {
		t.Error("the model depends on the number of shards")
	}
	of := one.states[0].model.tables[0].table
	initial := make([]float32, 5)
	for i, k := range all {
		row, _ := of.Row(k)
		of.Init(initial, k)
		if i < len(keys) && !slices.Equal(row[1:5], vectors[4*i:4*i+4]) || i >= len(keys) && slices.Equal(row[1:5], initial[1:]) {
			t.Errorf("key %d of %d with a vector: embedding %v", i, len(keys), row[1:5])
		}
		if row[0] == initial[0] {
			t.Errorf("key %d: the linear weight is not trained", i)
		}
	}

	next := begin(t, schema, 6, three.files(t), 2, true, keys, vectors)
	defer next.close()
	if next.hash() != one.hash() {
		t.Error("the model that continues does not begin as the one before ended")
	}
	one.train(t, 7, 9)
	next.train(t, 7, 9)
	if next.hash() != one.hash() {
		t.Error("the model that continues has forgotten what is frozen")
	}
	thawed := begin(t, schema, 6, three.files(t), 1, false, keys, vectors) // beside another field that stays frozen
	defer thawed.close()
	thawed.train(t, 7, 9)
	if thawed.hash() == one.hash() {
		t.Error("vectors that are no longer frozen are not trained")
	}
}

// TestVectorsForAModelThatGoesOn: frozen ones are those of the file, others only fill what is new.
func TestVectorsForAModelThatGoesOn(t *testing.T) {
	schema := freezing()
	old := newTrained(t, schema, 2, 4)
	defer old.close()
	known := everything(schema).Tables[0].Keys[0]
	keys, vectors := []shard.Key{known, 12345}, []float32{1, 2, 3, 4, 5, 6, 7, 8}
	for _, frozen := range []bool{false, true} {
		next := begin(t, schema, 4, old.files(t), 1, frozen, keys, vectors)
		defer next.close()
		of := next.states[0].model.tables[0].table
		was, _ := old.states[old.m.Locate(known)].model.tables[0].table.Row(known)
		want := was[1:5]
		if frozen {
			want = vectors[:4]
		}
		if row, _ := of.Row(known); !slices.Equal(row[1:5], want) || row[0] != was[0] {
			t.Errorf("frozen %t: a row of the model before begins with %v, want %v", frozen, row[:5], want)
		}
		if row, _ := of.Row(12345); !slices.Equal(row[1:5], vectors[4:]) {
			t.Errorf("frozen %t: a new row begins with %v", frozen, row[1:5])
		}
	}
}
