package events

import (
	"context"
	"math"
	"slices"
	"sort"

	"github.com/fathom-train/fathom/compute/kernel"
)

const (
	// The half-lives of Item.Recent, Item.Latest and the neighbors, as shares of the log's duration.
	recentLife, latestLife, neighborLife = 0.02, 0.004, 0.25
	// An event credits so many predecessors, with weights that fall by visitDecay with each visit and sum to 1.
	predecessors, visitDecay = 20, 0.8
	// neighborPrior shrinks the shares of an item with few events.
	neighborsMax, neighborPrior = 100, 5
	// neighborEvents is about how many of the newest events the neighbors are counted in, which bounds memory and time.
	neighborEvents = 4 << 20
)

// period measures ages by the events, and never by the clock.
type period struct {
	End, Duration int64
	// NeighborsFrom is when the newest neighborEvents begin.
	NeighborsFrom int64
}

// periodOf takes sorted times, which stand for so many events each. It ignores the extremes, which may be of wrong clocks.
func periodOf(times []int64, each float64) period {
	p, n := period{Duration: 1, NeighborsFrom: math.MinInt64}, len(times)
	if n > 0 {
		p.End = times[n-1-n/1000]
		p.Duration = max(1, p.End-times[n/1000])
	}
	if kept := int(neighborEvents / each); kept < n {
		p.NeighborsFrom = times[n-1-kept]
	}
	return p
}

func (p period) weight(at int64, halfLife float64) float64 {
	return kernel.Exp64(max(-60, -math.Ln2*float64(max(0, p.End-at))/(halfLife*float64(p.Duration))))
}

// link is an event among those of all users. It credits the links [from, visit), and visit is the first one of its own time.
type link struct {
	item, from, visit int32
	// visits counts the user's different times so far.
	visits int32
	weight float32
}

var visitWeights = func() (w [predecessors + 1]float32) {
	w[1] = 1
	for i := 2; i < len(w); i++ {
		w[i] = w[i-1] * visitDecay
	}
	return w
}()

// count writes the counts, of all events or only the early ones. One worker adds them in the order of the users.
func (w *piece) count(ctx context.Context, early bool) error {
	name, p := CountsFile, w.Final
	if early {
		name, p = earlyFile, w.Early
	}
	sums := make([][3]float64, len(w.names.Items))
	var links []link
	err := w.allUsers(ctx)(func(_ uint64, history []Event) error {
		first, l, before := int32(len(links)), link{}, int64(math.MinInt64)
		for _, e := range history {
			if early && e.Newest {
				continue
			}
			s := &sums[e.Item]
			s[0], s[1], s[2] = s[0]+1, s[1]+p.weight(e.Time, recentLife), s[2]+p.weight(e.Time, latestLife)
			if e.Time < p.NeighborsFrom || len(links) == 2*neighborEvents {
				continue
			}
			if n := int32(len(links)); e.Time != before {
				l, before = link{from: max(first, n-predecessors), visit: n, visits: l.visits + 1}, e.Time
				for _, earlier := range links[l.from:] {
					l.weight += visitWeights[l.visits-earlier.visits]
				}
				l.weight = float32(p.weight(e.Time, neighborLife)) / max(1, l.weight)
			}
			l.item = e.Item
			links = append(links, l)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for i, s := range sums {
		item := &w.names.Items[i]
		item.Total, item.Recent, item.Latest = float32(s[0]), float32(s[1]), float32(s[2])
	}
	if err := w.names.findNeighbors(ctx, links); err != nil {
		return err
	}
	return w.Folder.create(ctx, name, w.names.write)
}

// findNeighbors adds up one item's neighbors at a time, so that the pairs are never all in memory. Predecessors count half.
func (c *Counts) findNeighbors(ctx context.Context, links []link) error {
	last, previous := slices.Repeat([]int32{-1}, len(c.Items)), make([]int32, len(links))
	for i, l := range links {
		previous[i], last[l.item] = last[l.item], int32(i)
	}
	sums := make([]float64, len(c.Items))
	var found []Neighbor
	for item := 0; item < len(c.Items) && ctx.Err() == nil; item++ {
		total := float64(neighborPrior)
		add := func(other int32, weight float32) {
			if sums[other] == 0 {
				found = append(found, Neighbor{Item: other})
			}
			sums[other], total = sums[other]+float64(weight), total+float64(weight)
		}
		for i := last[item]; i >= 0; i = previous[i] {
			l := links[i]
			for _, earlier := range links[l.from:l.visit] {
				add(earlier.item, l.weight*visitWeights[l.visits-earlier.visits]/2)
			}
			next := links[i:min(len(links), int(i)+predecessors+1)]
			at := slices.IndexFunc(next, func(later link) bool { return later.visit > i })
			for k := int(i) + at; at >= 0 && k < len(links) && links[k].from <= i; k++ {
				add(links[k].item, links[k].weight*visitWeights[links[k].visits-l.visits])
			}
		}
		for k, n := range found {
			found[k].Share, sums[n.Item] = float32(sums[n.Item]/total), 0
		}
		c.Items[item].Neighbors, found = Best(found, neighborsMax, func(n Neighbor) float32 { return n.Share }), found[:0]
	}
	return ctx.Err()
}

// Best returns the k elements with the highest scores, the best first. Of equal ones, the earlier wins.
func Best[T any](all []T, k int, score func(T) float32) []T {
	best, scores := make([]T, 0, min(k, len(all))), make([]float32, 0, min(k, len(all)))
	for _, x := range all {
		if s := score(x); len(best) < k || k > 0 && s > scores[k-1] {
			n := min(len(best), k-1)
			at := sort.Search(n, func(i int) bool { return scores[i] < s })
			best, scores = slices.Insert(best[:n], at, x), slices.Insert(scores[:n], at, s)
		}
	}
	return best
}
