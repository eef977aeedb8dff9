package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/blend"
	"github.com/fathom-train/fathom/worker/internal/nearest"
)

// ItemsMax limits the items that are found for a user.
const ItemsMax = 4096

// Hit is an item of a catalog, with its score.
type Hit = nearest.Hit

// Catalog has the items that a retrieval model can recommend, with their vectors.
type Catalog struct {
	*dataset.Catalog
	index *nearest.Index
	// Place finds an item by its id.
	Place func(id string) (int, bool)
	// fresh marks the items that are too new for their vectors to be trusted, and news counts them.
	fresh   []bool
	news    int
	blender *blend.Blender // nil unless the model is of an event log
}

// Retrieves returns an error unless the model has two towers.
func (m *Model) Retrieves() error {
	if m.Head.Retrieval == nil {
		return fault.Input(fmt.Errorf("model %s scores given items, but has no towers that find them: train one with a task of type retrieval (docs/retrieval.md)", m.Name))
	}
	return nil
}

// CatalogText says how a catalog of text is written. What is empty is as in training, or as the file tells.
type CatalogText struct{ Delimiter, Quotes, Decimal, Encoding string }

// LoadCatalog sets Catalog, which without files is that of the artifact. Call it before the first request.
func (m *Model) LoadCatalog(ctx context.Context, root string, files []string, text CatalogText) error {
	if err := m.Retrieves(); err != nil {
		return err
	}
	if len(files) == 0 {
		if m.Catalog = m.own; m.own == nil {
			return fault.Input(errors.New("only the model of an event log has its own items: name them with --catalog FILE"))
		}
		return nil
	}
	d := m.Data
	d.Root, d.Catalog, d.Test, d.Encoding = root, files, files, cmp.Or(text.Encoding, d.Encoding)
	if text.Delimiter != "" { // it is only the first one that Fit tries
		d.Format, d.Delimiter = job.FormatCSV, text.Delimiter
	}
	// Fit forgets these settings if the format is not that of training. ReadCatalog reports its errors.
	if fitted, err := dataset.Fit(ctx, d); err == nil {
		d = fitted
	}
	d.Quotes, d.Decimal = cmp.Or(text.Quotes, d.Quotes), cmp.Or(text.Decimal, d.Decimal)
	return m.readCatalog(ctx, d)
}

func (m *Model) readCatalog(ctx context.Context, d job.Data) error {
	c, err := dataset.ReadCatalog(ctx, d, true)
	if err != nil {
		return err
	}
	s := <-m.scorers
	defer func() { m.scorers <- s }()
	return m.cache.guard(func() error {
		vectors, err := s.ItemVectors(ctx, &c.Items)
		if err == nil {
			c.Pieces, m.Catalog = nil, m.newCatalog(c, nearest.New(vectors, m.Head.Logits/2))
		}
		return err
	})
}

func (m *Model) newCatalog(items *dataset.Catalog, index *nearest.Index) *Catalog {
	c, ids := &Catalog{Catalog: items, index: index, fresh: make([]bool, items.Len())}, dataset.IDsOf(m.Data)
	if m.Data.Events != nil {
		c.blender = blend.New(m.Data, m.log.counts, index, func(place int) string { return c.Cell(place, 0) })
	}
	id := &m.fields[m.Data.ItemID()]
	for key, place := range c.Places {
		if c.blender != nil && !c.blender.Trained(int(place)) || !m.knows(id, key) {
			c.fresh[place], c.news = true, c.news+1
		}
	}
	places := sync.OnceValue(func() map[uint64]int {
		all := make(map[uint64]int, c.Len())
		for place := range c.Len() {
			all[ids.Key(c.Cell(place, 0))] = place
		}
		return all
	})
	c.Place = func(id string) (int, bool) { place, ok := places()[ids.Key(id)]; return place, ok }
	return c
}

// Warning is empty unless the catalog seems not to belong to the model.
func (c *Catalog) Warning() string {
	if c == nil || c.news < c.Len() {
		return ""
	}
	return fmt.Sprintf("the model was not trained on any item of the catalog, such as %.40q: check how column %q spells the ids", c.Cell(0, 0), c.Columns[0])
}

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

