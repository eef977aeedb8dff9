package replica

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

var errLost = errors.New("lost")

// memoryLog is the log of a shard, which takes a moment for every push.
type memoryLog struct {
	state *fsm.State
	busy  sync.Mutex
	// pushes are the numbers of lanes of those that got into the log.
	pushes []int
	// fail says whether the next push is lost.
	fail func() bool
}

func newMemoryLog(t *testing.T, schema fsm.Schema) *memoryLog {
	t.Helper()
	encoded, err := fsm.MarshalSchema(schema)
	if err != nil {
		t.Fatal(err)
	}
	l := &memoryLog{state: fsm.New(), fail: func() bool { return false }}
	t.Cleanup(l.state.Close)
	if r := l.state.Apply(1, wire.AppendConfigure(nil, encoded)); r.Err != nil {
		t.Fatal(r.Err)
	}
	return l
}

func (l *memoryLog) Inspect(f func(*fsm.State)) bool {
	f(l.state)
	return true
}

func (l *memoryLog) Propose(_ context.Context, chunks [][]byte) (results []fsm.Result, err error) {
	time.Sleep(2 * time.Millisecond)
	l.busy.Lock()
	defer l.busy.Unlock()
	if l.fail() {
		return nil, errLost
	}
	var p wire.Push
	if err := wire.ParsePush(chunks[0], &p); err != nil {
		return nil, err
	}
	l.pushes = append(l.pushes, 1+int(p.ID.More))
	for _, c := range chunks {
		results = append(results, l.state.Apply(2, bytes.Clone(c)))
	}
	return results, nil
}

func combinerSchema(lanes int) fsm.Schema {
	return fsm.Schema{Job: "job", Run: 7, Lanes: lanes,
		Tables: []table.Schema{{Name: "t", Columns: []table.Column{{Name: "c", Width: 2, Optimizer: optim.Config{Name: optim.SGD, LearningRate: 0.1}}}}},
		Dense:  []fsm.DenseTensor{{Name: "d", Size: 3, Optimizer: optim.Config{Name: optim.SGD, LearningRate: 0.1}}},
	}
}

// gradient is that of some lanes of a step, added by their tree.
func gradient(step uint64, b branch) []float32 {
	if b.lanes > 1 {
		half := branch{b.first, b.lanes / 2}
		sum := gradient(step, half)
		kernel.Add(sum, gradient(step, half.beside()))
		return sum
	}
	random := rand.New(rand.NewPCG(step, uint64(b.first)))
	return []float32{random.Float32(), random.Float32() * 1000, random.Float32() / 1000, random.Float32(), random.Float32()}
}

func pushOf(step uint64, b branch) (wire.PushID, [][]byte) {
	id := wire.PushID{Run: 7, Step: step, Lane: uint16(b.first), More: uint16(b.lanes - 1), Factor: 1}
	g, p := gradient(step, b), wire.NewPush(id)
	p.Rows(0, 2, []shard.Key{5}, []uint32{uint32(b.lanes)}, g[:2])
	p.Dense(0, g[2:])
	return id, p.Chunks()
}

// Workers with any lanes push at any time, some twice, some never until others have taken
// over, and the log loses pushes: every push is acknowledged in the end, soon, and the
// model is that of single lanes. What the log does not keep is overwritten at once.
func TestCombinedPushesDoNotShow(t *testing.T) {
	t.Parallel()
	const steps = 4
	seeds := uint64(300)
	if testing.Short() {
		seeds = 60
	}
	for seed := range seeds {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 1))
			lanes := 1 + random.IntN(9)
			plain, log := newMemoryLog(t, combinerSchema(lanes)), newMemoryLog(t, combinerSchema(lanes))
			if seed%3 == 0 {
				losses := rand.New(rand.NewPCG(seed, 2))
				log.fail = func() bool { return losses.IntN(4) == 0 }
			}
			var c combiner
			for step := uint64(1); step <= steps; step++ {
				for lane := range lanes {
					_, chunks := pushOf(step, branch{lane, 1})
					if _, err := plain.Propose(t.Context(), chunks); err != nil {
						t.Fatal(err)
					}
				}
				began := time.Now()
				var pushes sync.WaitGroup
				give := func(b branch, after time.Duration) {
					pushes.Go(func() {
						time.Sleep(after)
						for {
							id, chunks := pushOf(step, b)
							results, err := c.join(t.Context(), log, id, [][][]byte{chunks})
							for _, chunk := range chunks {
								copy(chunk, bytes.Repeat([]byte{0xff}, len(chunk)))
							}
							if err == nil && !refused(results) {
								return
							}
							if !errors.Is(err, errLost) {
								t.Errorf("seed %d: step %d, %+v: %v, %v", seed, step, b, results, err)
								return
							}
						}
					})
				}
				for first := 0; first < lanes; {
					b := branch{first, 1}
					for random.IntN(3) > 0 && b.parent().first == first && first+2*b.lanes <= lanes {
						b = b.parent()
					}
					give(b, time.Duration(random.IntN(1500))*time.Millisecond)
					if random.IntN(8) == 0 { // another worker has one of its lanes, too
						give(branch{first + random.IntN(b.lanes), 1}, time.Duration(random.IntN(1500))*time.Millisecond)
					}
					first += b.lanes
				}
				pushes.Wait()
				if took := time.Since(began); took > 1500*time.Millisecond+4*combineWait {
					t.Errorf("seed %d: step %d took %v", seed, step, took)
				}
				if v, _ := log.state.Version(); v != step || log.state.Hash() != plain.state.Hash() {
					t.Fatalf("seed %d: at version %d of %d the model is not that of single lanes", seed, v, step)
				}
			}
		})
	}
}

