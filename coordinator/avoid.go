package coordinator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto"
)

// A node that lives but has a fault of its own is avoided: it gets no lanes, leaderships or replicas while others can take them.
// That is in memory only, so a new leader, or a new process of the node, begins without prejudice.

const (
	// A node is tried again avoidMin after its fault was last seen. If the fault returns, that time doubles, up to avoidMax.
	avoidMin = 10 * time.Second
	avoidMax = 15 * time.Minute
	// reachPatience is how long workers may take to notice that a server is back.
	reachPatience = 5 * time.Second
	// A disk is slow if its writes take slowWrite, and slowWriteTimes as long as those of the shard's other replicas.
	slowWrite      = 25 * time.Millisecond
	slowWriteTimes = 5
)

// avoidance is why a node is avoided, or last was.
type avoidance struct {
	why   string
	until time.Time
	spell time.Duration
	// unfit says that the node cannot do the job's work at all, and is not merely the worse choice.
	unfit bool
}

func (n *node) avoided(now time.Time) bool { return now.Before(n.avoidance.until) }
func (n *node) unfit(now time.Time) bool   { return n.avoided(now) && n.avoidance.unfit }

// brokenFor is how long replicas have been out of service on a server.
func (n *node) brokenFor(now time.Time) time.Duration {
	if n.brokenSince.IsZero() || !n.unfit(now) {
		return 0
	}
	return now.Sub(n.brokenSince)
}

// avoid notes that a node has a fault now.
func (l *leader) avoid(n *node, why string, unfit bool, now time.Time) {
	a := &n.avoidance
	if !n.avoided(now) {
		if now.Sub(a.until) > avoidMax {
			a.spell = 0
		}
		a.spell = min(max(avoidMin, 2*a.spell), avoidMax)
		l.log.Warn("a node is avoided", "node", n.name, "reason", why)
	}
	if unfit || !n.unfit(now) {
		a.why = why
		a.unfit = unfit
		a.until = now.Add(a.spell)
	}
}

// preferred leaves out the avoided ones of some living nodes, unless fewer than are needed would be left.
func (l *leader) preferred(names []string, needed int, now time.Time) []string {
	sound := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return l.nodes[name].avoided(now) })
	if len(sound) < needed {
		return names
	}
	return sound
}

// judgeWorker looks for faults in a worker's newest report.
func (l *leader) judgeWorker(r *run, n *node, now time.Time) {
	w := n.worker(r.id())
	if f := w.GetFailure(); f != nil {
		l.noteFailure(r, n, f, now)
	}
	workers := l.live(roleWorker, now)
	reads := func(o *node) bool { return o.worker(r.id()).GetData() != nil && o.worker(r.id()).GetOutage() == "" }
	if w.GetOutage() != "" && slices.ContainsFunc(workers, reads) {
		l.avoid(n, w.GetOutage(), false, now)
	}
	cutOff := slices.DeleteFunc(slices.Clone(w.GetUnreachable()), func(name string) bool {
		s := l.nodes[name]
		return s == nil || now.Sub(s.heard) > streamGrace || now.Sub(s.aliveSince) < reachPatience
	})
	for _, name := range cutOff {
		agree := 0
		for _, o := range workers {
			if slices.Contains(o.worker(r.id()).GetUnreachable(), name) {
				agree++
			}
		}
		// Of the two ends of one broken link, a replicated server is the cheaper one to do without.
		if 2*agree > len(workers) || len(cutOff) == 1 && r.job.Spec.Cluster.Replicas > 1 {
			l.avoid(l.nodes[name], fmt.Sprintf("%d of %d workers cannot reach it, such as %s", agree, len(workers), n.name), false, now)
		} else {
			l.avoid(n, "it cannot reach "+strings.Join(cutOff, ", "), false, now)
		}
	}
}

// failures are the errors that workers have had since the job last advanced.
type failures struct {
	of map[string]failure
	// at is where the job was when it last advanced.
	at       headway
	advanced time.Time
}

type failure struct {
	*proto.Failure
	since time.Time
}

// noteFailure takes the work from a worker that has failed at it. The job fails if no other worker could do better.
func (l *leader) noteFailure(r *run, n *node, f *proto.Failure, now time.Time) {
	if !f.GetLocal() {
		r.fail(f.GetInput(), "%s: %s", n.name, f.GetMessage())
	} else if !n.unfit(now) {
		r.failures.of[n.name] = failure{f, now}
		l.avoid(n, f.GetMessage(), true, now)
	}
}

// judgeFailures fails the job if its workers agree that it cannot be done.
func (l *leader) judgeFailures(r *run, now time.Time) {
	all := r.failures.of
	if at := r.headway(); at != r.failures.at { // reports of earlier progress may still be on their way
		r.failures.at = at
		r.failures.advanced = now
		maps.DeleteFunc(all, func(_ string, f failure) bool { return now.Sub(f.since) > nodeTTL })
	}
	if len(all) == 0 {
		return
	}
	name := slices.MaxFunc(slices.Sorted(maps.Keys(all)), func(a, b string) int { return all[a].since.Compare(all[b].since) })
	last := all[name]
	workers := l.live(roleWorker, now)
	failed := 0
	for _, n := range workers {
		if all[n.name].Failure != nil {
			failed++
		}
	}
	switch waited := now.Sub(last.since); {
	case failed == 0:
		return
	case failed == len(workers):
		// Others may be about to join.
		if waited < nodeTTL && (failed < r.job.Spec.Cluster.Workers || l.settling(r, now)) {
			return
		}
	case 2*failed <= len(workers) || r.position.digest != "" || !r.firstInspected.IsZero() || now.Sub(r.failures.advanced) < silentInspection:
		return
	}
	r.fail(last.GetInput(), "%s: %s", name, last.GetMessage())
}

// silentInspection is how long the other workers may show no progress with data that most have refused.
const silentInspection = time.Minute

// judgeServer looks for faults in a server's newest report.
func (l *leader) judgeServer(r *run, n *node, now time.Time) {
	if r.place == nil {
		n.inTouch = time.Time{}
		return
	}
	l.judgeMemory(r, n, now)
	broken := ""
	opening := false
	isolated := false
	for i := range r.place.Shards {
		s := &r.place.Shards[i]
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
func (l *leader) soundOthers(r *run, s *shardPlace, n *node, now time.Time) (sound []*proto.GroupReport) {
	for _, m := range s.Members {
		g := r.reportOf(s, m, l.nodes)
		if m.Node != n.name && g.GetError() == "" && g.GetHasData() && l.nodes[m.Node].alive(now) {
			sound = append(sound, g)
		}
	}
	return sound
}

// writesSlowly compares a replica's disk with the slowest of the others.
func writesSlowly(g *proto.GroupReport, others []*proto.GroupReport) (usual float64, slow bool) {
	for _, o := range others {
		usual = max(usual, o.GetWriteSeconds())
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
	if r == nil || r.place == nil || limit == 0 {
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
		for i := range r.place.Shards {
			own, here := r.place.Shards[i].hosted(n.name)
			_, there := r.place.Shards[i].hosted(o.name)
			if here && (own.Role == leaving || !there && !o.full(largest)) {
				return true
			}
		}
	}
	return false
}
