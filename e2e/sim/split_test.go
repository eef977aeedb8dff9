package sim

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// splitPatience bounds every wait of a split: other faults may keep what it waits for from happening.
const splitPatience = 2 * time.Second

// split cuts the leader of a shard off from the other servers, with one companion if the two
// are a minority. Both go on storing entries that are never committed.
//
// Once the others have a new leader, the two come back one after the other. What the second
// sends to the first is held up until the first has caught up, so messages of the old term
// meet a replica in the new one. The steps follow the events, as they would hardly ever
// fall into the right milliseconds by the clock.
func (c *cluster) split(rng *rand.Rand) (undo func()) {
	var g members
	prefer := uint32(rng.IntN(shards))
	// If a replica is about to move, its learner is worth waiting for.
	moves := !c.node(spareServer).isSpare()
	until(splitPatience, func() bool {
		for i := range uint32(shards) {
			if of := c.calls.members((prefer + i) % shards); i == 0 || g.learner == "" && of.learner != "" {
				g = of
			}
		}
		return g.leader != "" && (!moves || g.learner != "" || len(g.followers) >= 4)
	})
	if g.leader == "" {
		return func() {}
	}
	minority, what := []string{g.leader}, splitAlone
	switch {
	case g.learner != "":
		minority, what = append(minority, g.learner), splitLearner
	case len(g.followers) >= 4:
		minority, what = append(minority, g.followers[rng.IntN(len(g.followers))]), splitFollower
	}
	if rng.IntN(8) == 0 {
		slices.Reverse(minority)
	}
	first, second := minority[:1], minority[1:]
	rest := slices.DeleteFunc(c.names(rolePS), func(name string) bool { return slices.Contains(minority, name) })
	term := c.applied.term(g.leader, g.shard)

	healFirst, healSecond := c.cutOff(first, rest, true), c.cutOff(second, rest, true)
	<-time.After(time.Duration(rng.IntN(300)) * time.Millisecond)
	release := c.cutOff(second, first, false)
	elected := until(splitPatience, func() bool {
		return slices.ContainsFunc(rest, func(name string) bool { return c.calls.leads(name, g.shard) })
	})
	healFirst()
	if elected && until(splitPatience, func() bool { return c.applied.term(first[0], g.shard) > term }) {
		seen.add(what, 1)
	}
	release()
	return healSecond
}

// members is a shard's group as its servers report it.
type members struct {
	shard     uint32
	leader    string   // empty: none is known
	followers []string // that vote
	learner   string   // one that has caught up with the entry that added it; may be empty
}

// members asks the leader that has applied the most: a deposed one may not have reported since.
func (c *calls) members(shard uint32) members {
	g := members{shard: shard}
	reports := c.replicas(0)
	var applied uint64
	for _, k := range slices.SortedFunc(maps.Keys(reports), func(a, b replicaKey) int { return cmp.Compare(a.node, b.node) }) {
		r := reports[k]
		switch {
		case k.shard != shard:
		case r.GetLeader() && r.GetAppliedIndex() >= applied:
			g.leader, applied = k.node, r.GetAppliedIndex()
			g.followers = slices.DeleteFunc(nodesOf(r.GetVoters()), func(name string) bool { return name == k.node })
		case slices.Contains(nodesOf(r.GetLearners()), k.node):
			g.learner = k.node
		}
	}
	return g
}

// leads reports whether a server has last said that it leads the shard.
func (c *calls) leads(node string, shard uint32) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.final[replicaKey{node, shard}].GetLeader()
}

// dropped reports whether a shard's leader no longer counts the server among its voters.
func (c *calls) dropped(node string) bool {
	for shard := range uint32(shards) {
		if g := c.members(shard); g.leader != "" && g.leader != node && !slices.Contains(g.followers, node) {
			return true
		}
	}
	return false
}

// nodesOf returns the servers of replicas, which are named node or node#number.
func nodesOf(replicas []string) (nodes []string) {
	for _, id := range replicas {
		node, _, _ := strings.Cut(id, "#")
		nodes = append(nodes, node)
	}
	return nodes
}
