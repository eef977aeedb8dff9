package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/internal/huge"
	"github.com/fathom-train/fathom/worker/internal/recommend/blend"
	"github.com/fathom-train/fathom/worker/internal/recommend/nearest"
)

// Catalog has the items that a retrieval model can recommend, with their vectors.
type Catalog struct {
	*dataset.Catalog
	index *nearest.Index
	// Place finds an item by its id.
	Place func(id string) (int, bool)
	// all has every item. fresh has those that are too new for their vectors to be trusted, and news counts them.
	all, fresh nearest.Set
	news       int
	columns    []columnIndex
	blender    *blend.Blender // nil unless the model is of an event log
}

// Retrieves returns an error unless the model has two towers.
func (m *Model) Retrieves() error {
	if m.Head.Retrieval == nil {
		return fault.Input(fmt.Errorf("model %s scores given items, but has no towers that find them: train one with a task of type retrieval (docs/retrieval.md)", m.Name))
	}
	return nil
}

// IndexLike builds the indexes that requests have needed of the catalog of an earlier version, so that none waits for them.
// Call it before the first request.
func (m *Model) IndexLike(earlier *Model) {
	if c := m.CurrentCatalog(); c != nil {
		c.indexLike(earlier.CurrentCatalog())
	}
}

// CurrentCatalog returns the one of a request that begins now, or nil.
func (m *Model) CurrentCatalog() *Catalog { return cmp.Or(m.replaced.Load(), m.Catalog) }

// Catalog returns the one that was current when the request began, or nil.
func (r *Request) Catalog() *Catalog { return r.catalog }

func (m *Model) newCatalog(ctx context.Context, items *dataset.Catalog) (*Catalog, error) {
	vectors, err := m.vectorsOf(ctx, items)
	if err != nil {
		return nil, err
	}
	c := &Catalog{Catalog: items, index: nearest.New(vectors, m.Head.Logits/2), all: nearest.AllOf(items.Len()), fresh: nearest.NoneOf(items.Len())}
	c.indexColumns()
	c.indexLike(m.CurrentCatalog())
	if m.Data.Events != nil {
		c.blender = blend.New(m.Data, m.log.counts, c.index, func(place int) string { return c.Cell(place, 0) })
	}
	id := &m.fields[m.Data.ItemID()]
	return c, m.cache.guard(func() error {
		for key, place := range c.Places {
			if c.blender != nil && !c.blender.Trained(int(place)) || !m.knows(id, key) {
				c.fresh.Add(int(place))
				c.news++
			}
		}
		return nil
	})
}

// vectorsOf computes those of the items that the current catalog lacks, or describes in another way.
func (m *Model) vectorsOf(ctx context.Context, items *dataset.Catalog) ([]float32, error) {
	width, old, columns := m.Head.Logits/2, m.CurrentCatalog(), m.Data.TowerColumns(true)
	vectors := huge.Make[float32](items.Len() * width)
	changed := nearest.AllOf(items.Len())
	if old != nil {
		var pairs [][2]int
		for _, name := range columns {
			pairs = append(pairs, [2]int{items.Column(name), old.Column(name)})
		}
		for key, place := range items.Places {
			was, listed := old.Places[key]
			if listed && !slices.ContainsFunc(pairs, func(c [2]int) bool { return items.Cell(int(place), c[0]) != old.Cell(int(was), c[1]) }) {
				copy(vectors[int(place)*width:], old.index.Vector(int(was)))
				changed.Remove(int(place))
			}
		}
	}
	return vectors, items.EachBatch(slices.Collect(changed.All()), func(some []int, records *request.Records) error {
		return m.itemTower(ctx, records, func(i int, vector []float32) { copy(vectors[some[i]*width:], vector) })
	})
}

// itemTower calls use with the item's vector of each record. It waits for a scorer even if many requests do.
func (m *Model) itemTower(ctx context.Context, records *request.Records, use func(i int, vector []float32)) error {
	s := <-m.scorers
	defer func() { m.scorers <- s }()
	both, err := m.guard(func() ([]float32, error) { return s.Towers(ctx, records) })
	for i, width := 0, m.Head.Logits/2; i < records.N && err == nil; i++ {
		use(i, both[(2*i+1)*width:][:width])
	}
	return cmp.Or(err, ctx.Err())
}

// vectorOf returns that of an item which the catalog lists, or which the model knows although it is no longer listed.
func (r *Request) vectorOf(ctx context.Context, id string) (vector []float32, err error) {
	m := r.model
	if place, listed := r.catalog.Place(id); listed {
		return r.catalog.index.Vector(place), nil
	}
	values, field, records := m.values.Another(), m.Data.ItemID(), new(request.Records)
	if err := values.Add(values.Column([]byte(m.Data.Fields[field].Column)), request.Text([]byte(id))); err != nil {
		return nil, fault.Input(err)
	}
	values.Take(records, 1)
	keys, known := records.Values(0, field), false
	if place, described := m.ownPlace(keys); described {
		records, err = m.own.Batch([]int{place})
		known = true
	} else if len(keys) == 1 && id != "" {
		err = m.cache.guard(func() error { known = m.knows(&m.fields[field], keys[0]); return nil })
	}
	if err != nil || !known {
		return nil, cmp.Or(err, fault.Input(fmt.Errorf("the catalog has no item %.80q, and the model does not know it", id)))
	}
	err = m.itemTower(ctx, records, func(_ int, v []float32) { vector = slices.Clone(v) })
	return vector, err
}

// ownPlace finds the key of an id in the catalog of the artifact.
func (m *Model) ownPlace(keys []shard.Key) (int, bool) {
	if m.own == nil || len(keys) != 1 {
		return 0, false
	}
	place, listed := m.own.Places[keys[0]]
	return int(place), listed
}

// Warning is empty unless the catalog seems not to belong to the model.
func (c *Catalog) Warning() string {
	if c == nil || c.news < c.Len() {
		return ""
	}
	return fmt.Sprintf("the model was not trained on any item of the catalog, such as %.40q: check how column %q spells the ids", c.Cell(0, 0), c.Columns[0])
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
