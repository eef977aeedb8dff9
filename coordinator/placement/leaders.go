package placement

import (
	"cmp"
	"maps"
	"slices"
)

// Led is a shard with the node that leads it and those that could.
type Led struct {
	// Leader is empty when none is known.
	Leader string
	// Candidates serve and vote; the leader is one of them unless it should
	// give the leadership away.
	Candidates []string
}

// Leaders returns, for each shard, the node that should lead it in place of
// its leader, or "" if it may stay. Leaders that are no candidates go first;
// then leaderships move from the busiest nodes, by way of others if need be, as long
// as that brings two nodes closer that differ by two or more.
func Leaders(shards []Led) []string {
	wanted := make([]string, len(shards))
	leads := map[string]int{}
	for _, s := range shards {
		if s.Leader != "" {
			leads[s.Leader]++
		}
	}
	byLeads := func(a, b string) int { return cmp.Or(leads[a]-leads[b], cmp.Compare(a, b)) }
	for i, s := range shards {
		if s.Leader != "" && len(s.Candidates) > 0 && !slices.Contains(s.Candidates, s.Leader) {
			wanted[i] = slices.MinFunc(s.Candidates, byLeads)
			leads[s.Leader]--
			leads[wanted[i]]++
		}
	}
	led := map[string][]int{} // the shards that may still move, by their leader
	for i, s := range shards {
		if s.Leader != "" && wanted[i] == "" {
			led[s.Leader] = append(led[s.Leader], i)
		}
	}
	for moved := true; moved; {
		moved = false
		for _, from := range slices.Sorted(maps.Keys(led)) {
			for _, m := range relief(from, shards, led, leads) {
				leader := shards[m.shard].Leader
				led[leader] = slices.DeleteFunc(led[leader], func(i int) bool { return i == m.shard })
				leads[leader]--
				leads[m.to]++
				wanted[m.shard] = m.to
				moved = true
			}
		}
	}
	return wanted
}

type handOver struct {
	shard int
	to    string
}

// relief returns the shortest chain of hand-overs after which a node leads a shard less, and one that leads at least two
// fewer leads one more. It is nil if there is none.
func relief(from string, shards []Led, led map[string][]int, leads map[string]int) []handOver {
	chains := map[string][]handOver{from: nil}
	for queue := []string{from}; len(queue) > 0; queue = queue[1:] {
		for _, i := range led[queue[0]] {
			for _, to := range shards[i].Candidates {
				if _, reached := chains[to]; reached {
					continue
				}
				chains[to] = append(slices.Clone(chains[queue[0]]), handOver{i, to})
				if leads[from]-leads[to] >= 2 {
					return chains[to]
				}
				queue = append(queue, to)
			}
		}
	}
	return nil
}
