package bench

import (
	"context"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

const (
	// fsmLoadRows is how many rows one step creates before the measurement.
	fsmLoadRows = 1 << 16
	// fsmWidth is that of a row of FM and DeepFM: the linear weight and the
	// embedding.
	fsmWidth = 1 + benchWidth
)

// stateBench is a state machine under measurement.
type stateBench struct {
	state   *fsm.State
	lanes   int
	version uint64
	index   uint64
	grads   []float32
	builder *wire.PushBuilder
}

func newStateBench(lanes int) (*stateBench, error) {
	o := optim.Config{Name: "lamb"}.WithDefaults()
	init := random.Init{Kind: "normal", Scale: 0.01}
	state, err := newState(fsm.Schema{Job: "bench", Run: 1, Seed: 1, Lanes: lanes, PreImages: 1,
		Tables: []table.Schema{{Name: "rows", Columns: []table.Column{
			{Name: "linear", Width: 1, Init: init, Optimizer: o},
			{Name: "embedding", Width: benchWidth, Init: init, Optimizer: o}}}}})
	if err != nil {
		return nil, err
	}
	return &stateBench{state: state, lanes: lanes, index: 1, grads: smallGradient(fsmLoadRows*fsmWidth, 3), builder: wire.NewPush(wire.PushID{Factor: 1})}, nil
}

// newState returns a state machine that has applied a schema as its first command.
func newState(schema fsm.Schema) (*fsm.State, error) {
	body, err := fsm.MarshalSchema(schema)
	if err != nil {
		return nil, err
	}
	state := fsm.New()
	return state, state.Apply(1, wire.AppendConfigure(nil, body)).Err
}

// commands encodes the pushes of one step; lane i pushes keys[i].
func (s *stateBench) commands(step uint64, keys [][]shard.Key) [][]byte {
	var all [][]byte
	for lane, k := range keys {
		s.builder.Reset(wire.PushID{Factor: 1, Run: 1, Phase: 1, Step: step, Lane: uint16(lane)})
		counts := slices.Repeat([]uint32{1}, len(k))
		s.builder.Rows(0, fsmWidth, k, counts, s.grads[:len(k)*fsmWidth])
		for _, c := range s.builder.Chunks() {
			all = append(all, slices.Clone(c))
		}
	}
	return all
}

// apply commits the commands of whole steps.
func (s *stateBench) apply(commands [][]byte) error {
	for _, c := range commands {
		s.index++
		if r := s.state.Apply(s.index, c); r.Status != fsm.Accepted {
			return fmt.Errorf("the state machine answers %v: %w", r.Status, r.Err)
		}
	}
	return nil
}

// load creates the rows.
func (s *stateBench) load(ctx context.Context, rows int) error {
	for lo := 0; lo < rows; lo += fsmLoadRows {
		if err := ctx.Err(); err != nil {
			return err
		}
		keys := make([][]shard.Key, s.lanes)
		for i := lo; i < min(rows, lo+fsmLoadRows); i++ {
			keys[0] = append(keys[0], benchKey(uint64(i)))
		}
		slices.Sort(keys[0])
		s.version++
		if err := s.apply(s.commands(s.version, keys)); err != nil {
			return err
		}
	}
	return nil
}

// benchFSM measures the state machine of one shard: whole steps applied from
// encoded commands, checksums included, and look-ups of the newest version.
func benchFSM(ctx context.Context, b *bencher) error {
	for _, lanes := range []int{1, 4} {
		s, err := newStateBench(lanes)
		if err != nil {
			return err
		}
		err = b.measureState(ctx, s)
		s.state.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

func (b *bencher) measureState(ctx context.Context, s *stateBench) error {
	if err := s.load(ctx, b.Rows); err != nil {
		return err
	}
	batches := keyBatches(lookupBatches, min(lookupKeys, b.Rows), b.Rows)
	size := fmt.Sprintf("width=%d rows=%d", fsmWidth, b.Rows)
	steps, unique, pushed := laneKeys(batches, s.lanes)
	var commands [][][]byte // of each round
	c := benchCase{name: fmt.Sprintf("apply step LAMB lanes=%d %s", s.lanes, size), threads: 1, unit: "rows/s", work: unique,
		extra: map[string]float64{"rows_per_step": unique, "pushed_rows_per_step": pushed},
		prepare: func(rounds int) error {
			commands = commands[:0]
			for range rounds {
				s.version++
				commands = append(commands, s.commands(s.version, steps[s.version%lookupBatches]))
			}
			return nil
		}}
	err := b.measure(ctx, c, func(_, round int) error { return s.apply(commands[round]) })
	if err != nil || s.lanes > 1 {
		return err
	}
	return b.lookups(ctx, "lookup "+size, fsmWidth, batches, func(batch int, into []float32) error {
		q := wire.PullRequest{Run: 1, Version: s.version, Tables: []wire.TableKeys{{Keys: batches[batch]}}}
		return s.state.Lookup(s.version, &q, into)
	})
}

// laneKeys makes as many steps as there are batches. Half of a lane's keys are
// those of all lanes of its step, as frequent values are. It returns the means
// over the steps of the different rows and of the rows pushed.
func laneKeys(batches [][]shard.Key, lanes int) (steps [][][]shard.Key, unique, pushed float64) {
	half := func(keys []shard.Key, first int) (h []shard.Key) {
		for i := first; i < len(keys); i += 2 {
			h = append(h, keys[i])
		}
		return h
	}
	steps = make([][][]shard.Key, len(batches))
	share := 1 / float64(len(batches))
	for i := range steps {
		var all []shard.Key
		for lane := range lanes {
			keys := append(half(batches[i], 0), half(batches[(i+lane+1)%len(batches)], 1)...)
			slices.Sort(keys)
			keys = slices.Compact(keys)
			steps[i], all = append(steps[i], keys), append(all, keys...)
		}
		slices.Sort(all)
		pushed += share * float64(len(all))
		unique += share * float64(len(slices.Compact(all)))
	}
	return steps, unique, pushed
}
