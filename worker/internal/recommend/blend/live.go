package blend

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
)

const (
	// An item's live events count once they are of liveUsers, so that nobody can lift it alone.
	liveUsers = 2
	// The present is the time that clockUsers have reached, so that a few fast clocks do not age everything else.
	clockUsers = 4
	// tick is the resolution of live times, in microseconds.
	tick = 1_000_000
	// unit is a weight of 1. Sums of integers do not depend on their order.
	unit = 1 << 16
)

// risingBy are the counts by which live items become candidates: a fast one and a slower one.
var risingBy = [...]int{ofTrend, ofTrend + 2}

// Choice is a live event with a positive weight. User and Item are keys of dataset.IDs.
type Choice struct {
	User, Item uint64
	ItemID     string
	Time       int64
	Weight     float32
}

// Live counts the choices that a model lacks. A user counts once for an item, with the first one. The counts are a pure function
// of the set of choices. It is safe for concurrent use.
type Live struct {
	// end is that of the model's log, and lives has the half-life of each count.
	end   int64
	lives [kinds]float64

	mu     sync.RWMutex
	first  map[[2]uint64]firstChoice // by user and item
	items  map[uint64]*liveItem
	rising []rising
	// oldest is the time of the first choice. newest has the last one of the clockUsers newest users, the latest first.
	oldest int64
	newest []Choice
}

type firstChoice struct{ time, weight int64 }

type liveItem struct {
	id    string
	users int
	// place is that in Live.rising, once it has liveUsers.
	place int
	// ticks ascend. The first so many have valid sums.
	ticks  []liveTick
	summed int
}

// liveTick has the choices of an item at one time, and its counts just after them.
type liveTick struct {
	time, weight, users int64
	sums                counts
}

// rising orders the items by a fading count: ranks has when each count of risingBy will have faded to 1.
type rising struct {
	item  uint64
	ranks [len(risingBy)]float64
}

// NewLive returns nil for counts without trends, whose blend cannot weigh live events.
func NewLive(c *events.Counts) *Live {
	if c.Span == nil {
		return nil
	}
	l := &Live{end: c.Span.To, oldest: math.MaxInt64, first: map[[2]uint64]firstChoice{}, items: map[uint64]*liveItem{}}
	l.lives[ofTotal] = math.Inf(1)
	l.lives[ofRecent], l.lives[ofLatest] = c.Span.Lives()
	for k, life := range events.HalfLives {
		l.lives[ofTrend+k] = float64(life)
	}
	return l
}

// Add counts choices, which it reorders.
func (l *Live) Add(all []Choice) {
	slices.SortFunc(all, func(a, b Choice) int { return cmp.Compare(a.Time, b.Time) }) // so that most are appended
	for some := range slices.Chunk(all, 4096) {                                        // lists go on in between
		l.mu.Lock()
		for _, c := range some {
			c.Time -= c.Time % tick
			l.advance(c)
			l.add(c)
		}
		for _, c := range some {
			l.sum(l.items[c.Item])
		}
		l.mu.Unlock()
	}
}

// advance moves the present.
func (l *Live) advance(c Choice) {
	l.oldest = min(l.oldest, c.Time)
	if at := slices.IndexFunc(l.newest, func(other Choice) bool { return other.User == c.User }); at >= 0 {
		l.newest[at].Time = max(l.newest[at].Time, c.Time)
	} else {
		l.newest = append(l.newest, Choice{User: c.User, Time: c.Time})
	}
	slices.SortFunc(l.newest, func(a, b Choice) int { return cmp.Compare(b.Time, a.Time) })
	l.newest = l.newest[:min(len(l.newest), clockUsers)]
}

func (l *Live) add(c Choice) {
	item := l.items[c.Item]
	if item == nil {
		item = new(liveItem)
		l.items[c.Item] = item
	}
	if item.users == 0 || c.ItemID < item.id { // as a training does, it keeps the spelling that sorts first
		item.id = strings.Clone(c.ItemID)
	}
	is := firstChoice{c.Time, max(1, int64(c.Weight*unit))}
	was, again := l.first[[2]uint64{c.User, c.Item}]
	switch {
	case !again:
		item.users++
		if item.users == liveUsers {
			item.place = len(l.rising)
			l.rising = append(l.rising, rising{item: c.Item})
		}
	case is.time < was.time || is.time == was.time && is.weight > was.weight:
		item.change(was, -1)
	default:
		return
	}
	l.first[[2]uint64{c.User, c.Item}] = is
	item.change(is, 1)
}

