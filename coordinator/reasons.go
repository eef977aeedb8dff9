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
	var all []string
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
