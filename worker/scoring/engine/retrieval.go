package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/internal/recommend/blend"
	"github.com/fathom-train/fathom/worker/internal/recommend/nearest"
)

// Hit is an item of a catalog, with its score.
type Hit = nearest.Hit

// Towers calls use with the user's vector and the item's of each record, [N, Head.Logits]. It holds a scorer meanwhile, so that
// searches queue like other work.
func (r *Request) Towers(ctx context.Context, use func(vectors []float32) error) error {
	if err := r.take(); err != nil {
		return err
	}
	s, err := r.model.scorer(ctx)
	if err != nil {
		return err
	}
	defer func() { r.model.scorers <- s }()
	r.Stages.Taken, r.scores = time.Now(), r.scores[:0]
	vectors, err := r.model.guard(func() ([]float32, error) { return s.Towers(ctx, &r.records) })
	if errors.As(err, &r.Fault); err != nil {
		return err
	}
	err = use(vectors)
	r.Stages.Scored = time.Now()
	return err
}

// Recommend returns the best items of the catalog for the user of each record. See AddUser for the model of an event log. A
// request without records gets one list, of the items that go with q.Like.
func (r *Request) Recommend(ctx context.Context, q Query) (lists [][]Hit, err error) {
	w, err := r.rulesOf(q)
	if err != nil {
		return nil, err
	}
	like, err := r.meanVector(ctx, q.Like)
	if err != nil {
		return nil, err
	}
	pagers, k := make([]pager, r.N), cmp.Or(w.Candidates, w.K)
	if r.N == 0 && like != nil {
		p := r.pagerOf(w, 0, nearest.Query{Vector: like})
		if r.catalog.blender != nil {
			r.blend(&p, new(User), nil, like)
		}
		first, err := p.search(ctx, w.among, k)
		if err == nil {
			first, err = p.list(ctx, first)
		}
		return [][]Hit{first}, err
	}
	seen := make([]map[int]bool, r.N) // now, because the towers cut the histories to max_values
	for i := 0; i < r.N && (len(r.users) == 0 || like != nil); i++ {
		seen[i] = r.seen(i)
	}
	err = r.Towers(ctx, func(vectors []float32) error {
		var queries []nearest.Query
		for i := range pagers {
			user := slices.Clone(vectors[i*r.model.Head.Logits:][:r.model.Head.Logits/2])
			query := r.queryOf(w, i, user, like, seen[i])
			pagers[i] = r.pagerOf(w, i, query)
			if len(r.users) > 0 {
				r.blend(&pagers[i], r.users[i], user, like)
				lists = append(lists, pagers[i].find(w.among, k))
			} else {
				queries = append(queries, query)
			}
		}
		if len(queries) > 0 { // they share one pass over the catalog
			lists = r.catalog.search(queries, k, like != nil)
		}
		return nil
	})
	for i := 0; i < len(lists) && err == nil; i++ {
		lists[i], err = pagers[i].list(ctx, lists[i])
	}
	return lists, err
}

// queryOf returns what the towers search for a record.
func (r *Request) queryOf(w *rules, record int, user, like []float32, seen map[int]bool) nearest.Query {
	q := nearest.Query{Vector: user, Among: w.among}
	if like != nil {
		q.Vector = slices.Clone(like)
		for d := 0; d < len(user) && (len(r.users) == 0 || len(r.users[record].numbers) > 0); d++ {
			q.Vector[d] += float32(blend.UserShare * user[d])
		}
	}
	if len(r.users) > 0 && like == nil { // the blend knows the history
		return q
	}
	var hidden map[int]bool
	if len(r.users) > 0 {
		hidden = r.hidden(r.users[record], w.SeenActions)
	}
	q.Allows = func(item int) bool { return (w.seen && seen[item] || w.unseen && !seen[item]) && !hidden[item] }
	return q
}

// pagerOf returns one that finds its items by the towers alone.
func (r *Request) pagerOf(w *rules, record int, q nearest.Query) pager {
	find := func(among nearest.Set, k int) []Hit {
		q.Among = among
		return r.catalog.search([]nearest.Query{q}, k, len(w.Like) > 0)[0]
	}
	return pager{rules: w, request: r, record: record, find: find, unit: r.model.Data.Retrieval().Temperature}
}