func (item *liveItem) find(time int64) (int, bool) {
	return sort.Find(len(item.ticks), func(i int) int { return cmp.Compare(time, item.ticks[i].time) })
}

// change adds a choice, or with the sign -1 takes it back.
func (item *liveItem) change(c firstChoice, sign int64) {
	at, found := item.find(c.time)
	if !found {
		item.ticks = slices.Insert(item.ticks, at, liveTick{time: c.time})
	}
	item.ticks[at].weight += sign * c.weight
	item.ticks[at].users += sign
	if item.ticks[at].users == 0 {
		item.ticks = slices.Delete(item.ticks, at, at+1)
	}
	item.summed = min(item.summed, at)
}

// sum brings an item's sums and ranks up to date.
func (l *Live) sum(item *liveItem) {
	if item.users < liveUsers || item.summed == len(item.ticks) {
		return
	}
	for ; item.summed < len(item.ticks); item.summed++ {
		t := &item.ticks[item.summed]
		t.sums = l.after(item.ticks[:item.summed], t.time)
		for k := range t.sums {
			t.sums[k] += float32(float32(t.weight) / unit)
		}
	}
	last := &item.ticks[len(item.ticks)-1]
	if last.users == 1 { // one user's clock must not decide the candidates
		last = &item.ticks[len(item.ticks)-2]
	}
	for i, k := range risingBy {
		l.rising[item.place].ranks[i] = float64(last.time) + float64(l.lives[k]*float64(kernel.Log(last.sums[k]))/math.Ln2)
	}
}

// after returns what is left of some ticks at a later time.
func (l *Live) after(ticks []liveTick, time int64) (left counts) {
	if len(ticks) == 0 {
		return left
	}
	last := &ticks[len(ticks)-1]
	for k, life := range l.lives {
		left[k] = float32(float64(last.sums[k]) * events.Faded(time-last.time, life))
	}
	return left
}

// Items returns the ids of those whose choices count, in any order.
func (l *Live) Items() (ids []string) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, r := range l.rising {
		ids = append(ids, l.items[r.item].id)
	}
	return ids
}

// present is a Live at the time of one list, which holds its read lock.
type present struct {
	*Live
	now int64
	// left is the share of each of the model's counts that has not faded yet.
	left counts
}

// present returns nil while too few users have been seen.
func (l *Live) present() *present {
	if len(l.newest) < clockUsers {
		return nil
	}
	p := &present{Live: l, now: l.newest[clockUsers-1].Time}
	for k, life := range l.lives {
		p.left[k] = float32(events.Faded(p.now-max(l.end, l.oldest), life)) // a pause after the log's end ages nothing
	}
	return p
}

// countsOf adds an item's live counts to those of the model.
func (p *present) countsOf(key uint64, stored *counts) (sums counts) {
	if item := p.items[key]; item != nil && item.users >= liveUsers {
		end, _ := item.find(p.now + 1)
		sums = p.after(item.ticks[:end], p.now)
	}
	for k := range sums {
		sums[k] += float32(stored[k] * p.left[k])
	}
	return sums
}

// best returns the n allowed items with the highest live count of risingBy[by].
func (p *present) best(by, n int, allows func(item uint64) bool) []rising {
	compare := func(a, b rising) int {
		if a.ranks[by] != b.ranks[by] {
			return cmp.Compare(b.ranks[by], a.ranks[by])
		}
		return cmp.Compare(a.item, b.item)
	}
	best := make([]rising, 0, n+1)
	for i := range p.rising {
		r := &p.rising[i]
		if len(best) == n && r.ranks[by] < best[n-1].ranks[by] || !allows(r.item) {
			continue
		}
		at, _ := slices.BinarySearchFunc(best, *r, compare)
		best = slices.Insert(best, at, *r)
		best = best[:min(len(best), n)]
	}
	return best
}
