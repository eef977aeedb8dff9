package replica

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// The leader is lost for good when it has told nobody but the member that leaves
// of its removal. That member has the longest log: it must lead once more.
func TestMemberThatLeavesElectsALeader(t *testing.T) {
	t.Parallel()
	const rows = 10
	// Raft tells a member of its removal once, by a connection that it then closes:
	// now and then it does not get there, and the leader is lost for nothing.
	var c *cluster
	for range 10 {
		if c = removedByItsOwnWord(t, rows); c != nil {
			break
		}
	}
	if c == nil {
		t.Fatal("n3 was told of its removal in none of ten clusters")
	}
	eventually(t, "n1 or n2 leads a group without n3", func() bool {
		leader := c.leads(3)
		return leader > 0 && slices.Equal(c.groups[leader].Configuration().Voters, []string{"n0", "n1", "n2"})
	})
	c.close(3)
	c.train(4, 6, rows)
	c.settled(6, rows)
}

// removedByItsOwnWord loses the leader n0 of four when only n3 knows of the removal
// of n3. It returns nil when n3 does not.
func removedByItsOwnWord(t *testing.T, rows int) *cluster {
	t.Helper()
	c := newCluster(t, 4)
	c.heartbeat = 2 * time.Second
	c.memory()
	c.elect(0)
	c.push([][]byte{configureCommand()})
	c.train(1, 3, rows)

	c.link(0, 1, false)
	c.link(0, 2, false)
	plan := slices.Clone(c.members)
	plan[3].Role = Leaving
	for _, g := range c.groups {
		g.SetMembers(plan)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	changed := make(chan error, 1)
	go func() { _, err := c.groups[0].Reconfigure(ctx); changed <- err }()
	told := false
	eventually(t, "n3 knows that it leaves, or n0 leads no more", func() bool {
		others, leaves := c.groups[3].leaves()
		told = leaves && len(others) == 3
		return told || len(changed) > 0
	})
	c.close(0)
	cancel()
	if err := <-changed; err == nil {
		t.Error("the change was committed by n0 and n3 alone")
	}
	if told {
		return c
	}
	for i := range c.groups {
		c.close(i)
	}
	return nil
}

// After a leader has committed its own removal, all logs are equal and nobody else leads yet, so it would win an election.
func TestALeaderThatHasLeftStaysOut(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.heartbeat = calm // the others do not stand meanwhile
	c.memory()
	c.elect(0)
	c.push([][]byte{configureCommand()})
	c.train(1, 3, 10)
	g := c.groups[0]
	if err := g.raft.RemoveServer("n0", 0, enqueueTimeout).Error(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "n0 has stepped down, and would be elected", func() bool {
		others, leaves := g.leaves()
		return leaves && g.raft.State() == raft.Follower && g.wouldBeElected(others)
	})
	if g.mustStand() {
		t.Error("n0 stands for election although its removal is committed")
	}
}

// A member that was removed and does not know of the commit disturbs nobody while the others have a leader.
func TestAMemberThatLeavesIsNotElectedBesideALeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.heartbeat = calm // there is a leader at all times
	c.memory()
	c.elect(0)
	c.push([][]byte{configureCommand()})
	c.train(1, 3, 10)
	if err := c.groups[0].raft.RemoveServer("n1", 0, enqueueTimeout).Error(); err != nil {
		t.Fatal(err)
	}
	if c.groups[1].wouldBeElected(c.groups[0].raft.GetConfiguration().Configuration().Servers) {
		t.Error("a replica would be elected although there is a leader")
	}
}

// A leader removes itself, and crashes before it has told the only other voter. After the restart it knows of no
// committed configuration, and has the longer log.
func TestMemberThatLeavesElectsALeaderAfterARestart(t *testing.T) {
	t.Parallel()
	const rows = 10
	c := newCluster(t, 2)
	c.heartbeat = calm // n0 must go on leading while it is cut off
	c.memory()
	c.elect(0)
	c.push([][]byte{configureCommand()})
	c.train(1, 3, rows)

	c.cut(0)
	c.groups[0].raft.RemoveServer("n0", 0, enqueueTimeout)
	eventually(t, "n0 has its removal in its log", func() bool {
		_, leaves := c.groups[0].leaves()
		return leaves
	})
	c.close(0)
	c.heartbeat = 200 * time.Millisecond
	c.reopen(1)
	c.reopen(0)
	eventually(t, "n1 leads alone", func() bool {
		return c.leads(0) == 1 && slices.Equal(c.groups[1].Configuration().Voters, []string{"n1"})
	})
	c.close(0)
	c.train(4, 6, rows)
	c.settled(6, rows)
}
