package events

import (
	"context"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/worker/internal/huge"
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

// HalfLives are those of Item.Trend. They do not depend on the log, so the blend can follow the pace of any items.
var HalfLives = [...]int64{300 * second, 1800 * second, day / 8, day, 7 * day, 60 * day}

// Faded is what is left of a count after some time.
func Faded(age int64, halfLife float64) float64 {
	return kernel.Exp64(max(-60, -math.Ln2*float64(max(0, age))/halfLife))
}

// Lives returns the half-lives of Item.Recent and Item.Latest.
func (s Span) Lives() (recent, latest float64) {
	return recentLife * float64(s.Duration()), latestLife * float64(s.Duration())
}

// period measures ages by the events, and never by the clock.
type period struct {
	Span
	// NeighborsFrom is when the newest neighborEvents begin.
	NeighborsFrom int64
}

func (p period) weight(at int64, halfLife float64) float64 {
	if !p.Timed() {
		return 1
	}
	return Faded(p.To-at, halfLife*float64(p.Duration()))
}

// part is what one user has added to the counts of an item.
type part struct {
	// counted is when a choice was last added to the total.
	counted               int64
	total, recent, latest float64
	trend                 [len(HalfLives)]float64
}

// fading is a count of an item, while the parts of its users are added up.
type fading struct{ sum, largest, second float64 }

func (f *fading) add(part float64) {
	f.sum += part
	f.second = max(f.second, min(f.largest, part))
	f.largest = max(f.largest, part)
}

// count lets no user weigh more than the next one. In a quiet hour, a single click would otherwise be the whole trend.
func (f *fading) count() float32 { return float32(max(0, f.sum-f.largest) + f.second) }

// sums are all counts of an item.
type sums struct {
	total          float64
	recent, latest fading
	trend          [len(HalfLives)]fading
}

func (s *sums) add(of part) {
	s.total += of.total
	s.recent.add(of.recent)
	s.latest.add(of.latest)
	for k, users := range of.trend {
		s.trend[k].add(users)
	}
}

// add raises a user's part of an item by a choice. A user counts once in a half-life, and for recency only with the heaviest choice.
// It reports whether the choice counts.
func (p period) add(parts map[int32]part, c choice) bool {
	is, again := parts[c.Item]
	is.recent = max(is.recent, float64(c.weight)*p.weight(c.Time, recentLife))
	is.latest = max(is.latest, float64(c.weight)*p.weight(c.Time, latestLife))
	for k, life := range HalfLives {
		is.trend[k] = max(is.trend[k], float64(min(1, c.weight))*Faded(p.To-c.Time, float64(life)))
	}
	counts := !again || c.Time-is.counted >= p.HalfLife()
	if counts {
		is.counted = c.Time
		is.total++
	}
	parts[c.Item] = is
	return counts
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

// count writes the counts before a step of the held-out choices, or the final ones. One worker adds them in the order of the users.
func (w *piece) count(ctx context.Context, step int) error {
	name, p, until := stepFile(step), w.Periods[step], w.Folder.stepBegins(step)
	if step == len(w.Periods)-1 {
		name = CountsFile
	}
	sums := huge.Make[sums](w.names.Len())
	var links []link
	var baskets []basketLine
	var own []weighed
	// The counts of a step serve only its queries, which need the neighbors of their own histories.
	wanted := slices.Repeat([]bool{name == CountsFile}, w.names.Len())
	sampled := false
	err := w.allUsers(ctx, func(user uint64, history []Event) error {
		first, l, before, credit := int32(len(links)), link{}, int64(math.MinInt64), float32(0)
		_, choices := w.choices(user, history)
		parts := make(map[int32]part, len(choices))
		if slices.ContainsFunc(choices, func(c choice) bool { return w.samples(user, c, !sampled) }) {
			sampled = true
			for _, e := range history {
				wanted[e.Item] = true
			}
		}
		own = own[:0]
		for _, c := range choices {
			if c.Newest && c.Time >= until {
				continue
			}
			counts := p.add(parts, c)
			if c.Time < p.NeighborsFrom || len(links) == 2*neighborEvents {
				continue
			}
			for _, e := range c.events { // items that were viewed one by one may be bought together
				if e.Newest && e.Time >= until {
					continue
				}
				own = append(own, weighed{Event: e})
				if counts {
					own[len(own)-1].weight = float32(p.weight(e.Time, neighborLife)) * w.weights[e.Action]
				}
			}
			if n := int32(len(links)); c.Time != before {
				l, before = link{from: max(first, n-predecessors), visit: n, visits: l.visits + 1}, c.Time
				for _, earlier := range links[l.from:] {
					l.weight += visitWeights[l.visits-earlier.visits]
				}
				credit = float32(p.weight(c.Time, neighborLife)) / max(1, l.weight)
			}
			if l.item, l.weight = c.Item, 0; counts {
				l.weight = float32(credit * c.weight)
			}
			links = append(links, l)
		}
		for i := 0; i < len(own) && !p.Timed(); i++ { // without times, all of a user's items are one basket
			own[i].Time = 0
		}
		baskets = appendBaskets(baskets, own)
		for item, of := range parts { // each goes to other sums, so their order does not matter
			sums[item].add(of)
		}
		return nil
	})
	if err != nil {
		return err
	}
	counted := Counted{Actions: w.names.Actions, Items: make([]Item, len(sums)), Span: &p.Span}
	for i := range sums {
		s, item := &sums[i], &counted.Items[i]
		item.ID = w.names.ID(int32(i))
		item.Total = float32(s.total)
		item.Recent, item.Latest = s.recent.count(), s.latest.count()
		for k, users := range s.trend {
			item.Trend[k] = users.count()
		}
	}
	if err := counted.findCompanions(ctx, baskets, wanted); err != nil {
		return err
	}
	if err := counted.findNeighbors(ctx, links, wanted); err != nil {
		return err
	}
	return w.Folder.create(ctx, name, counted.Write)
}

// findNeighbors adds up those of the wanted items. Predecessors count half.
func (c *Counted) findNeighbors(ctx context.Context, links []link, wanted []bool) error {
	itemAt := func(i int) int32 { return links[i].item }
	found, err := strongest(ctx, wanted, len(links), itemAt, func(i int32, add func(other int32, weight float32)) {
		l := links[i]
		for _, earlier := range links[l.from:l.visit] {
			add(earlier.item, l.weight*visitWeights[l.visits-earlier.visits]/2)
		}
		next := links[i:min(len(links), int(i)+predecessors+1)]
		at := slices.IndexFunc(next, func(later link) bool { return later.visit > i })
		for k := int(i) + at; at >= 0 && k < len(links) && links[k].from <= i; k++ {
			add(links[k].item, links[k].weight*visitWeights[links[k].visits-l.visits])
		}
	})
	for item, neighbors := range found {
		c.Items[item].Neighbors = neighbors
	}
	return err
}

// strongest returns for each wanted item the others with the largest shares of what its events credit. There are n events, and
// credit adds the pairs of one. It adds up one item at a time, so that the pairs are never all in memory.
func strongest(ctx context.Context, wanted []bool, n int, itemAt func(event int) int32, credit func(event int32, add func(other int32, weight float32))) ([][]Neighbor, error) {
	if n == 0 {
		return nil, nil
	}
	last, previous := slices.Repeat([]int32{-1}, len(wanted)), make([]int32, n)
	for i := range n {
		previous[i], last[itemAt(i)] = last[itemAt(i)], int32(i)
	}
	all, sums := make([][]Neighbor, len(wanted)), make([]float64, len(wanted))
	var found []Neighbor
	var total float64
	add := func(other int32, weight float32) {
		if sums[other] == 0 && weight > 0 {
			found = append(found, Neighbor{Item: other})
		}
		sums[other] += float64(weight)
		total += float64(weight)
	}
	for item := 0; item < len(wanted) && ctx.Err() == nil; item++ {
		if !wanted[item] {
			continue
		}
		found, total = found[:0], neighborPrior
		for i := last[item]; i >= 0; i = previous[i] {
			credit(i, add)
		}
		for k, other := range found {
			found[k].Share, sums[other.Item] = float32(sums[other.Item]/total), 0
		}
		all[item] = Best(found, neighborsMax, func(n Neighbor) float32 { return n.Share })
	}
	return all, ctx.Err()
}

// Best returns the k elements with the highest scores, the best first. Of equal ones, the earlier wins.
func Best[T any](all []T, k int, score func(T) float32) []T {
	best := make([]T, 0, min(k, len(all)))
	scores := make([]float32, 0, 128) // on the stack, unless it grows
	for _, x := range all {
		s := score(x)
		if len(best) < k {
			best = append(best, x)
			scores = append(scores, s)
		} else if k == 0 || !(s > scores[k-1]) {
			continue
		}
		at := len(best) - 1
		for ; at > 0 && scores[at-1] < s; at-- {
			best[at] = best[at-1]
			scores[at] = scores[at-1]
		}
		best[at] = x
		scores[at] = s
	}
	return best
}
