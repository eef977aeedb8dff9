// Package placement decides which parameter servers hold which shards. It is
// pure: names in, names out.
package placement

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// ErrNotEnoughNodes says that a shard's replicas would have to share a node.
var ErrNotEnoughNodes = errors.New("not enough parameter servers")

// Place returns, for each of the shards, the nodes of its replicas. The first
// node of a shard is the one that should lead it. The nodes come by pool: all
// replicas of a shard are in one (see Shares). Kubernetes updates and evicts pools
// independently, so a shard in two of them could lose a node of each at a time.
//
// Every node of a pool gets the same number of replicas, give or take one, and
// the same number of firsts as far as the replicas allow. The answer depends only
// on the set of names: nodes that leave and come back, in any order, are placed
// as before.
//
// domains has the host and the zone of the nodes for which they are known. Place spreads every shard
// over as many zones, and then hosts, as its pool has. Even loads come second: the only
// node of a zone may get a replica of every shard.
func Place(pools map[string][]string, domains map[string]Domain, shards, replicas int) ([][]string, error) {
	if shards < 1 || replicas < 1 {
		return nil, fmt.Errorf("place %d shards of %d replicas: both must be at least 1", shards, replicas)
	}
	circles := map[string]*circle{}
	sizes := map[string]int{}
	var all []string
	most := 0
	for name, nodes := range pools {
		nodes = slices.Compact(slices.Sorted(slices.Values(nodes)))
		circles[name], sizes[name] = &circle{nodes: nodes, domains: domains, load: map[string]int{}, firsts: map[string]int{}}, len(nodes)
		all = append(all, nodes...)
		most = max(most, len(nodes))
	}
	placed := make([][]string, shards)
	shares := Shares(sizes, shards, replicas)
	if len(shares) == 0 {
		slices.Sort(all)
		one := ""
		if len(pools) > 1 {
			one = " in one pool"
		}
		return nil, fmt.Errorf("%w: %d replicas of every shard need %d%s, %d missing (have %s)",
			ErrNotEnoughNodes, replicas, replicas, one, replicas-most, cmp.Or(strings.Join(all, ", "), "none"))
	}
	s := 0
	for _, name := range slices.Sorted(maps.Keys(shares)) {
		first := s
		for range shares[name] {
			placed[s] = circles[name].take(replicas)
			s++
		}
		circles[name].even(placed[first:s])
		evenFirsts(placed[first:s])
	}
	return placed, nil
}

// Shares says how many of the shards each pool gets, by its number of nodes: in
// proportion, so that the fullest node has as few as can be. A pool with fewer
// nodes than a shard has replicas gets none and is left out.
func Shares(sizes map[string]int, shards, replicas int) map[string]int {
	shares := map[string]int{}
	for name, n := range sizes {
		if n >= replicas {
			shares[name] = 0
		}
	}
	names := slices.Sorted(maps.Keys(shares))
	if len(names) == 0 {
		return nil
	}
	for range shards {
		best := slices.MinFunc(names, func(a, b string) int { return (shares[a]+1)*sizes[b] - (shares[b]+1)*sizes[a] })
		shares[best]++
	}
	return shares
}

// circle hands out the nodes of a pool in turn, which keeps their loads within
// one of each other. It skips a node if another is less crowded; see Domain.
type circle struct {
	nodes   []string
	domains map[string]Domain
	next    int
	load    map[string]int
	firsts  map[string]int
}

func (c *circle) take(replicas int) []string {
	members := make([]string, replicas)
	var taken []Domain
	lead := 0
	for r := range members {
		turn := slices.DeleteFunc(slices.Concat(c.nodes[c.next:], c.nodes[:c.next]), func(n string) bool { return slices.Contains(members[:r], n) })
		members[r] = slices.MinFunc(turn, func(a, b string) int {
			return cmp.Or(c.domains[a].crowding(taken)-c.domains[b].crowding(taken), c.load[a]-c.load[b])
		})
		taken = append(taken, c.domains[members[r]])
		c.load[members[r]]++
		c.next = (slices.Index(c.nodes, members[r]) + 1) % len(c.nodes)
		if c.firsts[members[r]] < c.firsts[members[lead]] {
			lead = r
		}
	}
	members[0], members[lead] = members[lead], members[0]
	c.firsts[members[0]]++
	return members
}

// even makes the moves that Next would make at once, while they cost nothing: skipping
// nodes may have left loads more uneven than they need to be.
func (c *circle) even(placed [][]string) {
	var nodes []Node
	for _, name := range c.nodes {
		nodes = append(nodes, Node{Name: name, Domain: c.domains[name], Usable: true})
	}
	shards := make([]Shard, len(placed))
	for i, members := range placed {
		shards[i].Led = true
		for _, name := range members {
			shards[i].Replicas = append(shards[i].Replicas, Replica{Node: name})
		}
	}
	for m, ok := Next(nodes, shards); ok; m, ok = Next(nodes, shards) {
		r := slices.Index(placed[m.Shard], m.From)
		placed[m.Shard][r], shards[m.Shard].Replicas[r].Node = m.To, m.To
	}
}

// evenFirsts makes the hand-overs that Leaders would make at once.
func evenFirsts(placed [][]string) {
	shards := make([]Led, len(placed))
	for i, members := range placed {
		shards[i] = Led{Leader: members[0], Candidates: members}
	}
	for i, to := range Leaders(shards) {
		if r := slices.Index(placed[i], to); r > 0 {
			placed[i][0], placed[i][r] = to, placed[i][0]
		}
	}
}
