// Package blend puts the items for a user into their final order. It takes candidates from the towers, the neighbors, recent
// popularity and the user's own history, and scores them with a linear model that is fitted on held-out events.
// Training measures it with the code that serves it.
package blend

import (
	"cmp"
	"math"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/events"
	"github.com/fathom-train/fathom/worker/internal/nearest"
)

// The inputs of the score. They count a history in events, because a request need not have their times.
const (
	Cosine = iota
	Neighbors
	olderNeighbors
	total
	Recent
	latest
	seen
	ownCount
	ownSlow
	ownFast
	ownLast
	seenCosine
	// The last two are divided by the square root of the history's length.
	shortCosine
	shortRecent
)

// Weights has one number for each input.
type Weights = [job.BlendWeights]float32

// WeightsOf returns those of a job, or plausible ones if none are fitted yet.
func WeightsOf(e *job.Events) Weights {
	w := Weights{Cosine: 4, Neighbors: 0.2, Recent: 0.4, ownSlow: 0.5}
	copy(w[:], e.Blend)
	return w
}

const (
	// How many candidates each source gives at least.
	fromTowers, fromNeighbors, fromPopular, fromHistory = 50, 40, 30, 60
	// neighborEvents is how many of the newest events bring their neighbors.
	neighborEvents = 50
	// trainedEvents is how many events an item needs until it is no longer new.
	trainedEvents = 3
)

// Blender knows the items by their places in a catalog. It is safe for concurrent use.
type Blender struct {
	counts  *events.Counts
	index   *nearest.Index
	ids     dataset.IDs
	numbers map[uint64]int32
	// places has that of each item of counts, or -1. logs has the inputs total, Recent and latest of each place.
	places []int32
	totals []float32
	logs   [][3]float32
	// popular has all places by their recent counts, and fresh those of the new items.
	popular, fresh []int32
	tallies        sync.Pool
}

// New returns one for a catalog. id names the item of each vector.
func New(d job.Data, c *events.Counts, index *nearest.Index, id func(place int) string) *Blender {
	c = &events.Counts{Items: slices.Clip(c.Items)}
	b := &Blender{counts: c, index: index, ids: dataset.IDsOf(d), places: slices.Repeat([]int32{-1}, len(c.Items))}
	b.numbers = c.Numbers(b.ids)
	for place := range int32(index.Len()) {
		key := b.ids.Key(id(int(place)))
		n, counted := b.numbers[key]
		if !counted { // the catalog is newer than the model
			n, c.Items, b.places = int32(len(c.Items)), append(c.Items, events.Item{}), append(b.places, 0)
		}
		item := &c.Items[n]
		b.numbers[key], b.places[n], b.totals, b.popular = n, place, append(b.totals, item.Total), append(b.popular, place)
		b.logs = append(b.logs, [3]float32{kernel.Log(item.Total + 1), kernel.Log(item.Recent + 0.1), kernel.Log(item.Latest + 0.1)})
		if !b.Trained(int(place)) {
			b.fresh = append(b.fresh, place)
		}
	}
	slices.SortStableFunc(b.popular, func(x, y int32) int {
		return cmp.Or(cmp.Compare(b.logs[y][1], b.logs[x][1]), cmp.Compare(b.totals[y], b.totals[x]))
	})
	b.tallies.New = func() any { return &tallies{at: make([]int32, index.Len()), all: make([]tally, 1)} }
	return b
}

// Trained reports whether an item is no longer new.
func (b *Blender) Trained(place int) bool { return b.totals[place] >= trainedEvents }

// Chosen reports whether an item has any event.
func (b *Blender) Chosen(place int) bool { return b.totals[place] > 0 }

// Number returns an item's place in the counts.
func (b *Blender) Number(id string) (n int32, known bool) {
	n, known = b.numbers[b.ids.Key(id)]
	return n, known
}

// Place returns the place in the catalog of an item of the counts, or -1.
func (b *Blender) Place(number int32) int { return int(b.places[number]) }

// Query describes a user, and the items that are wanted.
type Query struct {
	// History has numbers of items, oldest first. Vector is that of the user's tower.
	History []int32
	Vector  []float32
	K       int
	// Seen and Unseen allow the items of the history, and the others.
	Seen, Unseen bool
	Allows       func(place int) bool
}

// tally is what a history says of an item.
type tally struct {
	place     int32
	taken     bool
	neighbors [2]float32
	own       [4]float32
}

// tallies has the position in all of each place. The first one stays empty.
type tallies struct {
	at  []int32
	all []tally
}

func (t *tallies) of(place int32) *tally {
	if t.at[place] == 0 {
		t.at[place], t.all = int32(len(t.all)), append(t.all, tally{place: place})
	}
	return &t.all[t.at[place]]
}

