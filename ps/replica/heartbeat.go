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

func isHeartbeat(q *raft.AppendEntriesRequest) bool {
	return q.PrevLogEntry == 0 && len(q.Entries) == 0 && q.LeaderCommitIndex == 0
}

// answerAside answers a heartbeat of the current term while raft is busy with another message, which may wait for the disk or
// for the state machine. The leader would otherwise take a follower that works for one that is gone, and step down. Such a
// heartbeat changes nothing in raft, which notes the contact when it has appended the entries.
func (b *inbound) answerAside(rpc raft.RPC) (answer raft.RPCResponse, ok bool) {
	q, is := rpc.Command.(*raft.AppendEntriesRequest)
	if !is || !isHeartbeat(q) || len(b.turn) == 0 || q.Term != b.term() {
		return answer, false
	}
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	return raft.RPCResponse{Response: &raft.AppendEntriesResponse{RPCHeader: header, Term: q.Term, Success: true}}, true
}

// AppendEntries sends a message that is not in a pipeline.
func (t *transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	if isHeartbeat(q) {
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
	case isHeartbeat(q):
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
