package fsm

import (
	"bytes"
	"maps"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// comeAndGo is an example whose values wait for rows and leave.
func comeAndGo(t *rapid.T, lanes int) Schema {
	s := example(lanes, rapid.IntRange(0, 3).Draw(t, "images"))
	s.Tables = slices.Clone(s.Tables)
	s.Budget = rapid.SampledFrom([]int64{0, 0, 100, 160}).Draw(t, "bytes of a region") * shard.Regions
	for i := range s.Tables {
		of := &s.Tables[i]
		of.Uses, of.State = s.Budget > 0, rapid.SampledFrom([]string{"", table.BF16, table.Int8}).Draw(t, "state")
		of.MinCount = rapid.SampledFrom([]uint32{0, 2, 5}).Draw(t, "min count")
		of.ExpireSteps = rapid.SampledFrom([]uint64{0, 1, 4}).Draw(t, "expire steps")
		if of.MinCount > 0 && s.Budget == 0 { // such a budget has no room for a sketch
			of.Sketch = rapid.IntRange(0, 2).Draw(t, "sketch")
		}
		of.Common = []shard.Key{0, 3 * (math.MaxUint64 / 39)}
	}
	if rapid.Bool().Draw(t, "lazy") {
		s.Tables[1].Columns, s.Tables[1].State = slices.Clone(s.Tables[1].Columns), ""
		s.Tables[1].Columns[0].Optimizer = optim.Config{Name: optim.Adam, WeightDecay: .1, EveryRow: true}
	}
	return s
}

// counts sums the rows, the bytes of the waiting values and the rows that have left, by table.
func (c *cutModel) counts() (all [][3]uint64) {
	all = make([][3]uint64, len(c.schema.Tables))
	for _, s := range c.states {
		for i, t := range s.Stats().Tables {
			all[i][0] += t.Rows
			all[i][1] += t.WaitingBytes
			all[i][2] += t.Expired
		}
	}
	return all
}

// exactly lets weights be compared that are no numbers.
func exactly(read map[[2]uint64][]float32) map[[2]uint64]string {
	all := map[[2]uint64]string{}
	for k, v := range read {
		all[k] = string(wire.Bytes(v))
	}
	return all
}

// Which rows there are is the same in every cut into shards, and goes on through snapshots,
// checkpoints into other shards, and to the next day. Versions before the last one are read as they
// were, whatever has come or gone since.
func TestRowsComeAndGoAlikeEverywhere(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		schema := comeAndGo(t, 3)
		const middle, end = 8, 14
		one := newTrained(t, schema, 1, middle)
		defer one.close()
		others := []*cutModel{newTrained(t, schema, rapid.IntRange(2, 4).Draw(t, "shards"), middle)}
		others = append(others, load(t, schema, middle, others[0].files(t), rapid.IntRange(1, 4).Draw(t, "shards of the checkpoint")))
		if !others[0].states[0].model.lazy() { // else the next day begins with rows that have seen all steps
			next := schema
			next.PreImages = 0 // and with no version before the last
			others = append(others, inherit(t, next, middle, others[0].files(t), rapid.IntRange(1, 4).Draw(t, "shards of the next day")))
		}
		for i, s := range others[0].states { // and the first one from its snapshots
			var b bytes.Buffer
			v := s.View()
			if _, err := v.WriteTo(&b); err != nil {
				t.Fatal(err)
			}
			v.Release()
			s.Close()
			others[0].states[i] = New()
			if err := others[0].states[i].Restore(&b); err != nil {
				t.Fatal(err)
			}
		}
		was := []map[[2]uint64]string{}
		for step := uint64(middle); ; {
			for i, o := range others {
				if o.hash() != one.hash() {
					t.Fatalf("model %d has another hash at step %d: %v, want %v", i, step, o.counts(), one.counts())
				}
			}
			was = append(was, exactly(one.read(t, step)))
			if step == end {
				break
			}
			step++
			one.train(t, step, step)
			for _, o := range others {
				o.train(t, step, step)
			}
		}
		if !slices.Equal(others[0].counts(), one.counts()) {
			t.Errorf("counts are %v, want %v", others[0].counts(), one.counts())
		}
		for back := range schema.PreImages + 1 {
			if got := exactly(others[1].read(t, end-uint64(back))); !maps.Equal(got, was[len(was)-1-back]) {
				t.Errorf("%d versions back is read otherwise than it was", back)
			}
		}
		for _, o := range others {
			o.close()
		}
	})
}

// A value gets its row from the step that has it often enough on, whatever lanes it comes in, and
// gradients before that are not its own.
func TestRowIsMadeByTheStepThatCountsEnough(t *testing.T) {
	t.Parallel()
	s := example(2, 1)
	s.Tables = s.Tables[:1]
	s.Tables[0].MinCount = 5
	s.Dense = nil
	st := configured(t, s)
	defer st.Close()
	const k = shard.Key(7)
	push := func(step uint64, counts ...uint32) {
		for lane, n := range counts {
			b := wire.NewPush(wire.PushID{Factor: 1, Run: run, Phase: 1, Step: step, Lane: uint16(lane)})
			if n > 0 {
				b.Rows(0, 5, []shard.Key{k}, []uint32{n}, []float32{1, 1, 1, 1, 1})
			}
			for _, c := range b.Chunks() {
				if r := st.Apply(st.Applied()+1, bytes.Clone(c)); r.Status != Accepted {
					t.Fatal(r.Err)
				}
			}
		}
	}
	read := func(version uint64) []float32 {
		return lookup(t, st, version, &wire.PullRequest{Run: run, Tables: []wire.TableKeys{{Table: 0, Keys: []shard.Key{k}}}})
	}
	push(1, 2, 0)
	push(2, 1, 1)
	if w := read(2); w[0] == w[0] {
		t.Errorf("after 4 of 5 occurrences the row reads as %v, want none", w)
	}
	if kept := st.model.images[0].tables[0].keys; len(kept) > 0 {
		t.Errorf("the earlier version keeps a row for the waiting values %v", kept)
	}
	push(3, 0, 1)
	initial := make([]float32, 5)
	st.model.tables[0].table.Init(initial, k)
	if w := read(3); !slices.Equal(w, initial) {
		t.Errorf("the new row is %v, want its initial weights %v", w, initial)
	}
	if w := read(2); w[0] == w[0] {
		t.Errorf("the version before reads as %v, want no row", w)
	}
	push(4, 1, 0)
	if w := read(4); slices.Equal(w, initial) {
		t.Error("the row does not learn")
	}
}