// Query says which items are wanted.
type Query struct {
	K int
	// Candidates is how many items a ranking model chooses from, and 0 without one. Output names its prediction; empty: the first.
	Candidates int
	Output     string
	// Exclude lists ids. Filter has, by column of the catalog, the values of which an item needs one.
	Exclude []string
	Filter  map[string][]string
	// Seen says what becomes of the items of the history: exclude, allow or only. The default follows from the task's repeats.
	Seen string
	// Explore is how many of the last places go to new items.
	Explore int
}

// DefaultCandidates is the default of Query.Candidates.
func DefaultCandidates(k int) int { return max(100, k) }

// wanted checks a query, and returns what it says about all users.
func (m *Model) wanted(q Query) (w blend.Query, err error) {
	w = blend.Query{K: cmp.Or(q.Candidates, q.K), Seen: q.Seen != "exclude" && (q.Seen != "" || m.Data.Retrieval().Repeats), Unseen: q.Seen != "only"}
	switch {
	case q.K < 1 || w.K < q.K || w.K > ItemsMax:
		return w, fault.Input(fmt.Errorf("k must be at least 1, the candidates at least k, and both at most %d", ItemsMax))
	case !slices.Contains([]string{"", "exclude", "allow", "only"}, q.Seen):
		return w, fault.Input(fmt.Errorf("seen is %.40q: want exclude, allow or only", q.Seen))
	case q.Explore < 0 || q.Explore > min(q.K, exploreMax):
		return w, fault.Input(fmt.Errorf("explore must be from 0 to k, and at most %d", exploreMax))
	case q.Explore > 0 && m.Data.Events == nil:
		return w, ErrNoEvents
	}
	w.Allows, err = m.Catalog.allowing(q)
	return w, err
}

const exploreMax = 100

// Recommend returns the best items of the model's Catalog for the user of each record. See AddUser for the model of an event log.
func (r *Request) Recommend(ctx context.Context, q Query) (hits [][]Hit, err error) {
	m := r.model
	w, err := m.wanted(q)
	if err != nil {
		return nil, err
	}
	queries := make([]nearest.Query, r.N-len(r.users))
	for i := range queries {
		seen := r.seen(i)
		queries[i].Allows = func(item int) bool { return (w.Seen && seen[item] || w.Unseen && !seen[item]) && w.Allows(item) }
	}
	err = r.Towers(ctx, func(vectors []float32) error {
		for i := range r.N {
			if w.Vector = vectors[i*m.Head.Logits:][:m.Head.Logits/2]; len(r.users) > 0 {
				hits = append(hits, m.blended(r.users[i], w, q.Explore))
			} else {
				queries[i].Vector = w.Vector
			}
		}
		if len(queries) > 0 {
			hits = m.Catalog.search(queries, w.K, (w.K*m.Catalog.news+m.Catalog.Len()-1)/m.Catalog.Len())
		}
		return nil
	})
	return hits, err
}

// search gives new items at most so many places, unless there are no others. They were never negatives, so they score too high.
func (c *Catalog) search(queries []nearest.Query, k, most int) [][]Hit {
	all := c.index.Search(queries, k)
	for i, q := range queries {
		fresh := slices.DeleteFunc(slices.Clone(all[i]), func(h Hit) bool { return !c.fresh[h.Item] })
		if len(fresh) <= most {
			continue
		}
		trained := c.index.Search([]nearest.Query{{Vector: q.Vector, Allows: func(item int) bool { return !c.fresh[item] && q.Allows(item) }}}, k-most)[0]
		all[i] = append(trained, fresh[:len(all[i])-len(trained)]...)
		slices.SortStableFunc(all[i], func(a, b Hit) int { return cmp.Compare(b.Score, a.Score) })
	}
	return all
}

