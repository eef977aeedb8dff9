package coordinator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto/control"
)

// namedMax bounds how many nodes of one build are named.
const namedMax = 3

// mixed says which builds of fathom the living servers and workers are, when they are not all of
// one; else "". Builds may differ in a bit or in what they tell each other, which ends a job that
// runs on both or lets it wait. The caller holds mu.
func (l *leader) mixed(now time.Time) string {
	of := map[string][]string{}
	for _, n := range l.nodes {
		if n.alive(now) {
			build := cmp.Or(n.report.GetBuild(), "an earlier version")
			of[build] = append(of[build], n.name)
		}
	}
	if len(of) < 2 {
		return ""
	}
	var all []string
	for _, build := range slices.Sorted(maps.Keys(of)) {
		names := slices.Sorted(slices.Values(of[build]))
		if more := len(names) - namedMax; more > 0 {
			names = append(names[:namedMax], fmt.Sprintf("%d more", more))
		}
		all = append(all, fmt.Sprintf("%s (%s)", build, strings.Join(names, ", ")))
	}
	return "servers and workers are of different versions of fathom, under which a job may stop or wait: " + strings.Join(all, ", ") + ". Upgrade between jobs"
}

// upgrading reports whether jobs pause for Config.OneVersion. The caller holds mu.
func (l *leader) upgrading(now time.Time) bool {
	if !l.cfg.OneVersion {
		return false
	}
	for _, n := range l.nodes {
		if n.alive(now) && n.report.GetBuild() != control.Build() {
			return true
		}
	}
	return false
}
