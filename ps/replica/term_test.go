package replica

import (
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"
)

// slowRead is a log in which the reads of one entry wait until they are released.
type slowRead struct {
	Disk
	index    atomic.Uint64 // 0: none
	released chan struct{}
}

func (d *slowRead) GetLog(index uint64, l *raft.Log) error {
	if index == d.index.Load() {
		<-d.released
	}
	return d.Disk.GetLog(index, l)
}

func (d *slowRead) IsMonotonic() bool { return true }

// n0 leads and reaches only n1, which stores entries that are never committed. A slow read
// keeps n0's pipeline to n1 open while the others elect n2, and n0 learns what n2 has
// committed at the same indexes. n1 is still in n0's term and must not hear of that from n0.
func TestDeposedLeaderCommitsNothingOnItsFollower(t *testing.T) {
	t.Parallel()
	const rows = 5
	for name, group := range map[string]struct {
		size int
		n1   Role
	}{
		"five voters":                {5, Voter},
		"three voters and a learner": {4, Learner},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, group.size)
			c.heartbeat = calm // only the test begins elections
			disk := &slowRead{released: make(chan struct{})}
			release := sync.OnceFunc(func() { close(disk.released) })
			defer release()
			withoutN1 := func() []Member { return slices.Delete(slices.Clone(c.members), 1, 2) }
			c.members[1].Role = group.n1
			c.tune = func(i int, cfg *Config) {
				switch {
				case i == 1 && group.n1 == Learner:
					cfg.Bootstrap, cfg.Join = false, true
				case group.n1 == Learner:
					cfg.Members = withoutN1()
				}
				// n2's request for a vote may reach n0 late. n0 then leaves the next election to the voters before it.
				cfg.Members = slices.Clone(cfg.Members)
				slices.Reverse(cfg.Members)
				if i == 0 {
					cfg.CachedEntries = 1 // all but the newest entry are read from the disk
					cfg.Wrap = func(d Disk) Disk { disk.Disk = d; return disk }
				}
			}
			c.tcp()
			c.elect(0)
			c.follow(c.members, always)
			c.push([][]byte{configureCommand()})
			old, follower, step := c.groups[0], c.groups[1], uint64(0)
			eventually(t, "all followers are sent entries through pipelines", func() bool {
				step++
				c.train(step, step, rows)
				return old.trans.piped() == group.size-1
			})
			c.settled(step, rows)

			// A replica cannot reach one whose address it does not know.
			old.SetMembers(c.members[:2])
			for i := 2; i < group.size; i++ {
				c.close(i)
			}
			step++
			propose := func(lane uint16) { old.raft.Apply(laneChunks(step, lane, rows+1)[0], 0) } // other rows than n2 will get
			tail := old.raft.LastIndex() + 4*testLanes
			for i := range uint16(4 * testLanes) {
				propose(i % testLanes)
			}
			eventually(t, "n1 has the entries", func() bool { return follower.raft.LastIndex() == tail })
			disk.index.Store(tail)
			propose(0) // to send it, raft reads the entry before it
			eventually(t, "n0 has stored one more", func() bool { return old.raft.LastIndex() > tail })

			// n0 must not hear of the election: it would stand itself, as its log is longer.
			c.tune = func(_ int, cfg *Config) { cfg.Members = c.members[2:] }
			for i := 2; i < group.size; i++ {
				c.open(i)
			}
			c.groups[2].stand()
			eventually(t, "n2 leads", func() bool { return c.leads(0) == 2 })
			c.groups[2].SetMembers(withoutN1())
			eventually(t, "n0 steps down", func() bool { return c.leads(-1) == 2 })
			c.train(step, step, rows)
			committed := c.groups[2].raft.CommitIndex()
			eventually(t, "n0 learns what n2 has committed", func() bool { return old.trans.committed.Load() >= committed })
			release()
			eventually(t, "n0 has closed its pipelines", func() bool { return old.trans.piped() == 0 })

			for _, g := range c.groups {
				g.SetMembers(c.members)
			}
			c.settled(step, rows)
		})
	}
}

