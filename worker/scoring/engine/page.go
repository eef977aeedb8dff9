package engine

import (
	"cmp"
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/worker/internal/recommend/nearest"
)

// pager is the last pass over the list of one record: it applies the ranker, the boosts, the limits and the exploration. It
// makes one page after the other from a pool, which it refills as needed. So pages of one length never overlap and skip nothing.
type pager struct {
	*rules
	request *Request
	record  int
	// find returns the best k of some items, and explore new ones for the places of a page.
	find    func(among nearest.Set, k int) []Hit
	explore func(among nearest.Set) []int
	// unit is what the score of find rises by when the odds rise by a factor of e.
	unit float32

	// pool has what was found and is on no page yet, the best first. left has the items that were not found yet.
	pool []Hit
	left nearest.Set
	// shown has the items of the pages so far, and used counts the values of the current one.
	shown map[int]bool
	used  map[usedValue]int
}

type usedValue struct {
	column int
	key    uint64
}

// list returns the wanted page. first is what find has returned for all allowed items.
func (p *pager) list(ctx context.Context, first []Hit) (all []Hit, err error) {
	p.left, p.shown = slices.Clone(p.among), map[int]bool{}
	if err := p.fill(ctx, first, p.among, cmp.Or(p.Candidates, p.K)); err != nil {
		return nil, err
	}
	for more := true; more && len(all) < p.Offset+p.K; {
		page, err := p.page(ctx)
		if err != nil {
			return nil, err
		}
		all, more = append(all, page...), len(page) == p.K
	}
	return all[min(len(all), p.Offset):min(len(all), p.Offset+p.K)], nil
}

// fill adds what was found among some items to the pool, together with the best k of those that each boost favors.
func (p *pager) fill(ctx context.Context, hits []Hit, among nearest.Set, k int) (err error) {
	for _, h := range hits {
		p.left.Remove(h.Item)
	}
	for i, b := range p.Boosts {
		favored := among.And(p.boosted[i])
		if b.By < 1 {
			favored = among.Without(p.boosted[i])
		}
		more, err := p.search(ctx, favored, k)
		if err != nil {
			return err
		}
		for _, h := range more {
			if p.left.Has(h.Item) {
				p.left.Remove(h.Item)
				hits = append(hits, h)
			}
		}
	}
	if p.record == 0 {
		p.request.retrieved = append(p.request.retrieved, hits...)
	}
	if p.Ranker != nil {
		if hits, err = p.Ranker(p.record, hits); err != nil {
			return err
		}
	}
	for i := range hits {
		p.boost(&hits[i])
	}
	p.pool = append(p.pool, hits...)
	sortHits(p.pool)
	return nil
}

func sortHits(hits []Hit) {
	slices.SortStableFunc(hits, func(a, b Hit) int { return cmp.Compare(b.Score, a.Score) })
}

// search holds a scorer, so that it queues like other work.
func (p *pager) search(ctx context.Context, among nearest.Set, k int) ([]Hit, error) {
	s, err := p.request.model.scorer(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { p.request.model.scorers <- s }()
	return p.find(among, k), ctx.Err()
}

func (p *pager) boost(h *Hit) {
	for i, b := range p.Boosts {
		switch by := float32(b.By); {
		case !p.boosted[i].Has(h.Item):
		case p.Ranker == nil:
			h.Score += float32(p.unit * kernel.Log(by))
		case h.Score < 0:
			h.Score /= by
		default:
			h.Score *= by
		}
	}
}

// page takes the next one out of the pool. It is short only if no item is left that the limits allow.
func (p *pager) page(ctx context.Context) (page []Hit, err error) {
	p.used = map[usedValue]int{}
	for k := max(p.Candidates, DefaultCandidates(p.K)); ; k = min(2*k, ItemsMax) {
		p.pool = slices.DeleteFunc(p.pool, func(h Hit) bool {
			fits := len(page) < p.K && !p.shown[h.Item] && p.use(h.Item)
			if fits {
				page = append(page, h)
			}
			return fits || p.shown[h.Item]
		})
		if len(page) == p.K {
			break
		}
		among := p.open(p.left)
		more, err := p.search(ctx, among, k)
		if err != nil {
			return nil, err
		}
		if len(more) == 0 {
			break
		}
		if err := p.fill(ctx, more, among, k); err != nil {
			return nil, err
		}
	}
	sortHits(page)
	if p.Explore > 0 {
		p.giveLastPlaces(page)
	}
	return page, nil
}

// use puts an item on the page, unless a limit forbids it. Items without a value have no limit.
func (p *pager) use(item int) bool {
	var values []usedValue
	for _, l := range p.limits {
		for _, key := range p.catalog.columns[l.column].keys(nil, item) {
			if key != 0 && p.used[usedValue{l.column, key}] >= l.most {
				return false
			}
			values = append(values, usedValue{l.column, key})
		}
	}
	for _, v := range values {
		p.used[v]++
	}
	p.shown[item] = true
	return true
}

// open returns those of some items that the limits still allow on the page.
func (p *pager) open(items nearest.Set) nearest.Set {
	items = slices.Clone(items)
	for _, l := range p.limits {
		for v, n := range p.used {
			if v.column == l.column && v.key != 0 && n >= l.most {
				p.catalog.columns[l.column].values.get().with(v.key).removeFrom(items)
			}
		}
	}
	return items
}

// giveLastPlaces gives them to new items, and keeps their scores. The displaced items may come on the next page.
func (p *pager) giveLastPlaces(page []Hit) {
	among := p.open(p.among)
	for item := range p.shown {
		among.Remove(item)
	}
	var drawn []int
	for _, item := range p.explore(among) {
		if len(drawn) < min(p.Explore, len(page)) && p.use(item) {
			drawn = append(drawn, item)
		}
	}
	for i, item := range drawn {
		last := &page[len(page)-len(drawn)+i]
		delete(p.shown, last.Item)
		p.pool, last.Item = append(p.pool, *last), item
	}
	sortHits(p.pool)
}
