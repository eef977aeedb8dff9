package fsm

import (
	"bytes"
	"runtime"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/ps/wire"
)

// weightsAfter applies the commands of four steps, and returns all weights.
func weightsAfter(t *testing.T, schema Schema, commands func(s *State, step uint64) [][]byte) []float32 {
	const steps = 4
	s := configured(t, schema)
	index := uint64(1)
	for step := uint64(1); step <= steps; step++ {
		for _, cmd := range commands(s, step) {
			index++
			if r := s.Apply(index, cmd); r.Err != nil {
				t.Fatal(r.Err)
			}
		}
	}
	return lookup(t, s, steps, everything(schema))
}

func TestRoundedRowsDoNotDependOnWhatWasLogged(t *testing.T) {
	t.Parallel()
	schema := big(example(4, 0))
	schema.Tables[1].Columns = []table.Column{{Name: "counts", Width: 3, Optimizer: optim.Config{Name: optim.Sum}}}
	halves := func(s *State, step uint64) [][]byte {
		return slices.Concat(s.Shorten(summed(schema, step, 0, 2)), s.Shorten(summed(schema, step, 2, 2)))
	}
	exact := weightsAfter(t, schema, halves)
	schema.RoundRows = true
	want := weightsAfter(t, schema, halves)
	got := weightsAfter(t, schema, func(s *State, step uint64) [][]byte {
		long := summed(schema, step, 0, 4)
		short := s.Shorten(long)
		if len(short[0]) >= len(long[0]) {
			t.Errorf("a chunk of %d bytes is logged in %d", len(long[0]), len(short[0]))
		}
		// A new leader that lags behind may log a chunk again, as it came.
		return slices.Insert(short, 1, long[0])
	})
	if !slices.Equal(got, want) {
		t.Error("rounded sums in the log give other weights than halves do")
	}
	rows := len(everything(schema).Tables[0].Keys) * schema.Tables[0].Width()
	if slices.Equal(got[:rows], exact[:rows]) || !slices.Equal(got[rows:], exact[rows:]) {
		t.Error("rounding must change the rows, and neither the counts nor the dense tensors")
	}
}

// It is not parallel, because the number of threads belongs to the process.
func TestTablesSideBySideKeepTheirBits(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	schema := example(2, 1)
	schema.Tables[0].Columns[1].Width = 4000
	schema.Tables[1].Columns[0].Width = 4000
	schema.Tables[1].Columns[0].Optimizer.Version = 2 // whose rows are divided too
	var state *State
	lanes := func(s *State, step uint64) [][]byte {
		state = s
		return slices.Concat(whole(schema, step, 0), whole(schema, step, 1))
	}
	want := weightsAfter(t, schema, lanes)
	runtime.GOMAXPROCS(4)
	if !slices.Equal(weightsAfter(t, schema, lanes), want) {
		t.Error("threads change the weights")
	}
	if !slices.ContainsFunc(state.model.merges, func(g *merge) bool { return cap(g.sums) >= 2*threadFloats }) {
		t.Error("no table was large enough to be divided")
	}
	if n := len(state.model.merges); n != 4 {
		t.Errorf("%d of 4 threads have updated the tables and tensors", n)
	}
}

// A killed run's log may hold a lane with its gradients of zero, or with the flag of a sparse push. The worker that goes on sends
// that lane again, in other bytes.
func TestALaneOfAStoredLogIsRecognizedInItsShorterForm(t *testing.T) {
	t.Parallel()
	const envelope, flagByte = 16, 31
	id := wire.PushID{Factor: 1, Run: run, Phase: 1, Step: 1}
	filled := one(id, rows(0, slices.Repeat([]float32{1.5}, 10), 8, 9))
	short := one(id, rows(0, make([]float32, 10), 8, 9))
	withZeros := bytes.ReplaceAll(filled[envelope:], []byte{0, 0, 0xc0, 0x3f}, make([]byte, 4))
	flagged := slices.Clone(short[envelope:])
	flagged[flagByte] |= 0x80
	for name, body := range map[string][]byte{"with zeros": withZeros, "flagged": flagged} {
		s := configured(t, example(2, 1))
		defer s.Close()
		got := []Status{s.Apply(2, sound(uint8(wire.KindPush), body)).Status, s.Apply(3, short).Status, s.Apply(4, filled).Status}
		if want := []Status{Accepted, Duplicate, Mismatch}; !slices.Equal(got, want) {
			t.Errorf("%s: the statuses are %v, want %v", name, got, want)
		}
	}
}
