package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/scoring/internal/nearest"
)

// ItemsMax limits the items that are found for a user.
const ItemsMax = 4096

// Hit is an item of a catalog, with its score.
type Hit = nearest.Hit

// Catalog has the items that a retrieval model can recommend, with their vectors.
type Catalog struct {
	*dataset.Catalog
	index *nearest.Index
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

// LoadCatalog sets Catalog. Call it before the first request.
func (m *Model) LoadCatalog(ctx context.Context, root string, files []string, text CatalogText) error {
	if err := m.Retrieves(); err != nil {
		return err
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
	c, err := dataset.ReadCatalog(ctx, d, true)
	if err != nil {
		return err
	}
	s := <-m.scorers
	defer func() { m.scorers <- s }()
	vectors, err := s.ItemVectors(ctx, &c.Items)
	if err == nil {
		c.Pieces, m.Catalog = nil, &Catalog{c, nearest.New(vectors, m.Head.Logits/2)}
	}
	return err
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
	vectors, err := guard(func() ([]float32, error) { return s.Towers(ctx, &r.records) })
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
}

// DefaultCandidates is the default of Query.Candidates.
func DefaultCandidates(k int) int { return max(100, k) }

// Recommend returns the best items of the model's Catalog for the user of each record.
func (r *Request) Recommend(ctx context.Context, q Query) (hits [][]Hit, err error) {
	m, k := r.model, cmp.Or(q.Candidates, q.K)
	if q.K < 1 || k < q.K || k > ItemsMax {
		return nil, fault.Input(fmt.Errorf("k must be at least 1, the candidates at least k, and both at most %d", ItemsMax))
	}
	allows, err := m.Catalog.allowing(q)
	if err != nil {
		return nil, err
	}
	err = r.Towers(ctx, func(vectors []float32) error {
		queries := make([]nearest.Query, r.N)
		for i := range queries {
			seen := r.seen(i)
			queries[i] = nearest.Query{Vector: vectors[i*m.Head.Logits:][:m.Head.Logits/2], Allows: func(item int) bool { return allows(item) && !seen[item] }}
		}
		hits = m.Catalog.index.Search(queries, k)
		return nil
	})
	return hits, err
}

// seen returns the items that are not recommended because they are in a record's history.
func (r *Request) seen(record int) map[int]bool {
	items := map[int]bool{}
	for _, field := range r.model.Data.SeenItems() {
		for _, k := range r.records.Values(record, field) {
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
		return !slices.ContainsFunc(tests, func(has func(int) bool) bool { return !has(item) }) && !excluded(item)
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
