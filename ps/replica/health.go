package replica

import (
	"time"

	"github.com/hashicorp/raft"
)

// WriteTimes returns the range of the last few writes to the log. The quickest is 0 before there were as many.
func (g *Group) WriteTimes() (quickest, slowest time.Duration) {
	quickest = time.Duration(g.store.appends[0].Load())
	for i := range g.store.appends {
		took := time.Duration(g.store.appends[i].Load())
		quickest = min(quickest, took)
		slowest = max(slowest, took)
	}
	return quickest, slowest
}

// CaughtUp reports whether the replica has all that was committed while it was away.
func (g *Group) CaughtUp() bool {
	missed := g.trans.inbound.firstCommit.Load()
	return g.raft.State() == raft.Leader || missed > 0 && g.raft.AppliedIndex() >= missed
}

// peerWait bounds awaitPeer, because the peer may have been removed from the group.
const peerWait = time.Minute

// awaitPeer holds back the failure of a message until the peer answers a heartbeat. Raft doubles its pause with every failure, up
// to 10 s, and a follower that has returned would get no entries for that long.
func (t *transport) awaitPeer(id raft.ServerID, term uint64) {
	t.beating.Delete(id)
	for began := time.Now(); t.beat > 0 && time.Since(began) < peerWait && !t.deposed(term); {
		if _, back := t.beating.Load(id); back {
			return
		}
		select {
		case <-time.After(t.beat):
		case <-t.closed:
			return
		}
	}
}
