package replica

import (
	"time"

	"github.com/hashicorp/raft"
)

// A leader removes a member by an entry of the log, which every replica obeys as
// soon as it has it. If the leader is lost for good when it has sent the entry to
// nobody but the member that leaves, that one has the longest log and votes for
// nobody, and raft lets nobody stand for election who is not in his own
// configuration: no leader is ever elected. By the raft dissertation (section
// 4.2.2) it must stand: it is elected by a majority of the configuration without
// it, commits the entry and steps down.

// leavingPause, in Heartbeats, is between two looks at whether that has happened.
// It is longer than an election takes.
const leavingPause = 4

// watchLeaving stands for election on the way out of a group without a leader.
func (g *Group) watchLeaving() {
	tick := time.Tick(leavingPause * g.cfg.Heartbeat)
	for {
		select {
		case <-tick:
		case <-g.life.Done():
			return
		}
		if g.mustStand() {
			g.cfg.Logger.Info("stands for election on the way out, the others have no leader", "group", g.cfg.Group)
			g.stand()
		}
	}
}

// mustStand reports whether the others may need this replica to commit its own removal. If that is committed, they can
// elect one of their own. This one would win all the same, and then stay: raft steps down only in the moment of the commit.
func (g *Group) mustStand() bool {
	if _, leader := g.raft.LeaderWithID(); leader != "" || g.raft.State() != raft.Follower {
		return false
	}
	others, leaves := g.leaves()
	return leaves && g.changePending() && g.wouldBeElected(others)
}

// changePending reports whether the log has a change of members that is not known to be committed. After a restart,
// that is known only of what a snapshot has; raft then takes the change for a new one, and steps down when it commits it.
func (g *Group) changePending() bool {
	last, _, _ := g.lastEntry()
	for index := last; index > max(g.raft.CommitIndex(), g.raft.AppliedIndex()); index-- {
		var l raft.Log
		if g.store.read(index, &l) != nil {
			return false // the log is being closed, or cut by a leader
		}
		if l.Type == raft.LogConfiguration {
			return true
		}
	}
	return false
}

// leaves reports whether the log's newest configuration lacks this replica; others are its voters.
func (g *Group) leaves() (others []raft.Server, leaves bool) {
	for _, s := range g.raft.GetConfiguration().Configuration().Servers {
		switch {
		case s.ID == g.id:
			return nil, false
		case s.Suffrage == raft.Voter:
			others = append(others, s)
		}
	}
	return others, len(others) > 0
}

// wouldBeElected asks the voters as a candidate does before it begins a term: those
// that have another leader or a longer log say no. Whether they know of the removal
// makes no difference, because inbound lets them judge a candidate by its log alone.
func (g *Group) wouldBeElected(voters []raft.Server) bool {
	last, term, ok := g.lastEntry()
	if !ok {
		return false // it is behind the others
	}
	req := &raft.RequestPreVoteRequest{RPCHeader: g.header(), Term: g.raft.CurrentTerm() + 1,
		LastLogIndex: last, LastLogTerm: term}
	answers := make(chan bool, len(voters))
	for _, s := range voters {
		go func() {
			var reply raft.RequestPreVoteResponse
			err := g.trans.RequestPreVote(s.ID, s.Address, req, &reply)
			answers <- err == nil && reply.Granted
		}()
	}
	limit := time.After(g.cfg.Heartbeat)
	granted := 0
	for range voters {
		select {
		case yes := <-answers:
			if yes {
				granted++
			}
		case <-limit:
			return 2*granted > len(voters)
		case <-g.life.Done():
			return false
		}
	}
	return 2*granted > len(voters)
}