// tally adds up a history. The weights of the neighbors' events sum to 1 after a division by scale.
func (b *Blender) tally(t *tallies, history []int32) (scale [2]float32) {
	for _, x := range t.all[1:] {
		t.at[x.place] = 0
	}
	t.all = t.all[:1]
	own, near := [4]float32{1, 1, 1, 1}, [2]float32{1, 1}
	for i, n := range slices.Backward(history) {
		for k, decay := range [4]float32{1, 0.99, 0.9, 0.5} {
			if b.places[n] >= 0 {
				t.of(b.places[n]).own[k] += own[k]
			}
			own[k] = max(own[k]*decay, 1e-9)
		}
		if len(history)-i > neighborEvents {
			continue
		}
		for _, other := range b.counts.Items[n].Neighbors {
			if place := b.places[other.Item]; place >= 0 {
				to := &t.of(place).neighbors
				to[0], to[1] = to[0]+float32(near[0]*other.Share), to[1]+float32(near[1]*other.Share)
			}
		}
		scale, near = [2]float32{scale[0] + near[0], scale[1] + near[1]}, [2]float32{float32(near[0] * 0.75), float32(near[1] * 0.97)}
	}
	return scale
}

// Candidate is an item with the inputs of its score.
type Candidate struct {
	Place  int32
	Inputs Weights
}

// Candidates returns at least q.K items if that many are allowed, the popular ones first.
func (b *Blender) Candidates(q Query) []Candidate {
	t := b.tallies.Get().(*tallies)
	defer b.tallies.Put(t)
	scale := b.tally(t, q.History)
	allows := func(place int) bool {
		has := t.all[t.at[place]].own[0] > 0
		return (has && q.Seen || !has && q.Unseen) && q.Allows(place)
	}
	var places, near, own []int32
	for i := 0; q.Unseen && i < len(b.popular) && len(places) < max(fromPopular, q.K); i++ {
		if place := int(b.popular[i]); allows(place) && (b.Chosen(place) || len(places) < q.K) {
			places = append(places, b.popular[i])
		}
	}
	if q.Unseen && len(q.History) > 0 { // an item without events was never a negative, so its cosine is too high
		query := nearest.Query{Vector: q.Vector, Allows: func(place int) bool { return b.Chosen(place) && allows(place) }}
		for _, h := range b.index.Search([]nearest.Query{query}, max(fromTowers, q.K))[0] {
			places = append(places, int32(h.Item))
		}
	}
	for _, x := range t.all[1:] {
		if allows(int(x.place)) {
			if near = append(near, x.place); x.own[0] > 0 {
				own = append(own, x.place)
			}
		}
	}
	places = append(places, events.Best(near, max(fromNeighbors, q.K), func(place int32) float32 { return t.of(place).neighbors[0] })...)
	places = append(places, events.Best(own, max(fromHistory, q.K), func(place int32) float32 { return t.of(place).own[0]/5 + t.of(place).own[1] })...)
	all := make([]Candidate, 0, len(places))
	for _, place := range places {
		if x := t.of(place); !x.taken {
			x.taken, all = true, append(all, Candidate{place, b.inputs(&q, x, scale)})
		}
	}
	return all
}

func (b *Blender) inputs(q *Query, t *tally, scale [2]float32) (x Weights) {
	if copy(x[total:], b.logs[t.place][:]); len(q.History) == 0 {
		return x
	}
	x[Cosine] = kernel.Dot(q.Vector, b.index.Vector(int(t.place)))
	for k, share := range t.neighbors {
		x[Neighbors+k] = kernel.Log(1 + 1000*share/scale[k])
	}
	if t.own[0] > 0 {
		x[seen], x[seenCosine] = 1, x[Cosine]
		for k, n := range t.own {
			x[ownCount+k] = kernel.Log(1 + float32(4*n))
		}
	}
	length := float32(math.Sqrt(float64(len(q.History))))
	x[shortCosine], x[shortRecent] = x[Cosine]/length, x[Recent]/length
	return x
}

func (c *Candidate) score(w *Weights) (sum float32) {
	for i, x := range c.Inputs {
		sum += float32(x * w[i])
	}
	return sum
}

// Order returns the best of a query's candidates. An empty history gets recent popularity.
func (q Query) Order(all []Candidate, w Weights) []nearest.Hit {
	if len(q.History) == 0 {
		w = Weights{Recent: 1}
	}
	hits := make([]nearest.Hit, len(all))
	for i := range all {
		hits[i] = nearest.Hit{Item: int(all[i].Place), Score: all[i].score(&w)}
	}
	return events.Best(hits, q.K, func(h nearest.Hit) float32 { return h.Score })
}

// Explore gives the last n places of a list to new items, and keeps the scores. Each seed draws ten times as
// many, of which the towers choose, so that all new items get their turn.
func (b *Blender) Explore(q Query, list []nearest.Hit, n int, seed uint64) []nearest.Hit {
	var drawn []int
	for i := 0; i < len(b.fresh) && len(drawn) < 10*n && q.Unseen; i++ {
		place := int(b.fresh[random.Permute(seed, uint64(len(b.fresh)), uint64(i))])
		if q.Allows(place) && !slices.ContainsFunc(list, func(h nearest.Hit) bool { return h.Item == place }) &&
			!slices.ContainsFunc(q.History, func(had int32) bool { return b.Place(had) == place }) {
			drawn = append(drawn, place)
		}
	}
	drawn = events.Best(drawn, min(n, len(list)), func(place int) float32 { return kernel.Dot(q.Vector, b.index.Vector(place)) })
	for i, place := range drawn {
		list[len(list)-len(drawn)+i].Item = place
	}
	return list
}
