package replica

import (
	"time"

	"github.com/hashicorp/raft"
)

// Every message wakes two processes, and a server is a member of many groups. So the
// heartbeats of all groups, and of all servers whose clocks agree, go out in the same
// moments: waking up once for many of them costs little more than for one.

// beatsOf returns the time between two heartbeats: the longest that raft leaves.
func beatsOf(heartbeat time.Duration) time.Duration { return heartbeat / 5 }

// AppendEntries sends a message that is not in a pipeline.
func (t *transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	isHeartbeat := q.PrevLogEntry == 0 && len(q.Entries) == 0 && q.LeaderCommitIndex == 0
	if isHeartbeat {
		t.awaitBeat()
	}
	if t.deposed(q.Term) {
		return errDeposed
	}
	if err := readCommands(t.commands, q.Entries); err != nil {
		return err
	}
	err := t.carrier.AppendEntries(id, target, q, a)
	switch {
	case err != nil && q.LeaderCommitIndex > 0:
		t.awaitPeer(id, q.Term)
	case err != nil:
	case isHeartbeat:
		t.beating.Store(id, nil)
	case a.Success:
		t.mu.Lock()
		t.told[id] = behind(q)
		t.mu.Unlock()
	}
	return err
}

// awaitBeat waits for the next moment of heartbeats. It is never further away than one
// beat, whatever the clock says and however it is set.
func (t *transport) awaitBeat() {
	if t.beat <= 0 {
		return
	}
	next := time.Now().Truncate(t.beat).Add(t.beat)
	select {
	case <-time.After(min(time.Until(next), t.beat)):
	case <-t.closed:
	}
}
