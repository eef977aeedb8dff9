package placement

import (
	"fmt"
	"math/bits"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// drawDomains puts the nodes on hosts and those into zones. Some of either are not known.
func drawDomains(t *rapid.T, nodes []Node) map[string]Domain {
	hosts := []Domain{{}}
	for h := range rapid.IntRange(1, len(nodes)).Draw(t, "hosts") {
		hosts = append(hosts, Domain{Host: fmt.Sprint("host-", h), Zone: rapid.SampledFrom([]string{"a", "b", "c", ""}).Draw(t, "zone")})
	}
	domains := map[string]Domain{}
	for i := range nodes {
		nodes[i].Domain = rapid.SampledFrom(hosts).Draw(t, "host")
		domains[nodes[i].Name] = nodes[i].Domain
	}
	return domains
}

// shared counts the pairs of nodes that are lost together with a zone, and with a host.
func shared(nodes []Node) []int {
	pairs := []int{0, 0}
	for i, a := range nodes {
		for _, b := range nodes[:i] {
			if a.Domain == b.Domain && a.Domain.Host != "" {
				pairs[0]++
				pairs[1]++
			} else if a.Domain.Zone == b.Domain.Zone && a.Domain.Zone != "" {
				pairs[0]++
			}
		}
	}
	return pairs
}

// checkSpread compares every shard with all other choices of usable nodes in its pool.
func (w *world) checkSpread(t *rapid.T) {
	for i, s := range w.shards {
		on := slices.DeleteFunc(slices.Clone(w.nodes), func(n Node) bool { return !s.holds(n.Name) })
		if len(on) != w.n || slices.ContainsFunc(on, func(n Node) bool { return !n.Usable || n.Pool != on[0].Pool }) {
			t.Fatalf("shard %d of %d replicas is on %+v", i, w.n, on)
		}
		pool := slices.DeleteFunc(slices.Clone(w.nodes), func(n Node) bool { return !n.Usable || n.Pool != on[0].Pool })
		for choice := range uint(1) << len(pool) {
			if bits.OnesCount(choice) != w.n {
				continue
			}
			var other []Node
			for j, n := range pool {
				if choice>>j&1 == 1 {
					other = append(other, n)
				}
			}
			if slices.Compare(shared(other), shared(on)) < 0 {
				t.Fatalf("shard %d is on %+v and would be better on %+v", i, on, other)
			}
		}
	}
}

// drawPlaced is a world of several pools with domains, just after its first placement.
func drawPlaced(t *rapid.T) *world {
	pools, _ := drawPools(t, 8)
	w, most := &world{}, 0
	for _, pool := range []string{"", "fast", "large"} {
		most = max(most, len(pools[pool]))
		for _, name := range pools[pool] {
			w.nodes = append(w.nodes, Node{Name: name, Pool: pool, Usable: true})
		}
	}
	w.n = rapid.IntRange(1, min(most, 5)).Draw(t, "replicas")
	domains, shards := drawDomains(t, w.nodes), rapid.IntRange(1, 12).Draw(t, "shards")
	placed, err := Place(pools, domains, shards, w.n)
	if err != nil {
		t.Fatal(err)
	}
	for _, members := range placed {
		s := Shard{Led: true}
		for _, m := range members {
			s.Replicas = append(s.Replicas, Replica{Node: m})
		}
		w.shards = append(w.shards, s)
	}
	return w
}

func TestFirstPlacementHasTheBestSpreadAndStays(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := drawPlaced(t)
		w.checkSpread(t)
		if moves := w.settle(t); len(moves) > 0 {
			t.Fatalf("moves right after the first placement: %+v", moves)
		}
	})
}

// The shards were placed before any domain was known, and then some nodes leave.
func TestMovesReachTheBestSpread(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		drawDomains(t, w.nodes)
		for _, i := range rapid.SliceOfN(rapid.IntRange(0, len(w.nodes)-1), 0, len(w.nodes)-w.n).Draw(t, "leaving") {
			n := &w.nodes[i]
			n.Usable, n.Draining = false, rapid.Bool().Draw(t, "drained")
			n.Gone = !n.Draining
		}
		w.settle(t)
		w.checkSpread(t)
	})
}

// A replacement goes to the right domain at once: no second copy is needed to mend the spread.
func TestReplacementKeepsTheBestSpread(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := drawPlaced(t)
		n := &w.nodes[rapid.IntRange(0, len(w.nodes)-1).Draw(t, "leaving")]
		n.Usable, n.Draining = false, rapid.Bool().Draw(t, "drained")
		n.Gone = !n.Draining
		if left := slices.DeleteFunc(slices.Clone(w.nodes), func(o Node) bool { return !o.Usable || o.Pool != n.Pool }); len(left) < w.n {
			n.Usable, n.Draining, n.Gone = true, false, false // its pool cannot do without it
		}
		for _, m := range w.settle(t) {
			if m.Reason == Crowded {
				t.Fatalf("%+v mends what an earlier move did", m)
			}
		}
		w.checkSpread(t)
	})
}

// Domains that are all different, or all the same, change nothing: the nodes take turns.
func TestNodesTakeTurnsWhenDomainsDoNotMatter(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var names []string
		own, same := map[string]Domain{}, map[string]Domain{}
		for i := range rapid.IntRange(1, 9).Draw(t, "nodes") {
			name := fmt.Sprint("ps-", i)
			names, own[name], same[name] = append(names, name), Domain{Host: name, Zone: "a"}, Domain{Host: "h"}
		}
		replicas, shards := rapid.IntRange(1, len(names)).Draw(t, "replicas"), rapid.IntRange(1, 20).Draw(t, "shards")
		want, _ := Place(one(names...), nil, shards, replicas)
		for turn := range shards * replicas {
			if s, name := turn/replicas, names[turn%len(names)]; !slices.Contains(want[s], name) {
				t.Fatalf("shard %d is on %v, and it was the turn of %s", s, want[s], name)
			}
		}
		for _, domains := range []map[string]Domain{own, same} {
			got, _ := Place(one(names...), domains, shards, replicas)
			if d := cmp.Diff(want, got); d != "" {
				t.Fatal(d)
			}
		}
	})
}

func TestSpreadingWaitsForAHealthyShardAndRoom(t *testing.T) {
	t.Parallel()
	f := func(what string, want Move, change func([]Node, *Shard)) {
		t.Helper()
		var nodes []Node
		for i, host := range []string{"x", "x", "y", "z"} {
			nodes = append(nodes, Node{Name: fmt.Sprint(i), Usable: true, Domain: Domain{Host: host}})
		}
		s := Shard{Led: true, Replicas: []Replica{{Node: "0"}, {Node: "1"}, {Node: "2"}}}
		change(nodes, &s)
		if got, _ := Next(nodes, []Shard{s}); got != want {
			t.Errorf("%s: %+v, want %+v", what, got, want)
		} else if got.Reason == Crowded && !got.InService() {
			t.Errorf("%s: the replica stops serving before its successor votes", what)
		}
	}
	f("a better host is there", Move{From: "0", To: "3", Reason: Crowded}, func([]Node, *Shard) {})
	f("it is full", Move{}, func(n []Node, _ *Shard) { n[3].Full = true })
	f("it is of another pool", Move{}, func(n []Node, _ *Shard) { n[3].Pool = "other" })
	f("a replica is away", Move{}, func(n []Node, _ *Shard) { n[2].Usable = false })
	f("no leader", Move{}, func(_ []Node, s *Shard) { s.Led = false })
}
