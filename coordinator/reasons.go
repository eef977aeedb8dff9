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
	all := l.goneReplicas(r, told, now)
	for _, n := range l.nodes {
		if !n.alive(now) {
			continue
		}
		w := n.worker(r.id())
		if w.GetWaiting() != "" {
			all = append(all, n.name+": "+w.GetWaiting())
		}
		if has := w.GetData().GetDigest(); has != "" && r.position.digest != "" && has != r.position.digest {
			all = append(all, n.name+": its data differ from those that the job began with")
		}
		for _, g := range n.report.GetGroups() {
			if why := g.GetError() + g.GetWaiting(); g.GetJob() == r.groupJob() && why != "" && !strings.Contains(told, why) {
				all = append(all, fmt.Sprintf("%s, shard %d: %s", n.name, g.GetShard(), why))
			}
		}
	}
	if l.upgrading(now) {
		all = append(all, "paused until all pods have the same version of fathom")
	} else if mixed := l.mixed(now); mixed != "" {
		all = append(all, mixed)
	}
	if len(all) == 0 {
		return ""
	}
	slices.Sort(all)
	more := ""
	if n := len(all) - reasonsMax; n > 0 {
		all, more = all[:reasonsMax], fmt.Sprintf("; and %d more", n)
	}
	return " (" + strings.Join(all, "; ") + more + ")"
}

// goneReplicas names the dead servers that a run has replicas on. It trains without them, but may not survive the next loss.
func (l *leader) goneReplicas(r *run, told string, now time.Time) (all []string) {
	if r.place == nil {
		return nil
	}
	shards := map[string]int{}
	for _, s := range r.place.Shards {
		for _, m := range s.Members {
			n := l.nodes[m.Node]
			if m.wanted() && (n != nil && !n.alive(now) || n == nil && now.Sub(l.elected) > nodeTTL) {
				shards[m.Node]++
			}
		}
	}
	for name, n := range shards {
		if gone := name + " is gone"; !strings.Contains(told, gone) {
			all = append(all, fmt.Sprintf("%s, so %d of %d shards lack a replica", gone, n, len(r.place.Shards)))
		}
	}
	return all
}
