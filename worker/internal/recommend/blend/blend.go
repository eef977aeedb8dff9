// Package blend puts the items for a user into their final order. It takes candidates from the towers, the neighbors, recent
// popularity, the user's own history and the companions of a cart, and scores them with a linear model that is fitted on held-out events.
// Training measures it with the code that serves it.
package blend

import (
	"math"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
	"github.com/fathom-train/fathom/worker/internal/recommend/nearest"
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
	// These two are divided by the square root of the history's length.
	shortCosine
	shortRecent
	// onlyLive says that the item has live events, and none in the model.
	onlyLive
	// trend is the first of one input for each of events.HalfLives.
	trend
)

// The inputs that blends with job.TrendWeights lack.
const (
	// With live counts, these three are total, Recent and latest as the model has stored them. The neighbors and the cosines have
	// the popularity of that time in them, so only counts of the same age can cancel it.
	storedTotal = trend + len(events.HalfLives) + iota
	storedRecent
	storedLatest
	// seenRise is how much Recent has risen since then, for an item of the history. Habits depend less on other users.
	seenRise
	// These need a cart.
	cartCosine
	companions
	closestCompanion
	cartNeighbors
	inputs
)

// Input is one that a ranker can read.
type Input struct {
	Name string
	At   int
}

// Named lists the inputs that do not follow from others. The names are those of columns in the log, so they must stay.
var Named = []Input{
	{"cosine", Cosine},
	{"neighbors", Neighbors},
	{"older_neighbors", olderNeighbors},
	{"own_total", ownCount},
	{"own_slow", ownSlow},
	{"own_fast", ownFast},
	{"own_last", ownLast},
	{"popular_total", total},
	{"popular_slow", Recent},
	{"popular_fast", latest},
	{"popular_5m", trend},
	{"popular_30m", trend + 1},
	{"popular_3h", trend + 2},
	{"popular_1d", trend + 3},
	{"popular_7d", trend + 4},
	{"popular_60d", trend + 5},
}

// Weights has one number for each input.
type Weights = [inputs]float32

// Blend has the weights of each situation.
type Blend [job.CartWeights / inputs]Weights

// A situation is a sum of these. Live counts have weights of their own, because the model's short ones are soon out of date.
const (
	asGuest = 1 << iota
	withLive
	withCart
)

func (q *Query) situation(live bool) (n int) {
	if len(q.History) == 0 {
		n += asGuest
	}
	if live {
		n += withLive
	}
	if len(q.Cart) > 0 {
		n += withCart
	}
	return n
}

// always returns a blend with the same weights in all situations.
func always(w Weights) (b Blend) {
	for i := range b {
		b[i] = w
	}
	return b
}

// personal returns a blend that gives guests without a cart recent popularity.
func personal(w Weights) Blend {
	b := always(w)
	b[asGuest], b[asGuest+withLive] = Weights{Recent: 1}, Weights{Recent: 1}
	return b
}

// WeightsOf returns those of a job, or plausible ones where none are fitted yet.
func WeightsOf(e *job.Events) Blend {
	w, width := Weights{Cosine: 4, Neighbors: 0.2, Recent: 0.4, ownSlow: 0.5}, inputs
	if len(e.Blend) < job.CartWeights {
		width = storedTotal
	}
	copy(w[:width], e.Blend)
	b := personal(w)
	for i := withCart; i < len(b); i++ {
		b[i] = Weights{companions: 0.5, closestCompanion: 0.3, cartNeighbors: 0.1, cartCosine: 1, Recent: 0.1, Cosine: 1, ownSlow: 0.5}
	}
	for i := range len(e.Blend) / width {
		copy(b[i][:width], e.Blend[i*width:])
	}
	return b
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
	numbers *events.Numbers
	// places has that of each number of an item, or -1, and numberAt the number of each place.
	places, numberAt []int32
	// trending has the best places by each of events.HalfLives.
	trending [][]int32
	// popular has all places by their recent counts, and fresh those of the new items.
	popular, fresh  []int32
	chosen, trained nearest.Set
	tallies         sync.Pool
}