// Pushes that come at about the same time are one in the log.
func TestPushesOfAStepAreOne(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		lanes int
		want  []int
	}{{1, []int{1}}, {2, []int{2}}, {8, []int{8}}, {6, []int{2, 4}}, {7, []int{1, 2, 4}}} {
		synctest.Test(t, func(t *testing.T) {
			log := newMemoryLog(t, combinerSchema(c.lanes))
			var together combiner
			var pushes sync.WaitGroup
			for lane := range c.lanes {
				pushes.Go(func() {
					time.Sleep(time.Duration(lane*37%50) * time.Millisecond)
					id, chunks := pushOf(1, branch{lane, 1})
					if results, err := together.join(t.Context(), log, id, [][][]byte{chunks}); err != nil || refused(results) {
						t.Error(results, err)
					}
				})
			}
			pushes.Wait()
			if slices.Sort(log.pushes); !slices.Equal(log.pushes, c.want) {
				t.Errorf("%d lanes: pushes of %v lanes in the log, want %v", c.lanes, log.pushes, c.want)
			}
		})
	}
}

// A push that the state machine refuses does not take the one beside it along.
func TestRefusedPushFailsAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log := newMemoryLog(t, combinerSchema(2))
		var c combiner
		good, chunks := pushOf(1, branch{0, 1})
		bad := good
		bad.Lane = 1
		p := wire.NewPush(bad)
		p.Rows(0, 2, []shard.Key{5}, []uint32{1}, []float32{1, 3e38})
		p.Dense(0, []float32{1, 2, 3})
		var pushes sync.WaitGroup
		pushes.Go(func() {
			if results, err := c.join(t.Context(), log, good, [][][]byte{chunks}); err != nil || refused(results) {
				t.Errorf("the good push: %v, %v", results, err)
			}
		})
		pushes.Go(func() {
			if results, err := c.join(t.Context(), log, bad, [][][]byte{p.Chunks()}); err != nil || !refused(results) {
				t.Errorf("the bad push: %v, %v", results, err)
			}
		})
		pushes.Wait()
	})
}

// Who waits when the replica stops leading learns it at once.
func TestReleasedPushesGoAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log := newMemoryLog(t, combinerSchema(2))
		var c combiner
		began := time.Now()
		go func() {
			time.Sleep(10 * time.Millisecond)
			c.release()
		}()
		id, chunks := pushOf(1, branch{0, 1})
		if _, err := c.join(t.Context(), log, id, [][][]byte{chunks}); err != nil {
			t.Error(err)
		}
		if took := time.Since(began); took > 20*time.Millisecond {
			t.Errorf("it took %v", took)
		}
	})
}

// Nobody waits for the rest of a branch of which a part has gone alone.
func TestPushDoesNotWaitForWhatComesInParts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log := newMemoryLog(t, combinerSchema(4))
		var c combiner
		var pushes sync.WaitGroup
		for b, after := range map[branch]time.Duration{{0, 1}: 0, {2, 2}: combineWait + 100*time.Millisecond, {1, 1}: combineWait + 200*time.Millisecond} {
			pushes.Go(func() {
				time.Sleep(after)
				began := time.Now()
				id, chunks := pushOf(1, b)
				if _, err := c.join(t.Context(), log, id, [][][]byte{chunks}); err != nil {
					t.Error(err)
				}
				if took := time.Since(began); b.first > 0 && took > 10*time.Millisecond {
					t.Errorf("%+v took %v", b, took)
				}
			})
		}
		pushes.Wait()
	})
}

// A push that is cut into several requests cannot be added to others: whoever waits for
// it, or comes behind it, goes on at once, and the sum of the step is the same.
func TestPushInSeveralRequestsGoesAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log := newMemoryLog(t, combinerSchema(4))
		var c combiner
		var pushes sync.WaitGroup
		for b, after := range map[branch]time.Duration{{1, 1}: 0, {2, 2}: 200 * time.Millisecond} {
			pushes.Go(func() {
				time.Sleep(after)
				began := time.Now()
				id, chunks := pushOf(1, b)
				if _, err := c.join(t.Context(), log, id, [][][]byte{chunks}); err != nil {
					t.Error(err)
				}
				if took := time.Since(began); took > 150*time.Millisecond {
					t.Errorf("%+v took %v", b, took)
				}
			})
		}
		time.Sleep(100 * time.Millisecond)
		id, chunks := pushOf(1, branch{0, 1})
		c.alone(log, id)
		if _, err := log.Propose(t.Context(), chunks); err != nil {
			t.Error(err)
		}
		pushes.Wait()
		if v, _ := log.state.Version(); v != 1 {
			t.Errorf("the shard is at version %d, want 1", v)
		}
	})
}
