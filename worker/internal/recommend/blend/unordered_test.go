package blend

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
	"github.com/fathom-train/fathom/worker/internal/recommend/nearest"
)

func TestWithoutATimeTheOrderOfAHistoryDoesNotCount(t *testing.T) {
	const catalog = "abcd"
	item := func(id string, near ...events.Neighbor) events.Item {
		return events.Item{ID: id, Total: 9, Neighbors: near}
	}
	counted := events.Counted{Span: &events.Span{From: -1 << 60}, Items: []events.Item{
		item("a", events.Neighbor{Item: 2, Share: 0.5}), item("b", events.Neighbor{Item: 3, Share: 0.45}), item("c"), item("d"),
	}}
	counts := countsOf(t, counted)
	index := nearest.New([]float32{0, 1, 0, 1, 0, 1, 0, 1}, 2)
	b := New(job.Data{Rules: job.RulesDefault}, counts, index, func(place int) string { return catalog[place : place+1] })
	list := func(history ...int32) []nearest.Hit {
		q := Query{History: history, Vector: []float32{1, 0}, K: 2, Unseen: true, Among: nearest.AllOf(len(catalog))}
		return q.Order(b.Candidates(q), personal(Weights{Neighbors: 1, olderNeighbors: 1}))
	}
	if one, other := list(0, 1), list(1, 0); !slices.Equal(one, other) || one[0].Item != 2 {
		t.Errorf("the lists are %v and %v, and both should begin with the stronger neighbor", one, other)
	}
}