// New returns one for a catalog. id names the item of each vector.
func New(d job.Data, c *events.Counts, index *nearest.Index, id func(place int) string) *Blender {
	b := &Blender{counts: c, index: index, ids: dataset.IDsOf(d), places: slices.Repeat([]int32{-1}, c.Len())}
	b.numbers, b.chosen = c.Numbers(b.ids, index.Len()), nearest.NoneOf(index.Len())
	b.trained, b.numberAt = nearest.NoneOf(index.Len()), make([]int32, index.Len())
	keys := make([]uint64, index.Len())
	for place := range keys {
		keys[place] = b.ids.Key(id(place))
	}
	for place, key := range keys { // nothing else, so that many cache misses overlap
		n, counted := b.numbers.Of(key)
		if counted {
			b.places[n] = int32(place)
		} else { // the catalog is newer than the model
			n = int32(len(b.places))
			b.numbers.Add(key)
			b.places = append(b.places, int32(place))
		}
		b.numberAt[place] = n
	}
	b.rank()
	for place := range int32(index.Len()) {
		if !b.Trained(int(place)) {
			b.fresh = append(b.fresh, place)
		}
	}
	b.tallies.New = func() any { return &tallies{at: make([]int32, index.Len()), all: make([]tally, 1)} }
	return b
}

// Trained reports whether an item is no longer new.
func (b *Blender) Trained(place int) bool { return b.trained.Has(place) }

// Chosen reports whether an item has any event.
func (b *Blender) Chosen(place int) bool { return b.chosen.Has(place) }

// Number returns an item's place in the counts.
func (b *Blender) Number(id string) (n int32, known bool) {
	return b.numbers.Of(b.ids.Key(id))
}

// Place returns the place in the catalog of an item of the counts, or -1.
func (b *Blender) Place(number int32) int { return int(b.places[number]) }

// Query describes a user, and the items that are wanted.
type Query struct {
	// History has numbers of items, oldest first. Vector is that of the user's tower.
	History []int32
	Vector  []float32
	// Cart has numbers of items with which the listed ones should go, and CartVector is their Direction. Both may be empty.
	Cart       []int32
	CartVector []float32
	K          int
	// Seen and Unseen allow the items of the history, and the others.
	Seen, Unseen bool
	// Among has the places that may be listed. Allows, unless it is nil, bars some more.
	Among  nearest.Set
	Allows func(place int) bool
	// Live has the choices of all users since the model, or is nil.
	Live *Live
	// near has what the towers find, once searchTowers has searched for many queries together.
	near []nearest.Hit
}

func (q *Query) admits(place int) bool {
	return q.Among.Has(place) && (q.Allows == nil || q.Allows(place))
}

