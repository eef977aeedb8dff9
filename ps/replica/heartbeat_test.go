package replica

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// noted is a carrier that notes when it was given messages.
type noted struct {
	carrier
	mu sync.Mutex
	at []time.Time
}

func (n *noted) AppendEntries(raft.ServerID, raft.ServerAddress, *raft.AppendEntriesRequest, *raft.AppendEntriesResponse) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.at = append(n.at, time.Now())
	return nil
}

func TestHeartbeatsOfAllGroupsGoTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all noted
		var groups sync.WaitGroup
		for i := range 5 {
			groups.Go(func() {
				group := newTransport(&all)
				group.beat = 100 * time.Millisecond
				<-time.After(time.Duration(1+20*i) * time.Millisecond)
				if err := group.AppendEntries("a", "b", &raft.AppendEntriesRequest{Term: 1}, new(raft.AppendEntriesResponse)); err != nil {
					t.Error(err)
				}
			})
		}
		groups.Wait()
		for _, at := range all.at {
			if !at.Equal(all.at[0]) {
				t.Errorf("heartbeats at %v and %v", all.at[0], at)
			}
		}
		before := time.Now()
		entries := &raft.AppendEntriesRequest{Term: 1, Entries: []*raft.Log{{Index: 1}}}
		if err := newTransport(&all).AppendEntries("a", "b", entries, new(raft.AppendEntriesResponse)); err != nil || !time.Now().Equal(before) {
			t.Errorf("entries waited for a heartbeat: %v", err)
		}
	})
}

func TestAFollowerAnswersHeartbeatsWhileItWrites(t *testing.T) {
	t.Parallel()
	const term = 7
	from := make(chan raft.RPC)
	in := newInbound(from, nil, func() uint64 { return term })
	defer in.close()
	go in.run()
	in.turn <- struct{}{} // as by entries that raft is appending

	answers := make(chan raft.RPCResponse, 1)
	from <- raft.RPC{Command: &raft.AppendEntriesRequest{Term: term}, RespChan: answers}
	if a := (<-answers).Response.(*raft.AppendEntriesResponse); !a.Success || a.Term != term {
		t.Errorf("the answer is %+v", a)
	}
	for _, q := range []*raft.AppendEntriesRequest{{Term: term - 1}, {Term: term + 1}, {Term: term, LeaderCommitIndex: 1}} {
		if _, answered := in.answerAside(raft.RPC{Command: q}); answered {
			t.Errorf("%+v is answered without raft", q)
		}
	}
}
