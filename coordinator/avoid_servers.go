package coordinator

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/fathom-train/fathom/proto"
)

// judgeServer looks for faults in a server's newest report.
func (l *leader) judgeServer(r *run, n *node, now time.Time) {
	if r.placement == nil {
		n.inTouch = time.Time{}
		return
	}
	l.judgeMemory(r, n, now)
	broken := ""
	opening := false
	isolated := false
	for _, s := range r.placement.Shards {
		m, hosts := s.hosted(n.name)
		if !hosts {
			continue
		}
		g := r.reportOf(s, m, l.nodes)
		sound := l.soundOthers(r, s, n, now)
		// A checkpoint that nobody can read is not this server's fault, and a lost replica is simply made anew.
		if g.GetError() != "" && !g.GetLost() && (len(sound) > 0 || len(s.Members) == 1 && !g.GetOutage() && !g.GetUnusable()) {
			broken = g.GetError()
		}
		// Only the other servers tell a replica who leads.
		led := slices.ContainsFunc(sound, (*proto.GroupReport).GetLeader)
		isolated = isolated || led && g.GetLeaderless() && m.wanted()
		opening = opening || !g.GetConfigured()
		if usual, slow := writesSlowly(g, sound); slow && r.phase() == proto.Phase_PHASE_TRAINING {
			l.avoid(n, fmt.Sprintf("its disk takes %.0f ms for a write, and the others %.0f ms", 1000*g.GetWriteSeconds(), 1000*usual), false, now)
		}
	}
	if !isolated || n.inTouch.IsZero() {
		n.inTouch = now
	} else if now.Sub(n.inTouch) > reachPatience && now.Sub(n.aliveSince) > reachPatience {
		broken = cmp.Or(broken, "the leaders of its shards do not reach it")
	}
	switch {
	case broken != "":
		if n.brokenSince.IsZero() || !n.unfit(now) {
			n.brokenSince = now
		}
		l.avoid(n, broken, true, now)
	case !opening && len(n.report.GetGroups()) > 0 && !n.brokenSince.IsZero() && r.keepsUp(n):
		n.brokenSince = time.Time{}
		n.avoidance.unfit = false
	}
}

// keepsUp reports whether all of a server's replicas are as far as any has been reported.
func (r *run) keepsUp(n *node) bool {
	return !slices.ContainsFunc(n.report.GetGroups(), func(g *proto.GroupReport) bool { return g.GetJob() != r.groupJob() || g.GetVersion() < r.step() })
}

// soundOthers are the reports of a shard's replicas that serve on other nodes.
func (l *leader) soundOthers(r *run, s shardPlacement, n *node, now time.Time) (sound []*proto.GroupReport) {
	for _, m := range s.Members {
		g := r.reportOf(s, m, l.nodes)
		if m.Node != n.name && g.GetError() == "" && g.GetHasData() && l.nodes[m.Node].alive(now) {
			sound = append(sound, g)
		}
	}
	return sound
}

// writesSlowly compares a replica's quickest write with the slowest of the others, because the writes of equal, busy disks
// differ widely by their size and their place in the queue.
func writesSlowly(g *proto.GroupReport, others []*proto.GroupReport) (usual float64, slow bool) {
	for _, o := range others {
		usual = max(usual, o.GetSlowestWriteSeconds())
	}
	return usual, usual > 0 && g.GetWriteSeconds() > max(slowWrite.Seconds(), slowWriteTimes*usual)
}

// judgeMemory has replicas moved off a server that is too small for them. If no server has more room, it ends the job
// before the server ends for want of memory. Leaders refuse pushes by their own memory; this is also for the others.
func (l *leader) judgeMemory(r *run, n *node, now time.Time) {
	used := n.report.GetMemoryBytes()
	limit := n.report.GetMemoryLimit()
	n.tooSmall = false
	if !crowded(n.report, 0) && !n.report.GetMemoryFull() {
		return
	}
	replicas, _ := l.holds(n.name, now)
	switch {
	case replicas == 0 || len(n.report.GetGroups()) > int(replicas): // it has yet to close some
	case l.relievable(r, n, now):
		n.tooSmall = true
		l.avoid(n, fmt.Sprintf("its memory limit of %d bytes is too low for its share of the model", limit), true, now)
	case used > limit:
		r.fail(false, "parameter server %s needs %d bytes for its rows and a snapshot of them, its limit is %d: "+
			"train it, or restore its checkpoint, with more servers (spec.cluster.ps) and at least as many shards (spec.cluster.shards), raise --memory-limit, or give the job fewer or narrower rows", n.name, used, limit)
	}
}

// relievable reports whether a larger server can take over one of a server's replicas, or is doing so.
func (l *leader) relievable(r *run, n *node, now time.Time) bool {
	limit := n.report.GetMemoryLimit()
	if r == nil || r.placement == nil || limit == 0 {
		return false
	}
	var largest uint64
	for _, o := range l.nodes {
		other := o.report.GetMemoryLimit()
		if o.role != rolePS || other > 0 && other <= limit+limit/8 || !o.alive(now) || o.unfit(now) || l.draining[o.name] {
			continue
		}
		if largest == 0 {
			largest = r.largestShard(l.nodes)
		}
		for _, s := range r.placement.Shards {
			own, here := s.hosted(n.name)
			_, there := s.hosted(o.name)
			if here && (own.Role == leaving || !there && !o.full(largest)) {
				return true
			}
		}
	}
	return false
}
