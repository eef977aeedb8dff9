package placement

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Node is one parameter server as the planner sees it.
type Node struct {
	Name string
	// Pool it is of: the replicas of a shard are in one.
	Pool string
	// Usable nodes may get replicas: they live and are not being drained.
	Usable bool
	// Full nodes have no memory for one more replica.
	Full bool
	// Gone nodes have been dead for so long that their replicas are replaced.
	Gone bool
	// Draining nodes give their replicas away while they serve them.
	Draining bool
	// Domain is its host and zone, over which the replicas of a shard are spread.
	Domain Domain
}

// Replica is one that the plan wants: a voter, or one that is to become one.
type Replica struct {
	Node string
	// Learner has not become a voter yet.
	Learner bool
	// Lost data are damaged or gone, or differ from the others'.
	Lost bool
}

// Shard is one shard with the replicas that the plan wants.
type Shard struct {
	Replicas []Replica
	// Former are nodes that hold a replica which the plan no longer wants.
	Former []string
	// Led says that a leader serves: a majority is there to change the group.
	Led bool
}

// Reason says why a replica moves.
type Reason string

// The reasons, the most urgent first.
const (
	Lost    Reason = "its data are lost"
	Gone    Reason = "its server is gone"
	Drain   Reason = "its server is drained"
	Stray   Reason = "the shard belongs to another pool"
	Crowded Reason = "it shares a host or a zone with another replica"
	Balance Reason = "another server has fewer"
)

// Move replaces one replica of a shard by a new one, which may be on the same
// node.
type Move struct {
	Shard    int
	From, To string
	Reason   Reason
}

// InService reports whether what moves goes on serving until it has been
// replaced.
func (m Move) InService() bool {
	return m.Reason == Drain || m.Reason == Stray || m.Reason == Crowded || m.Reason == Balance
}

// movesMax bounds the shards that change at the same time: every move copies a
// shard, and training pays for it.
const movesMax = 2

// Next returns the most urgent move that may begin now, if any. A shard makes
// one move at a time, and none without a leader; a node never gets a second
// replica of a shard. A shard stays in its pool, and leaves it for another when
// too many nodes of it are drained. Within its pool it is spread over zones, then
// hosts. Balancing waits until nothing else is left to do, never worsens that spread,
// and moves one replica only between nodes of a pool whose loads differ by two or
// more: a balanced cluster stays as it is. The answer depends only on the arguments.
func Next(nodes []Node, shards []Shard) (Move, bool) {
	p := newPlanner(nodes, shards)
	for _, reason := range []Reason{Lost, Gone, Drain, Stray} {
		for i, s := range shards {
			home := p.home(s)
			for _, r := range s.Replicas {
				if p.reasonOf(r, home) != reason || !p.mayMove(s, r) {
					continue
				}
				if to, ok := p.target(s, r, reason, home); ok {
					return Move{Shard: i, From: r.Node, To: to, Reason: reason}, true
				}
			}
		}
	}
	for i, s := range shards {
		if from, to, ok := p.spread(s); ok {
			return Move{Shard: i, From: from, To: to, Reason: Crowded}, true
		}
	}
	return p.balance()
}

type planner struct {
	nodes  map[string]Node
	takers []Node // those that may get replicas, ascending by name
	shards []Shard
	held   map[string][]int // the shards of each node
	moving int
	// Of the pools: their names ascending, the nodes that are not drained, dead or
	// alive, and the replicas.
	pools []string
	stays map[string]int
	holds map[string]int
}

func newPlanner(nodes []Node, shards []Shard) *planner {
	p := &planner{nodes: map[string]Node{}, shards: shards, held: map[string][]int{}, stays: map[string]int{}, holds: map[string]int{}}
	for _, n := range nodes {
		p.nodes[n.Name] = n
		p.stays[n.Pool] += 0
		if !n.Draining {
			p.stays[n.Pool]++
		}
		if n.Usable && !n.Full {
			p.takers = append(p.takers, n)
		}
	}
	slices.SortFunc(p.takers, func(a, b Node) int { return strings.Compare(a.Name, b.Name) })
	p.pools = slices.Sorted(maps.Keys(p.stays))
	for i, s := range shards {
		if s.changing() {
			p.moving++
		}
		for _, r := range s.Replicas {
			p.held[r.Node] = append(p.held[r.Node], i)
			p.holds[p.nodes[r.Node].Pool]++
		}
	}
	return p
}

func (p *planner) load(node string) int { return len(p.held[node]) }

// changing reports whether the shard is on its way to another group.
func (s Shard) changing() bool {
	return len(s.Former) > 0 || slices.ContainsFunc(s.Replicas, func(r Replica) bool { return r.Learner })
}

func (s Shard) holds(node string) bool {
	return slices.Contains(s.Former, node) || slices.ContainsFunc(s.Replicas, func(r Replica) bool { return r.Node == node })
}

