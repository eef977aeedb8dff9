package ps

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/machine"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/ps/wire"
)

const (
	// memoryShare of what the machine, or the container, has is used unless
	// another limit is given: the rest is for logs on their way, buffers and the
	// collector. A follower cannot refuse what its leader has admitted: the rest
	// also lasts until the coordinator has heard of it and ends the job.
	memoryShare = 0.8
	// stateShare is how much state a push of one byte makes at most: 12 bytes and
	// a float per weight become a row with three slots per weight and its place
	// in the index.
	stateShare = 8
	// memoryLook is how old the count of all groups may be while there is plenty.
	memoryLook = 250 * time.Millisecond
	// crowdedPause is how long pushes wait when a server passes three quarters of its limit. The coordinator may
	// reshard the job then, and must be able to stop the workers before they fill the rest.
	crowdedPause = 2 * time.Second
)

// DefaultMemoryLimit is the limit when none is given.
func DefaultMemoryLimit() uint64 { return uint64(memoryShare * float64(machine.Memory())) }

// memory keeps what this server holds below its limit. The decision is made by
// the leader before a push enters the log: in the state machine, replicas on
// servers with other limits would decide differently.
type memory struct {
	limit uint64 // 0: none
	// refused says that a push has waited for memory since the last report.
	refused atomic.Bool

	// mu guards what follows.
	mu      sync.Mutex
	counted time.Time
	used    uint64 // as counted
	since   uint64 // at most what was admitted since
	crowded bool   // it has paused, and has not been below half of the limit since
}

// use counts what the groups hold, and what may be copied meanwhile: a share of the largest for a snapshot, since those are taken one
// at a time, and a share of each for a checkpoint.
func (s *Server) use() (held, copied uint64) {
	for _, h := range s.all() {
		h.inspect(func(state *fsm.State) {
			n := state.StateBytes()
			held += n
			copied = max(copied, n)
		})
	}
	copied = (copied + held) / table.AsidePart
	return held, copied
}

// withCopies is what new rows of so many bytes add to the sum of use.
func withCopies(bytes uint64) uint64 { return bytes + 2*bytes/table.AsidePart }

// admit is admitGrowth for the commands of a push.
func (s *Server) admit(h *hostedGroup, shard uint32, chunks [][]byte) error {
	bytes := 0
	for _, c := range chunks {
		bytes += len(c)
	}
	return s.admitGrowth(shard, bytes, func() (grows uint64, err error) {
		p := wire.Push{Compact: true}
		for _, c := range chunks {
			if err := wire.ParsePush(c, &p); err != nil {
				return 0, err
			}
			grows += h.growth(&p)
		}
		return grows, nil
	})
}

// growth returns the bytes of the rows that a push would add to the group's state.
func (h *hostedGroup) growth(p *wire.Push) (bytes uint64) {
	h.inspect(func(state *fsm.State) { bytes = state.Growth(p) })
	return bytes
}

// admitGrowth refuses a push whose new rows do not fit into the memory. It calls growth only if the size of the push leaves a doubt.
func (s *Server) admitGrowth(shard uint32, bytes int, growth func() (uint64, error)) error {
	m := &s.memory
	if m.limit == 0 {
		return nil
	}
	most := stateShare * uint64(bytes)
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(m.counted) < memoryLook && m.used+withCopies(m.since+most) <= m.limit {
		m.since += most
		return nil
	}
	held, copied := s.use()
	m.used, m.counted, m.since = held+copied, time.Now(), most
	if m.used < m.limit/2 {
		m.crowded = false
	} else if !m.crowded && m.used > m.limit-m.limit/4 {
		m.crowded = true
		s.session.Poke()
		<-time.After(crowdedPause)
	}
	if m.used+withCopies(most) <= m.limit {
		return nil
	}
	grows, err := growth()
	if err != nil {
		return err
	}
	if grows == 0 || m.used+withCopies(grows) <= m.limit {
		return nil
	}
	s.mu.RLock()
	relievable := s.order.GetRelievable()
	s.mu.RUnlock()
	if relievable {
		m.refused.Store(true)
		return refuse(proto.Reason_REASON_OVERLOADED, "parameter server %s has no memory for new rows, and waits for a larger one to take over", s.cfg.Node)
	}
	return refuse(proto.Reason_REASON_MEMORY,
		"parameter server %s has no memory for new rows: shard %d would grow by %d bytes; the server holds %d bytes, a snapshot may copy %d more, and its limit is %d: "+
			"train it, or restore its checkpoint, with more servers (spec.cluster.ps) and at least as many shards (spec.cluster.shards), raise --memory-limit, or give the job fewer or narrower rows",
		s.cfg.Node, shard, grows, held, copied, m.limit)
}