// counted is a carrier, and its pipeline, that counts the messages it is given.
type counted struct {
	carrier
	sent atomic.Int64
}

func (c *counted) AppendEntries(raft.ServerID, raft.ServerAddress, *raft.AppendEntriesRequest, *raft.AppendEntriesResponse) error {
	c.sent.Add(1)
	return nil
}

func (c *counted) InstallSnapshot(raft.ServerID, raft.ServerAddress, *raft.InstallSnapshotRequest, *raft.InstallSnapshotResponse, io.Reader) error {
	c.sent.Add(1)
	return nil
}

func (c *counted) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return countedPipeline{c}, nil
}

type countedPipeline struct{ *counted }

func (p countedPipeline) AppendEntries(*raft.AppendEntriesRequest, *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	p.sent.Add(1)
	return nil, nil
}
func (countedPipeline) Consumer() <-chan raft.AppendFuture { return nil }
func (countedPipeline) Close() error                       { return nil }

func TestNothingIsSentInATermThatIsOver(t *testing.T) {
	t.Parallel()
	var wire counted
	trans := newTransport(&wire)
	trans.term = func() uint64 { return 3 }
	pipe, err := trans.AppendEntriesPipeline("a", "b")
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	entries := func(term uint64) *raft.AppendEntriesRequest {
		return &raft.AppendEntriesRequest{Term: term, PrevLogEntry: 7, Entries: []*raft.Log{{Index: 8}}, LeaderCommitIndex: 8}
	}
	for name, send := range map[string]func(term uint64) error{
		"a heartbeat": func(term uint64) error {
			return trans.AppendEntries("a", "b", &raft.AppendEntriesRequest{Term: term}, new(raft.AppendEntriesResponse))
		},
		"entries": func(term uint64) error {
			return trans.AppendEntries("a", "b", entries(term), new(raft.AppendEntriesResponse))
		},
		"entries in a pipeline": func(term uint64) error {
			_, err := pipe.AppendEntries(entries(term), new(raft.AppendEntriesResponse))
			return err
		},
		"a snapshot": func(term uint64) error {
			return trans.InstallSnapshot("a", "b", &raft.InstallSnapshotRequest{Term: term}, new(raft.InstallSnapshotResponse), nil)
		},
	} {
		if err, sent := send(2), wire.sent.Swap(0); !errors.Is(err, errDeposed) || sent != 0 {
			t.Errorf("%s of the term before: %d messages sent, error %v", name, sent, err)
		}
		if err, sent := send(3), wire.sent.Swap(0); err != nil || sent != 1 {
			t.Errorf("%s of the current term: %d messages sent, error %v", name, sent, err)
		}
	}
}

// A new leader may send a message that ends before a follower's stale entries, with a
// commit index behind them: raft reads the commit index later than the end of its log.
func TestFollowerCommitsOnlyWhatTheMessageVouchesFor(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.heartbeat = calm
	c.memory()
	c.elect(0)
	c.push([][]byte{configureCommand()})
	c.train(1, 1, 5)
	c.settled(1, 5)
	c.cut(1)
	leader, follower := c.groups[0], c.groups[1]
	term, agreed := leader.raft.CurrentTerm(), leader.raft.LastIndex()
	stale := &raft.Log{Index: agreed + 1, Term: term, Type: raft.LogCommand, Data: laneChunks(2, 0, 5)[0]}
	for _, q := range []*raft.AppendEntriesRequest{
		{Term: term, Entries: []*raft.Log{stale}, LeaderCommitIndex: agreed},
		{Term: term + 1, LeaderCommitIndex: agreed + 1},
	} {
		q.RPCHeader, q.PrevLogEntry, q.PrevLogTerm = leader.header(), agreed, term
		if answer, ok := follower.trans.inbound.ask(raft.RPC{Command: q}); !ok || !answer.Response.(*raft.AppendEntriesResponse).Success {
			t.Fatalf("the message of term %d is refused: %+v", q.Term, answer)
		}
	}
	if got := follower.raft.CommitIndex(); got != agreed {
		t.Errorf("the follower has committed entry %d, the leader vouched for %d", got, agreed)
	}
}