// blend lets the pager of an event log's user explore, and find its items by the blend. A cart of which the log has no
// basket stays with the towers. like is the cart's direction.
func (r *Request) blend(p *pager, u *User, vector, like []float32) {
	b, hidden, weights := r.catalog.blender, r.hidden(u, p.SeenActions), blend.WeightsOf(r.model.Data.Events)
	q := blend.Query{History: u.numbers, Vector: vector, Seen: p.seen, Unseen: p.unseen, Live: r.model.log.live.Load()}
	if len(hidden) > 0 {
		q.Allows = func(place int) bool { return !hidden[place] }
	}
	p.explore = func(among nearest.Set) []int {
		q.Among = among
		return b.Explore(q, p.Explore, r.model.seedOf(u))
	}
	q.CartVector = like
	for _, id := range p.Like {
		if n, known := b.Number(id); known {
			q.Cart = append(q.Cart, n)
		}
	}
	if len(p.Like) == 0 || b.Accompanies(q.Cart) {
		p.unit, p.find = 1, func(among nearest.Set, k int) []Hit {
			q.Among, q.K = among, k
			candidates := b.Candidates(q)
			hits := q.Order(candidates, weights)
			if p.Ranker != nil || p.record == 0 { // the lists of a whole file would keep much memory
				u.searches = append(u.searches, blendSearch{candidates, slices.Clone(hits)})
			}
			return hits
		}
	}
}

// meanVector returns the direction of some items, or nil for none.
func (r *Request) meanVector(ctx context.Context, ids []string) (_ []float32, err error) {
	vectors := make([][]float32, len(ids))
	for i, id := range ids {
		if vectors[i], err = r.vectorOf(ctx, id); err != nil {
			return nil, err
		}
	}
	return blend.Direction(vectors), nil
}

// search gives new items only their share of the places, or among similar ones a tenth, unless there are no others. They were
// never negatives, so they score too high.
func (c *Catalog) search(queries []nearest.Query, k int, similar bool) [][]Hit {
	all, most := c.index.Search(queries, k), (k*c.news+c.Len()-1)/c.Len()
	if similar {
		most = k / 10
	}
	for i, q := range queries {
		fresh := slices.DeleteFunc(slices.Clone(all[i]), func(h Hit) bool { return !c.fresh.Has(h.Item) })
		if len(fresh) <= most {
			continue
		}
		q.Among = q.Among.Without(c.fresh)
		trained := c.index.Search([]nearest.Query{q}, k-most)[0]
		all[i] = append(trained, fresh[:len(all[i])-len(trained)]...)
		sortHits(all[i])
	}
	return all
}

// Similar returns the items that go with one which the catalog or the model has.
func (m *Model) Similar(ctx context.Context, id string, q Query) ([]Hit, error) {
	r := m.Request()
	if r == nil {
		return nil, fs.ErrClosed
	}
	defer r.Close() // read only
	q.Like = []string{id}
	lists, err := r.Recommend(ctx, q)
	if err != nil {
		return nil, err
	}
	return lists[0], nil
}

// seen returns the items of a record's history.
func (r *Request) seen(record int) map[int]bool {
	items := map[int]bool{}
	if len(r.users) > 0 {
		for _, n := range r.users[record].numbers {
			items[r.catalog.blender.Place(n)] = true
		}
		return items
	}
	for _, k := range r.history(record) {
		if at, listed := r.catalog.Places[k]; listed {
			items[int(at)] = true
		}
	}
	return items
}

// history returns the keys of a record's earlier items.
func (r *Request) history(record int) (keys []shard.Key) {
	for _, field := range r.model.Data.ItemSequences() {
		keys = append(keys, r.Events(r.model.Data.Fields[field].Name, record)...)
	}
	return keys
}

// Stranger reports whether a record has a history, of which neither the catalog nor the model knows any item.
func (r *Request) Stranger(record int) bool {
	if len(r.users) > 0 {
		u := r.users[record]
		return len(u.Unknown) > 0 && len(u.numbers) == 0
	}
	keys, known, id := r.history(record), false, &r.model.fields[r.model.Data.ItemID()]
	_ = r.model.cache.guard(func() error { // the next request reports the damage
		known = slices.ContainsFunc(keys, func(k shard.Key) bool { _, listed := r.catalog.Places[k]; return listed || r.model.knows(id, k) })
		return nil
	})
	return len(keys) > 0 && !known
}

// StrangerWarning says what to do about a Stranger.
func (m *Model) StrangerWarning() string {
	var columns []string
	for _, field := range m.Data.ItemSequences() {
		columns = append(columns, m.Data.Fields[field].Column)
	}
	return fmt.Sprintf("the model knows no item of the history: check how %s spells and separates the ids", strings.Join(columns, " or "))
}
