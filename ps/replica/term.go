package replica

import (
	"errors"
	"io"

	"github.com/hashicorp/raft"
)

// The goroutines that replicate to followers may outlive their leader's term, for example
// while they wait for a slow link or disk. They go on writing the old term into their
// messages, but take the commit index and the entries from a replica that follows a new
// leader by now. A follower that is still in the old term believes such a message: it
// applies entries of its own that were never committed, or appends the new leader's
// entries behind them.
//
// So every message of a leader is checked after it has been put together. Raft raises its
// term before it accepts anything from a newer leader, and the term never falls. If it is
// still that of the message, all that the message holds was read in that term. The term may
// end right after the check, but then the message is merely late, which Raft tolerates.

// errDeposed is the answer to a message that is not sent because its term is over.
var errDeposed = errors.New("this replica no longer leads: a newer term has begun")

// deposed reports whether the term of a message is over. Nothing may be read into the
// message after this call.
func (t *transport) deposed(term uint64) bool { return term < t.term() }

// InstallSnapshot sends a snapshot unless its term is over: it could be a newer leader's.
func (t *transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, q *raft.InstallSnapshotRequest, a *raft.InstallSnapshotResponse, data io.Reader) error {
	if t.deposed(q.Term) {
		return errDeposed
	}
	err := t.carrier.InstallSnapshot(id, target, q, a, data)
	if err != nil {
		t.awaitPeer(id, q.Term)
	}
	return err
}

// term returns raft's current term. It is for raft's own goroutines, which begin a moment
// before raft.NewRaft returns.
func (g *Group) term() uint64 {
	<-g.ready
	return g.raft.CurrentTerm()
}
