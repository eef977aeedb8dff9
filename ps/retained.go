package ps

import (
	"sync"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/shard"
)

// retentionTime is how long a state waits for the next job's groups. That job first reads its data.
const retentionTime = time.Hour

// retainedShards keeps the shards' states in memory after their job has ended. A final stage or a warm start takes them over
// instead of reading the checkpoint that was written from them. It is only a cache, so a state may be dropped at any time.
type retainedShards struct {
	mu     sync.Mutex
	states map[shard.Range]*fsm.State
	since  time.Time
}

func keysOf(o *proto.GroupOrder) shard.Range {
	return shard.Range{Lo: shard.Key(o.GetKeyLo()), Hi: shard.Key(o.GetKeyHi())}
}

// put retains the state of a range of keys, in place of an earlier one.
func (r *retainedShards) put(keys shard.Range, state *fsm.State) {
	if old := r.take(keys); old != nil {
		old.Close()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.states == nil {
		r.states = map[shard.Range]*fsm.State{}
	}
	r.states[keys], r.since = state, time.Now()
}

// take hands over the state of a range of keys, or returns nil.
func (r *retainedShards) take(keys shard.Range) *fsm.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	state := r.states[keys]
	delete(r.states, keys)
	return state
}

// settle drops the states that have expired or that no ordered Raft group can take over, before the new groups need the memory.
func (r *retainedShards) settle(ordered []*proto.GroupOrder, now time.Time) {
	wanted := map[shard.Range]bool{}
	for _, o := range ordered {
		wanted[keysOf(o)] = o.GetRestore().GetHeir() && o.GetRestore().GetLocation() != "" && !o.GetRestore().GetArtifact()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for keys, state := range r.states {
		if len(ordered) > 0 && !wanted[keys] || now.Sub(r.since) > retentionTime {
			state.Close()
			delete(r.states, keys)
		}
	}
}

// close drops all states.
func (r *retainedShards) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, state := range r.states {
		state.Close()
	}
	r.states = nil
}
