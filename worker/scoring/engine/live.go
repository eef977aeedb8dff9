package engine

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/worker/internal/recommend/blend"
)

// Count adds events that the model is Lacking to the popularity of their items. They are given by the keys of their users. With
// anew, they replace all earlier ones, and no other call may be under way.
func (m *Model) Count(lacking map[uint64][]Event, anew bool) {
	l := &m.log
	if l.counts.Span == nil {
		return
	}
	var all []blend.Choice
	for user, events := range lacking {
		for _, e := range events {
			counted := !m.Data.Events.HasHistories() && e.Time <= l.counts.Span.To // without histories, only the time tells
			if weight := m.Data.Events.Weight(e.Action); weight > 0 && !counted {
				all = append(all, blend.Choice{User: user, Item: l.ids.Key(e.Item), ItemID: e.Item, Time: e.Time, Weight: min(1, weight)})
			}
		}
	}
	live := l.live.Load()
	if anew {
		live = blend.NewLive(l.counts)
	}
	live.Add(all)
	l.live.Store(live)
}

// ListNewItems adds the items of live events to the catalog, unless the job or the server has named one.
func (m *Model) ListNewItems(ctx context.Context) error {
	l := &m.log
	live := l.live.Load()
	if live == nil || len(m.Data.Catalog) > 0 || m.Catalog == nil || m.Catalog.Catalog != m.own {
		return nil
	}
	l.listing.Lock()
	defer l.listing.Unlock()
	var ids []string
	for _, id := range live.Items() {
		if _, known := m.Catalog.blender.Number(id); !known {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	if slices.Equal(ids, l.listed) {
		return nil
	}
	items, err := m.own.With(ids)
	if err != nil {
		return err
	}
	c, err := m.newCatalog(ctx, items)
	if err != nil {
		return err
	}
	l.listed = ids
	m.replaced.Store(c)
	return nil
}
