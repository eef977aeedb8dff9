package coordinator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/coordinator/placement"
)

// SetZones tells the zones of hosts, for parameter servers that report a host but no zone. It
// replaces what was told before. It may be called at any time; a coordinator that does not
// lead keeps the zones for when it does.
func (s *Service) SetZones(zoneOfHost map[string]string) {
	s.zones.Store(new(maps.Clone(zoneOfHost)))
}

// domainOf is the host and the zone of a node, as far as they are known.
func (l *leader) domainOf(n *node) placement.Domain {
	d := placement.Domain{Host: n.report.GetHost(), Zone: n.report.GetZone()}
	if d.Host != "" && d.Zone == "" {
		if zones := l.zones.Load(); zones != nil {
			d.Zone = (*zones)[d.Host]
		}
	}
	return d
}

// concentrated lists, for every replicated shard that has a majority on one host or in one
// zone, that host or zone. A zone counts only if the servers are in several.
func (l *leader) concentrated(r *run) (hosts, zones []string) {
	replicas := r.job.Spec.Cluster.Replicas
	if r.placement == nil || replicas < 2 {
		return nil, nil
	}
	first, several := "", false
	for _, n := range l.nodes {
		zone := l.domainOf(n).Zone
		first = cmp.Or(first, zone)
		several = several || zone != "" && zone != first
	}
	var held []placement.Domain
	for _, s := range r.placement.Shards {
		held = held[:0]
		for _, m := range s.Members {
			if n := l.nodes[m.Node]; n != nil && m.votes() {
				held = append(held, l.domainOf(n))
			}
		}
		majority := placement.Majority(held, replicas)
		if majority.Host != "" {
			hosts = append(hosts, majority.Host)
		}
		if majority.Zone != "" && several {
			zones = append(zones, majority.Zone)
		}
	}
	return hosts, zones
}

// domainWarning is the part of a job's detail that says which single loss would stop it.
func (l *leader) domainWarning(r *run) string {
	hosts, zones := l.concentrated(r)
	where, names := "on one host", hosts
	if len(hosts) == 0 {
		where, names = "in one zone", zones
	}
	shards := len(names)
	if shards == 0 {
		return ""
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) > reasonsMax {
		names = append(names[:reasonsMax], "...")
	}
	return fmt.Sprintf("; warning: %d of %d shards have most of their replicas %s (%s) and would not survive its loss",
		shards, len(r.placement.Shards), where, strings.Join(names, ", "))
}
