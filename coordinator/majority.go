package coordinator

import (
	"fmt"
	"slices"
	"time"
)

// A job must not wait for one server. It begins on a majority of them, if need be with fewer replicas of each
// shard, and gets the others when there are servers for them.

// serverPatience is how long a job waits for a missing server, which may only be restarting.
const serverPatience = 15 * time.Second

// makesDo reports whether a job may begin without the servers that are missing.
func (l *leader) makesDo(now time.Time) bool {
	patience := min(serverPatience, l.cfg.ReplaceAfter)
	for _, n := range l.nodes {
		if n.role == rolePS && !n.alive(now) && now.Sub(n.heard) < patience {
			return false
		}
	}
	if l.follower.Name() == "" {
		patience = l.cfg.ReplaceAfter // the machines of a new cluster come one by one
	}
	return now.Sub(l.elected) > patience
}

// choose returns the servers for new shards with so many replicas. It would rather have a replica less than one on a server that cannot keep it.
func (l *leader) choose(names []string, replicas int, now time.Time) []string {
	if sound := l.preferred(names, 0, now); replicasOn(l.pools(sound)) >= replicas {
		return sound
	}
	fit := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return l.nodes[name].unfit(now) })
	if replicasOn(l.pools(fit)) > replicas/2 {
		return fit
	}
	return names
}

// pools sorts servers by their pools.
func (l *leader) pools(names []string) map[string][]string {
	pools := map[string][]string{}
	for _, name := range names {
		pool := l.nodes[name].report.GetPool()
		pools[pool] = append(pools[pool], name)
	}
	return pools
}

// goneMember names a server that new shards wait for in vain; empty: there is none.
func (l *leader) goneMember(r *run, now time.Time) string {
	takers, _ := l.takers(now)
	if len(takers) < l.serversAwaited(r, now) {
		return ""
	}
	chosen := l.choose(takers, r.job.Spec.Cluster.Replicas, now)
	patience := nodeTTL
	if len(chosen) < r.job.Spec.Cluster.Replicas {
		patience = min(serverPatience, l.cfg.ReplaceAfter)
	}
	for i, s := range r.placement.Shards {
		for _, m := range s.Members {
			n := l.nodes[m.Node]
			switch {
			case slices.Contains(chosen, m.Node):
			case n == nil || !n.alive(now):
				if l.gone(m.Node, now) || l.makesDo(now) {
					return m.Node
				}
			case n.tooSmall, n.brokenFor(now) > patience, l.draining[m.Node] && !r.shards[i].ready[m.Node]:
				return m.Node
			}
		}
	}
	return ""
}

// replicasOn returns how many replicas a shard can have on some pools of servers.
func replicasOn(pools map[string][]string) (replicas int) {
	for _, names := range pools {
		replicas = max(replicas, len(names))
	}
	return replicas
}

// complete adds a learner to a shard that began with too few replicas.
func (l *leader) complete(r *run, s *shardPlacement, now time.Time) (news []string) {
	if len(s.Members) >= r.job.Spec.Cluster.Replicas || s.changing() || r.ended() {
		return nil
	}
	takers, _ := l.takers(now)
	for _, name := range takers {
		n := l.nodes[name]
		if pool := n.report.GetPool(); pool == s.Members[0].Pool && !n.unfit(now) && !slices.ContainsFunc(s.Members, func(m member) bool { return m.Node == name }) {
			s.Numbered++
			s.Members = append(s.Members, member{Node: name, Replica: s.Numbered, Address: n.address, Pool: pool, Role: learning})
			return []string{fmt.Sprintf("shard %d: its missing replica is added on %s", s.ID, name)}
		}
	}
	return nil
}
