package replica

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/ctxtime"
)

// A follower stands for election without waiting for raft's timers, which are long
// enough for a leader that is merely busy, when it knows better: the leader's
// process is gone, or another one stood with a log that is shorter than its own.

// successionShare of Heartbeat is what each voter leaves to the one before it: an
// election takes as long on a busy machine.
const successionShare = 2

// openingShare of Heartbeat is what the first voter of a new group leaves to the
// others to open it.
const openingShare = 4

// goneWait bounds how long an answer is waited for that says that a replica is gone.
const goneWait = 125 * time.Millisecond

// watchPeers looks whether the leader is still there whenever a connection of a
// peer has ended, and whether a vote that was refused calls for another candidate.
func (g *Group) watchPeers() {
	for {
		select {
		case <-g.hungUp:
			g.succeed()
		case candidate := <-g.shorter:
			g.outdo(candidate)
		case <-g.life.Done():
			return
		}
	}
}

// onHungUp is told that a connection of a peer has ended. It must not block.
func (g *Group) onHungUp() { parallel.Wake(g.hungUp) }

// succeed makes this replica stand for election when the process of its leader is
// gone. Raft alone waits until the leader was silent for one to three times
// Heartbeat. All followers find out at the same moment: so that they do not all
// vote for themselves, each leaves some time to those before it in the
// configuration. To stand too early is no harm, it is what a hand-over does.
func (g *Group) succeed() {
	_, leader := g.raft.LeaderWithID()
	before, votes := g.votersBefore(leader)
	if leader == "" || !votes || !g.absent(leader) {
		return
	}
	g.lost = leader
	if !g.awaitTurn(before) {
		return
	}
	if _, now := g.raft.LeaderWithID(); g.raft.State() != raft.Follower || now != "" && now != leader {
		return
	}
	g.cfg.Logger.Info("the leader's process is gone", "group", g.cfg.Group, "leader", string(leader))
	g.stand()
}

// onRefused is told of a candidate that did not get this replica's vote. It must
// not block.
func (g *Group) onRefused(q *raft.RequestVoteRequest) {
	index, term, ok := g.lastEntry()
	if !ok || term < q.LastLogTerm || term == q.LastLogTerm && index <= q.LastLogIndex {
		return
	}
	g.tellShorter(string(q.ID))
}

func (g *Group) tellShorter(candidate string) {
	select {
	case g.shorter <- candidate:
	default:
	}
}

// outdo makes this replica stand for election when a candidate had a shorter log:
// it has begun a new term, so that there is no leader, and cannot win. Others may
// have refused it, too.
func (g *Group) outdo(candidate string) {
	term := g.raft.CurrentTerm()
	before, votes := g.votersBefore(raft.ServerID(candidate), g.lost)
	if !votes || !g.awaitTurn(before) {
		return
	}
	if _, leader := g.raft.LeaderWithID(); g.raft.State() != raft.Follower || leader != "" || g.raft.CurrentTerm() != term {
		return // somebody else stands, or leads
	}
	g.cfg.Logger.Info("a candidate's log is shorter than this one", "group", g.cfg.Group, "candidate", candidate)
	g.stand()
}

// awaitTurn leaves some time to every voter before this one. It is not this one's
// turn if the group ends, or one of the others has stood in vain.
func (g *Group) awaitTurn(before int) bool {
	select {
	case <-time.After(time.Duration(before) * g.cfg.Heartbeat / successionShare):
		return true
	case candidate := <-g.shorter:
		g.tellShorter(candidate) // it is looked at next
		return false
	case <-g.life.Done():
		return false
	}
}

// lastEntry reports where the log ends; not ok: nothing is left of it but a snapshot.
func (g *Group) lastEntry() (index, term uint64, ok bool) {
	index, err := g.store.LastIndex()
	var l raft.Log
	if err != nil || g.store.read(index, &l) != nil {
		return 0, 0, false
	}
	return index, l.Term, true
}

// voters returns the voting servers of the log's newest configuration, which need not be committed.
func (g *Group) voters() []raft.Server {
	servers := slices.Clone(g.raft.GetConfiguration().Configuration().Servers)
	return slices.DeleteFunc(servers, func(s raft.Server) bool { return s.Suffrage != raft.Voter })
}

// votersBefore counts the voters that stand before this replica when some do not
// count, and reports whether it is one itself.
func (g *Group) votersBefore(without ...raft.ServerID) (before int, votes bool) {
	counted := slices.DeleteFunc(g.voters(), func(s raft.Server) bool { return slices.Contains(without, s.ID) })
	before = slices.IndexFunc(counted, func(s raft.Server) bool { return s.ID == g.id })
	return before, before >= 0
}

// absent reports whether a replica's process is gone for certain.
func (g *Group) absent(id raft.ServerID) bool {
	at, err := g.ServerAddr(id)
	return err == nil && at != "" && g.layer != nil && g.layer.absent(at, min(g.cfg.Heartbeat/4, goneWait))
}

// alone reports whether this replica is the only voter, by the log: an order may not name the others.
func (g *Group) alone() bool {
	voters := g.voters()
	return len(voters) == 1 && voters[0].ID == g.id
}

// standFirst makes the first voter of a new group stand for election once the others have had
// time to open it, and the only one of a group at once. If they were slower, raft elects in its
// time.
func (g *Group) standFirst() {
	wait := g.cfg.Heartbeat / openingShare
	if g.alone() {
		wait = 0
	}
	if !ctxtime.Sleep(g.life, wait) {
		return
	}
	if _, leader := g.raft.LeaderWithID(); leader == "" && g.raft.State() == raft.Follower {
		g.stand()
	}
}

// stand tells raft to stand for election now, as the message of a leader that
// hands over does.
func (g *Group) stand() {
	g.trans.inbound.pass(raft.RPC{Command: g.timeoutNow()})
}

// timeoutNow is that message.
func (g *Group) timeoutNow() *raft.TimeoutNowRequest {
	return &raft.TimeoutNowRequest{RPCHeader: g.header()}
}

// header is that of this replica's messages.
func (g *Group) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(g.id), Addr: g.trans.EncodePeer(g.id, g.trans.LocalAddr())}
}
