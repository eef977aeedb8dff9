package replica

import (
	"bytes"
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// held is what a replica has of its group's log.
type held interface {
	// snapshotHeld returns the last entry of which nothing is left but a snapshot.
	snapshotHeld() (index uint64)
	// entryHeld reports whether the log holds the entry.
	entryHeld(index, term uint64) bool
	// onOverlap is told of a snapshot that was not needed.
	onOverlap(index uint64)
	// voter returns a voter as far as this replica knows, the named one if it is
	// one; nil if it knows of none.
	voter(id []byte) []byte
	// logFull returns what to wait for before the log may grow; nil: nothing.
	logFull() <-chan struct{}
	// onRefused is told of a candidate that did not get the replica's vote.
	onRefused(q *raft.RequestVoteRequest)
}

// inbound stands between the network and raft, and looks at what a leader sends
// to a replica that has more than the leader believes: its answers were lost
// with a connection, and the leader's log does not reach back to the last one.
// Left alone, raft throws away the log behind the snapshot it is sent, with
// entries that it has acknowledged, goes on as if it had them, and panics when
// one is needed. Nor does it accept entries that follow one it has only in a
// snapshot, and is sent snapshots for ever.
type inbound struct {
	from <-chan raft.RPC
	to   chan raft.RPC
	held held
	term func() uint64 // the current one of raft
	turn chan struct{} // one message at a time; capacity 1
	done chan struct{}
	once sync.Once
	// firstCommit is the first commit index that a leader has told of.
	firstCommit atomic.Uint64
	// invitation is the newest request to stand for election, or nil.
	invitation atomic.Pointer[invitation]
}

// invitation is a replica's request to stand for election in a term.
type invitation struct {
	from string
	term uint64
}

func newInbound(from <-chan raft.RPC, h held, term func() uint64) *inbound {
	return &inbound{from: from, to: make(chan raft.RPC), held: h, term: term, turn: make(chan struct{}, 1), done: make(chan struct{})}
}

func (b *inbound) close() { b.once.Do(func() { close(b.done) }) }

// run passes one message after the other to raft, which handles them one after
// the other too: so the log does not change while it is looked at here, but for
// the entries a snapshot makes superfluous.
func (b *inbound) run() {
	for {
		select {
		case rpc := <-b.from:
			answer := func() {
				if answer, ok := b.ask(rpc); ok {
					rpc.RespChan <- answer // it has room for one
				}
			}
			if b.awaited(rpc) != nil {
				go answer() // like a message that is late; votes must not wait behind it
			} else {
				answer()
			}
		case <-b.done:
			return
		}
	}
}

// awaited returns what a message with entries has to wait for; nil: nothing.
func (b *inbound) awaited(rpc raft.RPC) <-chan struct{} {
	if q, is := rpc.Command.(*raft.AppendEntriesRequest); is && len(q.Entries) > 0 {
		return b.held.logFull()
	}
	return nil
}

// ask returns the answer to a message, unless raft stops.
func (b *inbound) ask(rpc raft.RPC) (answer raft.RPCResponse, ok bool) {
	if room := b.awaited(rpc); room != nil {
		select {
		case <-room:
		case <-b.done:
			return answer, false
		}
	}
	if answer, ok = b.answerAside(rpc); ok {
		return answer, true
	}
	select {
	case b.turn <- struct{}{}:
	case <-b.done:
		return answer, false
	}
	defer func() { <-b.turn }()
	switch q := rpc.Command.(type) {
	case *raft.InstallSnapshotRequest:
		if !b.has(q) {
			break
		}
		answer, ok = b.pass(raft.RPC{Command: heartbeat(q)})
		if a, is := answer.Response.(*raft.AppendEntriesResponse); is {
			answer.Response = &raft.InstallSnapshotResponse{RPCHeader: a.RPCHeader, Term: a.Term, Success: a.Success}
		}
		// An error is of the connection, on which nobody waits for the answer then.
		_, _ = io.Copy(io.Discard, rpc.Reader)
		b.held.onOverlap(q.LastLogIndex)
		return answer, ok
	case *raft.AppendEntriesRequest:
		b.firstCommit.CompareAndSwap(0, q.LeaderCommitIndex)
		rpc.Command = b.trim(q)
	case *raft.TimeoutNowRequest:
		b.invitation.Store(&invitation{from: string(q.ID), term: b.term() + 1})
	case *raft.RequestVoteRequest:
		// A candidate is judged by its log. Raft refuses one that is no voter in
		// the replica's own configuration: the replica may be behind, and two that
		// have taken the places of others would never be elected by it.
		if v := b.held.voter(q.ID); v != nil && !bytes.Equal(v, q.ID) {
			unnamed := *q
			unnamed.ID = nil
			rpc.Command = &unnamed
		}
		answer, ok = b.pass(rpc)
		if a, is := answer.Response.(*raft.RequestVoteResponse); is && !a.Granted {
			b.held.onRefused(q)
		}
		return answer, ok
	case *raft.RequestPreVoteRequest:
		if v := b.held.voter(q.ID); v != nil {
			named := *q
			named.ID = v // raft looks at nothing but whether it is a voter
			rpc.Command = &named
		}
	}
	return b.pass(rpc)
}

// pass gives a message to raft and returns its answer, unless raft stops.
func (b *inbound) pass(rpc raft.RPC) (answer raft.RPCResponse, ok bool) {
	answers := make(chan raft.RPCResponse, 1)
	rpc.RespChan = answers
	select {
	case b.to <- rpc:
	case <-b.done:
		return answer, false
	}
	select {
	case answer = <-answers:
		return answer, true
	case <-b.done:
		return answer, false
	}
}

// has reports whether the replica has all that is in a snapshot.
func (b *inbound) has(q *raft.InstallSnapshotRequest) bool {
	return q.LastLogIndex < b.held.snapshotHeld() || b.held.entryHeld(q.LastLogIndex, q.LastLogTerm)
}

// heartbeat is a message that does what every message of a leader does, and
// nothing else: raft learns the term and the leader, or refuses an older one.
func heartbeat(q *raft.InstallSnapshotRequest) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{RPCHeader: q.RPCHeader, Term: q.Term}
}

