package ps

import (
	"sync"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/shard"
)

// estateTime is how long a state waits for the next job's groups. That job first reads its data.
const estateTime = time.Hour

// estate has the states of the groups that were closed last. A final stage or a warm start takes them over instead of
// reading the checkpoint that was written from them. Nothing depends on that: a state may be dropped at any time.
type estate struct {
	mu     sync.Mutex
	states map[shard.Range]*fsm.State
	since  time.Time
}

func keysOf(o *proto.GroupOrder) shard.Range {
	return shard.Range{Lo: shard.Key(o.GetKeyLo()), Hi: shard.Key(o.GetKeyHi())}
}

// put keeps a state.
func (e *estate) put(keys shard.Range, state *fsm.State) {
	if old := e.take(keys); old != nil {
		old.Close()
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.states == nil {
		e.states = map[shard.Range]*fsm.State{}
	}
	e.states[keys], e.since = state, time.Now()
}

// take hands over the state of a range of keys; nil: there is none.
func (e *estate) take(keys shard.Range) *fsm.State {
	e.mu.Lock()
	defer e.mu.Unlock()
	state := e.states[keys]
	delete(e.states, keys)
	return state
}

// settle drops the states that the ordered groups cannot take over, before these need the memory.
func (e *estate) settle(ordered []*proto.GroupOrder, now time.Time) {
	wanted := map[shard.Range]bool{}
	for _, o := range ordered {
		wanted[keysOf(o)] = o.GetRestore().GetHeir() && o.GetRestore().GetLocation() != "" && !o.GetRestore().GetArtifact()
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for keys, state := range e.states {
		if len(ordered) > 0 && !wanted[keys] || now.Sub(e.since) > estateTime {
			state.Close()
			delete(e.states, keys)
		}
	}
}

// close drops all states.
func (e *estate) close() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, state := range e.states {
		state.Close()
	}
	e.states = nil
}
