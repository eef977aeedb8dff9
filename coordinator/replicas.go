package coordinator

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/coordinator/placement"
	"github.com/fathom-train/fathom/proto"
)

const (
	// catchUpRound is how fast a learner must reach what its leader had applied
	// when the round began: then it is near enough to count for majorities.
	catchUpRound = 2 * time.Second
	// leadersStable is how long nothing may have changed about who leads before
	// leaderships are moved for the sake of balance.
	leadersStable = 3 * time.Second
)

// roles maps a stored role to the wire's.
var roles = map[string]proto.Role{
	"": proto.Role_ROLE_VOTER, learning: proto.Role_ROLE_LEARNER,
	leaving: proto.Role_ROLE_LEAVING, lost: proto.Role_ROLE_LOST,
}

// id names a replica as servers do in their reports (replica.Member.ID).
func (m member) id() string {
	if m.Replica == 0 {
		return m.Node
	}
	return fmt.Sprintf("%s#%d", m.Node, m.Replica)
}

// wanted reports whether the member is to stay, votes whether it may lead
// and answer.
func (m member) wanted() bool { return m.Role == "" || m.Role == learning }
func (m member) votes() bool  { return m.Role == "" || m.Role == leaving }

// hosted returns the replica of the shard that a node is to host.
func (s shardPlacement) hosted(node string) (member, bool) {
	i := slices.IndexFunc(s.Members, func(m member) bool { return m.Node == node && m.Role != lost })
	if i < 0 {
		return member{}, false
	}
	return s.Members[i], true
}

// changing reports whether the group is not what it is to be yet.
func (s shardPlacement) changing() bool {
	return slices.ContainsFunc(s.Members, func(m member) bool { return m.Role != "" })
}

// reportOf is what a member's server reports of exactly this replica, or nil.
func (r *run) reportOf(s shardPlacement, m member, nodes map[string]*node) *proto.GroupReport {
	n := nodes[m.Node]
	if n == nil {
		return nil
	}
	if g := n.group(r.groupJob(), uint32(s.ID)); g.GetReplica() == m.Replica {
		return g
	}
	return nil
}

// round is one round of a learner's catching up.
type round struct {
	since time.Time
	goal  uint64 // what the leader had applied then
}

// moveReplicas takes the replicas one step nearer to where they should be, or
// returns nil. What it decides is stored before anybody is told: the stored
// place is what is wanted, the raft groups follow it, one change at a time. A lost
// member is removed before its successor votes, because a majority that counts a dead
// member is harder to reach. A leaving one stays in service until then.
func (l *leader) moveReplicas(r *run, now time.Time) *write {
	if r.placement == nil || !r.placement.Formed {
		return nil
	}
	next := r.placement.clone()
	var news []string
	for i := range next.Shards {
		news = slices.Concat(news, l.advance(r, &next.Shards[i], now), l.complete(r, &next.Shards[i], now))
	}
	if m, ok := l.nextMove(r, next, now); ok {
		news = append(news, l.begin(&next.Shards[m.Shard], m))
	}
	if len(news) == 0 {
		return nil
	}
	next.MapVersion++
	w := l.setPlacement(r, next)
	return w.then(func() {
		for _, n := range news {
			l.log.Info("replicas change", "job", r.name, "change", n)
		}
	})
}

// nextMove is the most urgent move of a replica. An avoided server gets one only if that is needed, and no other can take it.
func (l *leader) nextMove(r *run, p *jobPlacement, now time.Time) (placement.Move, bool) {
	nodes := l.placementNodes(r, now)
	shards := l.placementShards(r, p, now)
	sound := slices.Clone(nodes)
	for i, n := range sound {
		sound[i].Full = n.Full || n.Usable && l.nodes[n.Name].avoided(now)
	}
	m, ok := placement.Next(sound, shards)
	if ok || slices.Equal(sound, nodes) {
		return m, ok
	}
	m, ok = placement.Next(nodes, shards)
	return m, ok && (!m.InService() || m.Reason == placement.Drain)
}

// advance goes on with a change that is under way.
func (l *leader) advance(r *run, s *shardPlacement, now time.Time) (news []string) {
	if !s.changing() {
		return nil
	}
	led, ok := s.hosted(r.leaderOf(*s, l.nodes, now))
	if !ok {
		return nil
	}
	at := r.reportOf(*s, led, l.nodes)
	if at == nil {
		return nil
	}
	for i, m := range s.Members {
		if m.Role == learning && r.caughtUp(*s, m, r.reportOf(*s, m, l.nodes), at.GetAppliedIndex(), now) {
			s.Members[i].Role = ""
			news = append(news, fmt.Sprintf("shard %d: %s has caught up and becomes a voter", s.ID, m.Node))
		}
	}
	if len(news) > 0 {
		return news
	}
	var want []string
	for _, m := range s.Members {
		if m.Role == learning {
			return nil
		}
		if m.wanted() {
			want = append(want, m.id())
		}
	}
	slices.Sort(want)
	if len(at.GetLearners()) > 0 || !slices.Equal(want, at.GetVoters()) {
		return nil
	}
	var former []string
	s.Members = slices.DeleteFunc(s.Members, func(m member) bool {
		if !m.wanted() {
			former = append(former, m.id())
		}
		return !m.wanted()
	})
	return []string{fmt.Sprintf("shard %d: %s is no longer a member", s.ID, strings.Join(former, ", "))}
}

