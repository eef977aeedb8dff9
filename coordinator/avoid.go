package coordinator

import (
	"slices"
	"time"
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