// Similar returns the items whose vectors are nearest to that of one of the Catalog.
func (m *Model) Similar(ctx context.Context, id string, q Query) ([]Hit, error) {
	if q.Candidates+q.Explore != 0 || q.Seen != "" {
		return nil, fault.Input(errors.New("similar items are for no user: leave out rank, seen and explore"))
	}
	w, err := m.wanted(q)
	if err != nil {
		return nil, err
	}
	place, listed := m.Catalog.Place(id)
	if !listed {
		return nil, fault.Input(fmt.Errorf("the catalog has no item %.80q", id))
	}
	s, err := m.scorer(ctx) // so that searches queue like other work
	if err != nil {
		return nil, err
	}
	defer func() { m.scorers <- s }()
	other := func(item int) bool { return item != place && w.Allows(item) }
	return m.Catalog.search([]nearest.Query{{Vector: m.Catalog.index.Vector(place), Allows: other}}, w.K, w.K/10)[0], nil
}

// seen returns the items of a record's history.
func (r *Request) seen(record int) map[int]bool {
	items := map[int]bool{}
	for _, field := range r.model.Data.ItemSequences() {
		for _, k := range r.Events(r.model.Data.Fields[field].Name, record) {
			if at, listed := r.model.Catalog.Places[k]; listed {
				items[int(at)] = true
			}
		}
	}
	return items
}

func (c *Catalog) allowing(q Query) (func(item int) bool, error) {
	var tests []func(int) bool
	for _, column := range slices.Sorted(maps.Keys(q.Filter)) {
		has, err := c.Having(column, q.Filter[column])
		if err != nil {
			return nil, err
		}
		tests = append(tests, has)
	}
	excluded, err := c.Having(c.Columns[0], q.Exclude)
	return func(item int) bool {
		return !slices.ContainsFunc(tests, func(has func(int) bool) bool { return !has(item) }) && (len(q.Exclude) == 0 || !excluded(item))
	}, err
}

// UserColumns lists those that the model reads and the catalog does not supply.
func (m *Model) UserColumns(c *Catalog) []string {
	return slices.DeleteFunc(m.Data.TowerColumns(false), func(name string) bool { return m.Head.Retrieval == nil && c.Column(name) >= 0 })
}

// Rank scores items for the user whose values the request has, and returns the best.
func (r *Request) Rank(ctx context.Context, c *Catalog, hits []Hit, q Query) ([]Hit, error) {
	outputs := r.model.Head.Columns()
	output := slices.Index(outputs, cmp.Or(q.Output, outputs[0]))
	if output < 0 {
		return nil, fault.Input(fmt.Errorf("model %s has no output %.80q, but %s", r.model.Name, q.Output, strings.Join(outputs, ", ")))
	}
	if err := r.addItems(c, hits); err != nil || len(hits) == 0 {
		return nil, err
	}
	scores, err := r.Score(ctx)
	if err != nil {
		return nil, err
	}
	for i := range hits {
		hits[i].Score = scores[i*len(outputs)+output]
	}
	slices.SortStableFunc(hits, func(a, b Hit) int { return cmp.Compare(b.Score, a.Score) })
	return hits[:min(q.K, len(hits))], nil
}

// addItems makes items the candidates of the request.
func (r *Request) addItems(c *Catalog, hits []Hit) error {
	if !slices.ContainsFunc(r.Columns(), func(name string) bool { return c.Column(name) >= 0 }) {
		return fault.Input(fmt.Errorf("model %s reads no column of the catalog, so it cannot tell the items apart", r.model.Name))
	}
	for to, name := range r.Columns() {
		from := c.Column(name)
		if from >= 0 && r.Count(to) > 0 {
			return fault.Input(fmt.Errorf("column %q is given for the user, and the catalog has it too: remove it from one of them", name))
		}
		for i := 0; i < len(hits) && from >= 0; i++ {
			if err := c.Add(r.Values, to, hits[i].Item, from); err != nil {
				return err
			}
		}
	}
	r.N = len(hits)
	return nil
}

// Item is a Hit as users see it.
type Item struct {
	Item  string  `json:"item"`
	Score float32 `json:"score"`
}

// Named returns hits with their ids.
func (c *Catalog) Named(hits []Hit) []Item {
	items := make([]Item, len(hits))
	for i, h := range hits {
		items[i] = Item{c.Cell(h.Item, 0), h.Score}
	}
	return items
}