// caughtUp judges a learner: within one round it must reach what the leader
// had applied when the round began.
func (r *run) caughtUp(s shardPlacement, m member, g *proto.GroupReport, leader uint64, now time.Time) bool {
	rounds := r.shards[s.ID].rounds
	if g == nil || g.GetError() != "" || !g.GetConfigured() || !g.GetHasData() {
		return false
	}
	began, ok := rounds[m.id()]
	if ok && g.GetAppliedIndex() < began.goal {
		return false
	}
	if ok && now.Sub(began.since) <= catchUpRound {
		delete(rounds, m.id())
		return true
	}
	rounds[m.id()] = round{since: now, goal: leader}
	return false
}

// largestShard is the bytes of its state.
func (r *run) largestShard(nodes map[string]*node) (largest uint64) {
	for _, g := range r.newest(nodes) {
		var bytes uint64
		for _, t := range g.GetTables() {
			bytes += t.GetStateBytes()
		}
		largest = max(largest, bytes)
	}
	return largest
}

// placementNodes describes the servers. One that has not been heard of since this
// leader was elected may still come back.
func (l *leader) placementNodes(r *run, now time.Time) []placement.Node {
	nodes := map[string]placement.Node{}
	largest := r.largestShard(l.nodes)
	for _, n := range l.nodes {
		if n.role != rolePS {
			continue
		}
		alive := n.alive(now)
		drains := l.draining[n.name] || n.tooSmall && n.unfit(now)
		nodes[n.name] = placement.Node{Name: n.name, Pool: n.report.GetPool(), Domain: l.domainOf(n), Usable: alive && !drains && !n.unfit(now),
			Full: n.full(largest), Draining: alive && drains, Gone: !alive && n.dead && now.Sub(n.deadSince) > l.cfg.ReplaceAfter}
	}
	for _, s := range r.placement.Shards {
		for _, m := range s.Members {
			if _, known := nodes[m.Node]; !known && now.Sub(l.elected) > l.cfg.ReplaceAfter {
				nodes[m.Node] = placement.Node{Name: m.Node, Pool: m.Pool, Gone: true}
			}
		}
	}
	return slices.SortedFunc(maps.Values(nodes), func(a, b placement.Node) int { return strings.Compare(a.Name, b.Name) })
}

func (l *leader) placementShards(r *run, p *jobPlacement, now time.Time) []placement.Shard {
	shards := make([]placement.Shard, len(p.Shards))
	for i, s := range p.Shards {
		shards[i].Led = (r.shards[s.ID].configured || r.ended()) && r.leaderOf(s, l.nodes, now) != ""
		for _, m := range s.Members {
			if !m.wanted() {
				shards[i].Former = append(shards[i].Former, m.Node)
				continue
			}
			g := r.reportOf(s, m, l.nodes)
			givenUp := (g.GetError() != "" || g.GetLeaderless()) && l.nodes[m.Node].brokenFor(now) > l.cfg.ReplaceAfter
			shards[i].Replicas = append(shards[i].Replicas, placement.Replica{Node: m.Node, Learner: m.Role == learning,
				Lost: g.GetLost() || givenUp || r.shards[s.ID].diverged[m.id()]})
		}
	}
	return shards
}

// begin notes a move in the stored place.
func (l *leader) begin(s *shardPlacement, m placement.Move) string {
	i := slices.IndexFunc(s.Members, func(o member) bool { return o.wanted() && o.Node == m.From })
	s.Members[i].Role = lost
	if m.InService() {
		s.Members[i].Role = leaving
	}
	s.Numbered++
	s.Members = append(s.Members, member{Node: m.To, Replica: s.Numbered, Address: l.nodes[m.To].address,
		Pool: l.nodes[m.To].report.GetPool(), Role: learning})
	return fmt.Sprintf("shard %d: its replica on %s is replaced by one on %s, because %s", s.ID, m.From, m.To, m.Reason)
}

// leaders returns, by shard, which node should lead in place of the one that
// does; see placement.Leaders.
func (l *leader) leaders(r *run, now time.Time) []string {
	shards := make([]placement.Led, len(r.placement.Shards))
	var seen []string
	for i, s := range r.placement.Shards {
		shards[i].Leader = r.leaderOf(s, l.nodes, now)
		seen = append(seen, shards[i].Leader)
		for _, m := range s.Members {
			n := l.nodes[m.Node]
			if g := r.reportOf(s, m, l.nodes); m.Role == "" && n != nil && n.alive(now) && !l.draining[m.Node] &&
				g != nil && g.GetError() == "" && g.GetConfigured() && !r.shards[s.ID].diverged[m.id()] {
				shards[i].Candidates = append(shards[i].Candidates, m.Node)
			}
		}
		shards[i].Candidates = l.preferred(shards[i].Candidates, 1, now)
	}
	if !slices.Equal(seen, r.leadersSeen) {
		r.leadersSeen, r.leadersSince = seen, now
	}
	if !r.placement.Formed || r.ended() || now.Sub(r.leadersSince) < leadersStable || slices.Contains(seen, "") {
		return make([]string, len(shards))
	}
	return placement.Leaders(shards)
}
