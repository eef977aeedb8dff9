// Package hold lets a test decide how far the workers of real processes may go. The test writes a file, which the workers
// read before each piece of work. Their heartbeats go on while they wait, so nobody takes them for dead.
package hold

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto/ctxtime"
)

// Variable is the environment variable that names the folder of a worker's gate.
const Variable = "FATHOM_TEST_GATE"

// NoLimit is the last step of workers that may do all steps.
const NoLimit = math.MaxUint64

const (
	fileName = "gate.json"
	// poll is how often a waiting worker reads the file.
	poll = 5 * time.Millisecond
	// slowTick lets slow workers do about ten steps a second.
	slowTick = 50 * time.Millisecond
)

// rule is the content of the file. Without the file, workers run freely.
type rule struct {
	// LastStep is the last step that workers may compute.
	LastStep uint64
	// Tick is 0, or else every step, order and remote task waits until it has risen twice. All that the test does between two
	// ticks has then happened once since the worker arrived.
	Tick uint64
}

// Gate is the test's side. It is open at first.
type Gate struct {
	t   *testing.T
	dir string

	// mu guards what follows, and the file.
	mu    sync.Mutex
	ticks uint64
	// pace ticks for slow workers, or is nil.
	pace *time.Timer
}

// New returns a gate in a folder that the workers can read.
func New(t *testing.T, dir string) *Gate {
	g := &Gate{t: t, dir: dir}
	t.Cleanup(g.Open)
	return g
}

// Dir is the value of Variable for the workers of this gate.
func (g *Gate) Dir() string { return g.dir }

// Open lets the workers run freely.
func (g *Gate) Open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stopPace()
	if err := os.RemoveAll(filepath.Join(g.dir, fileName)); err != nil {
		g.t.Error(err)
	}
}

// StopAfter lets the workers compute the steps up to this one, and none beyond it. Their other work goes on.
func (g *Gate) StopAfter(step uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stopPace()
	g.write(rule{LastStep: step})
}

// Tick makes every step, order and remote task wait for the second call after its arrival.
func (g *Gate) Tick() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stopPace()
	g.tick(NoLimit)
}

// SlowUpTo is StopAfter for workers that go slowly, so that they train while the test does something else.
func (g *Gate) SlowUpTo(step uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stopPace()
	g.tick(step)
	var pace *time.Timer
	pace = time.AfterFunc(slowTick, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.pace == pace {
			g.tick(step)
			pace.Reset(slowTick)
		}
	})
	g.pace = pace
}

func (g *Gate) stopPace() {
	if g.pace != nil {
		g.pace.Stop()
		g.pace = nil
	}
}

func (g *Gate) tick(lastStep uint64) {
	g.ticks++
	g.write(rule{LastStep: lastStep, Tick: g.ticks})
}

// write replaces the file in one step, so that no worker reads half of it.
func (g *Gate) write(r rule) {
	path := filepath.Join(g.dir, fileName)
	text, err := json.Marshal(r)
	if err == nil {
		err = os.WriteFile(path+".next", text, 0o644)
	}
	if err == nil {
		err = os.Rename(path+".next", path)
	}
	if err != nil {
		g.t.Error(err)
	}
}

// ForWorker returns the hook of a worker whose environment names a gate, and else nil.
func ForWorker() func(ctx context.Context, step uint64) error {
	dir := os.Getenv(Variable)
	if dir == "" {
		return nil
	}
	return func(ctx context.Context, step uint64) error { return wait(ctx, dir, step) }
}

// wait returns when the gate in the folder lets the step pass. Step 0 stands for other work.
func wait(ctx context.Context, dir string, step uint64) error {
	var arrived uint64 // the first tick that this call has seen
	for {
		text, err := os.ReadFile(filepath.Join(dir, fileName))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		var r rule
		if err := json.Unmarshal(text, &r); err != nil {
			return err
		}
		if arrived == 0 {
			arrived = r.Tick
		}
		if step <= r.LastStep && (r.Tick == 0 || r.Tick >= arrived+2) {
			return nil
		}
		if !ctxtime.Sleep(ctx, poll) {
			return ctx.Err()
		}
	}
}