// trim takes from a message the entries that the replica has in a snapshot.
// They are committed, so every later leader has the same; raft is asked to
// append what comes after them, without a look at the entry before.
//
// It also lowers the commit index to the last entry that the message vouches for.
// Raft would commit up to the end of the replica's log, whose rest may be stale.
func (b *inbound) trim(q *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	last := b.held.snapshotHeld()
	short := *q
	short.LeaderCommitIndex = min(q.LeaderCommitIndex, max(last, q.PrevLogEntry+uint64(len(q.Entries))))
	if q.PrevLogEntry > last {
		return &short
	}
	short.PrevLogEntry, short.PrevLogTerm = 0, 0
	for len(short.Entries) > 0 && short.Entries[0].Index <= last {
		short.Entries = short.Entries[1:]
	}
	return &short
}

// snapshotHeld returns the entry before the first in the log, of which a
// snapshot is left.
func (g *Group) snapshotHeld() uint64 {
	first, err := g.store.FirstIndex()
	switch {
	case err != nil:
		return 0 // it is being closed
	case first > 0:
		return first - 1
	}
	return g.snaps.last.Load()
}

// entryHeld reports whether the log holds the entry.
func (g *Group) entryHeld(index, term uint64) bool {
	var l raft.Log
	return g.store.read(index, &l) == nil && l.Term == term
}

// onOverlap counts a snapshot that was not needed like one that was restored:
// if one comes after the other and nothing is applied, something is wrong.
func (g *Group) onOverlap(index uint64) {
	g.cfg.Logger.Info("snapshot not needed", "group", g.cfg.Group, "entry", index)
	g.adapter.restores.Add(1)
	g.poke()
}

// voter looks for a voter in the newest configuration of the log, of which raft
// judges candidates, too.
func (g *Group) voter(id []byte) (found []byte) {
	select {
	case <-g.ready:
	case <-g.life.Done():
		return nil
	}
	for _, s := range g.voters() {
		if string(s.ID) == string(id) {
			return id
		}
		found = []byte(s.ID)
	}
	return found
}
