package coordinator

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// reasonsMax bounds how many reasons are told at once.
const reasonsMax = 3

// reasons is what servers and workers say they wait for, or why a replica is out of
// service, behind what is told already.
func (l *leader) reasons(r *run, told string, now time.Time) string {
	first := l.goneReplicas(r, told, now) // the causes go before those who wait for them
	var all []string
	for _, n := range l.nodes {
		if !n.alive(now) {
			continue
		}
		w := n.worker(r.id())
		avoided := ""
		if n.avoided(now) {
			avoided = n.avoidance.why
		}
		if culprit := l.culprit(r, n, now); culprit != "" && (avoided == "" || !strings.Contains(told, avoided)) {
			first = append(first, culprit)
		}
		if w.GetWaiting() != "" && w.GetWaiting() != avoided {
			all = append(all, n.name+": "+w.GetWaiting())
		}
		if has := w.GetData().GetDigest(); has != "" && r.position.Digest != "" && has != r.position.Digest {
			all = append(all, n.name+": its data differ from those that the job began with")
		}
		for _, g := range n.report.GetGroups() {
			if why := g.GetError() + g.GetWaiting(); g.GetJob() == r.groupJob() && why != "" && why != avoided && !strings.Contains(told, why) {
				all = append(all, fmt.Sprintf("%s, shard %d: %s", n.name, g.GetShard(), why))
			}
		}
	}
	if l.upgrading(now) {
		all = append(all, "paused until all pods have the same version of fathom")
	} else if mixed := l.mixed(now); mixed != "" {
		all = append(all, mixed)
	}
	slices.Sort(first)
	slices.Sort(all)
	all = append(first, all...)
	if len(all) == 0 {
		return ""
	}
	more := ""
	if n := len(all) - reasonsMax; n > 0 {
		all, more = all[:reasonsMax], fmt.Sprintf("; and %d more", n)
	}
	return " (" + strings.Join(all, "; ") + more + ")"
}

// culprit says what is wrong with a living node; empty: nothing.
func (l *leader) culprit(r *run, n *node, now time.Time) string {
	if n.avoided(now) {
		return n.name + " is avoided: " + n.avoidance.why
	}
	if r == nil || n.role != roleWorker {
		return ""
	}
	lanes, helped := r.lanes.Share(n.name)
	switch speed := r.lanes.Speed(n.name); {
	case helped:
		return n.name + " is late, so others compute its lanes too"
	case speed >= slowSpeed:
		return ""
	case r.lanes.SetsPace(n.name):
		return fmt.Sprintf("%s sets the pace, at %.0f%% of the usual speed", n.name, 100*speed)
	default:
		return fmt.Sprintf("%s has %.0f%% of the usual speed, and %d of %d lanes", n.name, 100*speed, lanes, r.job.Spec.Train.Lanes)
	}
}

// slowSpeed is the share of the usual speed below which a worker is named.
const slowSpeed = 0.7

// shortShards counts the shards that have fewer replicas in service than the job asks for.
func (l *leader) shortShards(r *run, now time.Time) (short int) {
	if r == nil || r.placement == nil || !r.placement.Formed {
		return 0
	}
	for _, s := range r.placement.Shards {
		serving := count(s.Members, func(m member) bool {
			g := r.reportOf(s, m, l.nodes)
			return m.votes() && g != nil && g.GetError() == "" && !g.GetLeaderless() && l.nodes[m.Node].alive(now)
		})
		if serving < r.job.Spec.Cluster.Replicas {
			short++
		}
	}
	return short
}

// goneReplicas names the dead servers that a run has replicas on. It trains without them, but may not survive the next loss.
func (l *leader) goneReplicas(r *run, told string, now time.Time) (all []string) {
	if r.placement == nil {
		return nil
	}
	shards := map[string]int{}
	short := 0 // shards that have begun without a replica
	for _, s := range r.placement.Shards {
		if len(s.Members) < r.job.Spec.Cluster.Replicas {
			short++
		}
		for _, m := range s.Members {
			n := l.nodes[m.Node]
			if m.wanted() && (n != nil && !n.alive(now) || n == nil && now.Sub(l.elected) > nodeTTL) {
				shards[m.Node]++
			}
		}
	}
	for _, n := range l.nodes {
		if short > 0 && n.role == rolePS && !n.alive(now) {
			shards[n.name] = max(short, shards[n.name])
		}
	}
	if short > 0 && len(shards) == 0 {
		return []string{fmt.Sprintf("%d of %d shards lack a replica, for want of a server", short, len(r.placement.Shards))}
	}
	for name, n := range shards {
		if gone := name + " is gone"; !strings.Contains(told, gone) {
			all = append(all, fmt.Sprintf("%s, so %d of %d shards lack a replica", gone, n, len(r.placement.Shards)))
		}
	}
	return all
}
