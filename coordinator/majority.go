package coordinator

import (
	"fmt"
	"slices"
	"time"
)

// A follower must not wait for one server. Its next job begins on a majority of them, if need be with fewer replicas of each
// shard, and gets the others when there are servers for them.

// serverPatience is how long a follower's job waits for a missing server, which may only be restarting.
const serverPatience = 15 * time.Second

// makesDo reports whether a job may begin without the servers that are missing.
func (l *leader) makesDo(now time.Time) bool {
	for _, n := range l.nodes {
		if n.role == rolePS && !n.alive(now) && now.Sub(n.heard) < serverPatience {
			return false
		}
	}
	return l.follower.Name() != "" && now.Sub(l.elected) > serverPatience
}

// replicasOn returns how many replicas each shard begins with on some pools of servers: at least a majority of the job's.
func replicasOn(pools map[string][]string, wanted int) (replicas int) {
	for _, names := range pools {
		replicas = max(replicas, len(names))
	}
	return min(max(replicas, wanted/2+1), wanted)
}

// complete adds a learner to a shard that began with too few replicas.
func (l *leader) complete(r *run, s *shardPlace, now time.Time) (news []string) {
	if len(s.Members) >= r.job.Spec.Cluster.Replicas || s.changing() || r.ended() {
		return nil
	}
	takers, _ := l.takers(now)
	for _, name := range takers {
		n := l.nodes[name]
		if pool := n.report.GetPool(); pool == s.Members[0].Pool && !slices.ContainsFunc(s.Members, func(m member) bool { return m.Node == name }) {
			s.Numbered++
			s.Members = append(s.Members, member{Node: name, Replica: s.Numbered, Address: n.address, Pool: pool, Role: learning})
			return []string{fmt.Sprintf("shard %d: its missing replica is added on %s", s.ID, name)}
		}
	}
	return nil
}