// tally is what a history and a cart say of an item.
type tally struct {
	place     int32
	taken     bool
	neighbors [2]float32
	own       [4]float32
	cart      cartTally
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
	if !b.counts.Span.Timed() {
		return b.tallyUnordered(t, history)
	}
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
		for other := range b.counts.Neighbors(n) {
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
	// untried says that neither the log nor the history has the item, and live that the counts include live events.
	untried, live bool
}

func (q *Query) asksTowers() bool { return q.Unseen && !q.anonymous() }

// anonymous reports whether there is nothing to go by but popularity.
func (q *Query) anonymous() bool { return len(q.History)+len(q.Cart) == 0 }

// towersQuery leaves out the items without events. They were never negatives, so their cosines are too high.
func (b *Blender) towersQuery(q *Query, allows func(place int) bool) nearest.Query {
	vector := q.Vector
	if len(q.Cart) > 0 {
		vector = q.CartVector
	}
	return nearest.Query{Vector: vector, Among: q.Among.And(b.chosen), Allows: allows}
}

// searchedTogether is how many queries share a pass over the vectors, which takes longer than the products of one.
const searchedTogether = 64

// searchTowers does that part of Candidates for many queries with the same K.
func (b *Blender) searchTowers(all []*Query) {
	all = slices.DeleteFunc(slices.Clone(all), func(q *Query) bool { return !q.asksTowers() })
	for some := range slices.Chunk(all, searchedTogether) {
		var queries []nearest.Query
		for _, q := range some {
			had := map[int]bool{}
			for _, n := range q.History {
				had[b.Place(n)] = true
			}
			queries = append(queries, b.towersQuery(q, func(place int) bool { return (q.Seen || !had[place]) && q.admits(place) }))
		}
		for i, hits := range b.index.Search(queries, max(fromTowers, some[0].K)) {
			some[i].near = hits
		}
	}
}

// Candidates returns at least q.K items if that many are allowed, the popular ones first.
func (b *Blender) Candidates(q Query) []Candidate {
	t := b.tallies.Get().(*tallies)
	defer b.tallies.Put(t)
	scale := b.tally(t, q.History)
	allows := func(place int) bool {
		has := t.all[t.at[place]].own[0] > 0
		return (has && q.Seen || !has && q.Unseen) && q.admits(place)
	}
	var places, near, own []int32
	if q.near == nil && q.asksTowers() {
		q.near = b.index.Search([]nearest.Query{b.towersQuery(&q, allows)}, max(fromTowers, q.K))[0]
	}
	for _, h := range q.near {
		places = append(places, int32(h.Item))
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
	if len(q.Cart) > 0 {
		places = append(places, b.tallyCart(t, q.Cart, max(fromCompanions, q.K), allows)...)
	}
	var live *present
	if q.Live != nil { // only now, so that events do not wait for the search of the towers
		q.Live.mu.RLock()
		defer q.Live.mu.RUnlock()
		live = q.Live.present()
	}
	if q.Unseen {
		places = append(b.popularAmong(&q, live, allows), places...)
	}
	different := places[:0]
	for _, place := range places {
		if x := t.of(place); !x.taken {
			x.taken = true
			different = append(different, place)
		}
	}
	all := make([]Candidate, len(different))
	for i, place := range different {
		all[i] = b.candidate(&q, live, t.of(place), scale)
	}
	return all
}

func (b *Blender) candidate(q *Query, live *present, t *tally, scale [2]float32) Candidate {
	number := b.numberAt[t.place]
	stored := b.stored(number)
	counted := stored
	if live != nil {
		counted = live.countsOf(b.numbers.Key(number), &stored)
	}
	c := Candidate{Place: t.place, untried: counted[ofTotal] == 0 && t.own[0] == 0, live: live != nil}
	x := &c.Inputs
	counted.put(x, b.counts.Span != nil)
	if q.anonymous() {
		return c
	}
	if live != nil {
		stored.putStored(x)
	}
	if live != nil && t.own[0] > 0 {
		x[seenRise] = x[Recent] - x[storedRecent]
	}
	if counted[ofTotal] > 0 && !b.Chosen(int(t.place)) {
		x[onlyLive] = 1
	}
	if len(q.Cart) > 0 {
		t.cart.put(x, len(q.Cart))
		x[cartCosine] = kernel.Dot(q.CartVector, b.index.Vector(int(t.place)))
	}
	if len(q.History) == 0 {
		return c
	}
	x[Cosine] = kernel.Dot(q.Vector, b.index.Vector(int(t.place)))
	for k, share := range t.neighbors {
		if share > 0 {
			x[Neighbors+k] = kernel.Log(1 + 1000*share/scale[k])
		}
	}
	if t.own[0] > 0 {
		x[seen], x[seenCosine] = 1, x[Cosine]
		for k, n := range t.own {
			x[ownCount+k] = kernel.Log(1 + float32(4*n))
		}
	}
	length := float32(math.Sqrt(float64(len(q.History))))
	x[shortCosine], x[shortRecent] = x[Cosine]/length, x[Recent]/length
	return c
}

func (c *Candidate) score(w *Weights) (sum float32) {
	for i, x := range &c.Inputs {
		sum += float32(x * w[i])
	}
	return sum
}

// Order returns the best of a query's candidates.
func (q Query) Order(all []Candidate, b Blend) []nearest.Hit {
	w := b[q.situation(len(all) > 0 && all[0].live)]
	hits := make([]nearest.Hit, len(all))
	lowest, untried := float32(math.Inf(1)), float32(math.Inf(-1))
	for i := range all {
		hits[i] = nearest.Hit{Item: int(all[i].Place), Score: all[i].score(&w)}
		if all[i].untried {
			untried = max(untried, hits[i].Score)
		} else {
			lowest = min(lowest, hits[i].Score)
		}
	}
	// The weights were not fitted on items without events, so these come after all others.
	for i := 0; i < len(all) && untried > lowest; i++ {
		if all[i].untried {
			hits[i].Score -= untried - lowest + 1
		}
	}
	return events.Best(hits, q.K, func(h nearest.Hit) float32 { return h.Score })
}

// Explore returns new items for n places, the best first. Each seed draws ten times as many, of which the towers choose, so
// that all new items get their turn.
func (b *Blender) Explore(q Query, n int, seed uint64) []int {
	var drawn []int
	for i := 0; i < len(b.fresh) && len(drawn) < 10*n && q.Unseen; i++ {
		place := int(b.fresh[random.Permute(seed, uint64(len(b.fresh)), uint64(i))])
		if q.admits(place) && !slices.ContainsFunc(q.History, func(had int32) bool { return b.Place(had) == place }) {
			drawn = append(drawn, place)
		}
	}
	return events.Best(drawn, len(drawn), func(place int) float32 { return kernel.Dot(q.Vector, b.index.Vector(place)) })
}