// home is the pool in which a shard's replicas should be: of the pools with
// enough nodes the one that has most of them already, and of several of those, as
// when the shard must leave its pool, the one with the least to hold. If no pool
// has enough nodes, the shard stays where most of it is.
func (p *planner) home(s Shard) string {
	has := map[string]int{}
	for _, r := range s.Replicas {
		if n, known := p.nodes[r.Node]; known {
			has[n.Pool]++
		}
	}
	better := func(a, b string) bool {
		if x, y := p.stays[a] >= len(s.Replicas), p.stays[b] >= len(s.Replicas); x != y {
			return x
		}
		if has[a] != has[b] {
			return has[a] > has[b]
		}
		return p.holds[a]*p.stays[b] < p.holds[b]*p.stays[a]
	}
	best := ""
	for i, pool := range p.pools {
		if i == 0 || better(pool, best) {
			best = pool
		}
	}
	return best
}

func (p *planner) reasonOf(r Replica, home string) Reason {
	switch n, known := p.nodes[r.Node]; {
	case r.Lost:
		return Lost
	case !known:
		return "" // not heard of yet
	case n.Gone:
		return Gone
	case n.Draining:
		return Drain
	case n.Pool != home:
		return Stray
	}
	return ""
}

// mayMove reports whether the shard may begin a move of the replica. A learner
// that fails is given up in favour of another; everything else waits.
func (p *planner) mayMove(s Shard, r Replica) bool {
	if !s.Led {
		return false
	}
	if r.Learner {
		return true
	}
	return !s.changing() && p.moving < movesMax
}

// target chooses where a replica goes: to a node of the shard's home. Lost data
// come back on the same node when it can be used: nothing else has to move then.
// If no node there will do, one of another pool does, until one at home can.
func (p *planner) target(s Shard, r Replica, reason Reason, home string) (string, bool) {
	if reason == Lost && p.nodes[r.Node].Usable {
		return r.Node, true
	}
	others := p.beside(s, r.Node)
	best, ok := p.leastCrowded(s, others, func(n Node) bool { return n.Pool == home })
	if !ok && reason != Stray {
		best, ok = p.leastCrowded(s, others, func(Node) bool { return true })
	}
	return best.Name, ok
}

// beside returns the domains of a shard's replicas that stay when the one on a node moves.
func (p *planner) beside(s Shard, node string) (others []Domain) {
	for _, r := range s.Replicas {
		if n := p.nodes[r.Node]; r.Node != node && !n.Gone && !n.Draining {
			others = append(others, n.Domain)
		}
	}
	return others
}

// leastCrowded chooses a node for one more replica of the shard; of equals, the one with
// the fewest replicas.
func (p *planner) leastCrowded(s Shard, others []Domain, allowed func(Node) bool) (best Node, ok bool) {
	for _, n := range p.takers {
		if !allowed(n) || s.holds(n.Name) {
			continue
		}
		worse := n.Domain.crowding(others) - best.Domain.crowding(others)
		if !ok || worse < 0 || worse == 0 && p.load(n.Name) < p.load(best.Name) {
			best, ok = n, true
		}
	}
	return best, ok
}

// healthy reports whether all replicas of a shard serve, so that it can afford a move that
// is not urgent.
func (p *planner) healthy(s Shard) bool {
	return s.Led && !slices.ContainsFunc(s.Replicas, func(r Replica) bool { return r.Lost || !p.nodes[r.Node].Usable })
}

// spread finds the move within a pool that lessens the crowding of a shard most.
func (p *planner) spread(s Shard) (from, to string, ok bool) {
	if s.changing() || p.moving >= movesMax || !p.healthy(s) {
		return "", "", false
	}
	most := 0
	for _, r := range s.Replicas {
		at, others := p.nodes[r.Node], p.beside(s, r.Node)
		now := at.Domain.crowding(others)
		if now == 0 {
			continue
		}
		best, found := p.leastCrowded(s, others, func(n Node) bool { return n.Pool == at.Pool })
		if gain := now - best.Domain.crowding(others); found && gain > 0 && cmp.Or(gain-most, p.load(r.Node)-p.load(from)) > 0 {
			from, to, most = r.Node, best.Name, gain
		}
	}
	return from, to, most > 0
}

// balance moves one replica from a node with many to one with few of its pool.
func (p *planner) balance() (Move, bool) {
	if p.moving > 0 || slices.ContainsFunc(p.shards, func(s Shard) bool { return !p.healthy(s) }) {
		return Move{}, false
	}
	var byLoad []string
	for _, n := range p.nodes {
		if n.Usable {
			byLoad = append(byLoad, n.Name)
		}
	}
	slices.SortFunc(byLoad, func(a, b string) int {
		return cmp.Or(p.load(a)-p.load(b), strings.Compare(a, b))
	})
	for _, from := range slices.Backward(byLoad) {
		for _, to := range byLoad {
			if p.load(from)-p.load(to) < 2 {
				break
			}
			if p.nodes[to].Full || p.nodes[to].Pool != p.nodes[from].Pool {
				continue
			}
			for _, i := range p.held[from] {
				if p.shards[i].holds(to) {
					continue
				}
				if others := p.beside(p.shards[i], from); p.nodes[to].Domain.crowding(others) <= p.nodes[from].Domain.crowding(others) {
					return Move{Shard: i, From: from, To: to, Reason: Balance}, true
				}
			}
		}
	}
	return Move{}, false
}
