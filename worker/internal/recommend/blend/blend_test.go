package blend

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
	"github.com/fathom-train/fathom/worker/internal/recommend/nearest"
)

func TestEachSourceGetsItsItemsIntoTheList(t *testing.T) {
	// The log has a to e. The catalog has lost e, and gained n. Only c points where the user's vector does.
	const catalog = "abcdn"
	item := func(id string, total, recent float32, near ...events.Neighbor) events.Item {
		return events.Item{ID: id, Total: total, Recent: recent, Neighbors: near}
	}
	counted := events.Counted{Items: []events.Item{
		item("a", 90, 1, events.Neighbor{Item: 3, Share: 0.6}, events.Neighbor{Item: 4, Share: 0.4}),
		item("b", 20, 9), item("c", 9, 3), item("d", 5, 2), item("e", 99, 99),
	}}
	counted.Span = &events.Span{To: 1}
	counted.Items[4].Companions = []events.Neighbor{{Item: 3, Share: 0.5}, {Item: 0, Share: 0.2}}
	counts := countsOf(t, counted)
	index := nearest.New([]float32{0, 1, 0, 1, 1, 0, 0, 1, 0, 1}, 2)
	b := New(job.Data{Rules: job.RulesDefault}, counts, index, func(place int) string { return catalog[place : place+1] })
	for _, c := range []struct {
		name, history, barred string
		cart                  string
		seen, unseen          bool
		weights               Weights
		k, explore            int
		want                  string
	}{
		{name: "a guest gets recent popularity", unseen: true, weights: Weights{total: 1}, k: 4, want: "bcda"},
		{name: "the towers", history: "a", unseen: true, weights: Weights{Cosine: 1}, k: 1, want: "c"},
		{name: "the neighbors", history: "a", unseen: true, weights: Weights{Neighbors: 1}, k: 1, want: "d"},
		{name: "the history is left out", history: "ab", unseen: true, weights: Weights{total: 1}, k: 9, want: "cdn"},
		{name: "repeats", history: "ab", seen: true, unseen: true, weights: Weights{total: 1}, k: 2, want: "ab"},
		{name: "only the history, newest first", history: "ade", seen: true, weights: Weights{ownLast: 1}, k: 9, want: "da"},
		{name: "an item without events comes last", history: "a", unseen: true, weights: Weights{total: -1}, k: 9, want: "dcbn"},
		{name: "a cart with a sold-out item", cart: "e", unseen: true, weights: Weights{companions: 1}, k: 2, want: "da"},
		{name: "a cart and a history", cart: "e", history: "d", unseen: true, weights: Weights{companions: 1, Cosine: 1}, k: 2, want: "ac"},
		{name: "a filter", barred: "bd", unseen: true, k: 2, want: "ca"},
		{name: "a new item takes the last place", unseen: true, k: 3, explore: 1, want: "bcn"},
		{name: "unless it is filtered", barred: "n", unseen: true, k: 3, explore: 1, want: "bcd"},
	} {
		q := Query{Vector: []float32{1, 0}, K: c.k, Seen: c.seen, Unseen: c.unseen, Among: nearest.AllOf(len(catalog))}
		q.Allows = func(place int) bool { return !strings.Contains(c.barred, catalog[place:place+1]) }
		for _, id := range c.history {
			number, _ := b.Number(string(id))
			q.History = append(q.History, number)
		}
		for _, id := range c.cart {
			number, _ := b.Number(string(id))
			q.Cart, q.CartVector = append(q.Cart, number), []float32{0, 1}
		}
		var got []byte
		for _, hit := range q.Order(b.Candidates(q), personal(c.weights)) {
			got = append(got, catalog[hit.Item])
		}
		for _, place := range b.Explore(q, c.explore, 1) {
			got[len(got)-1] = catalog[place]
		}
		if !slices.Equal(got, []byte(c.want)) {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestOlderBlendsKeepTheirWeights(t *testing.T) {
	stored := make([]float32, job.TrendWeights)
	for i := range stored {
		stored[i] = float32(i + 1)
	}
	b := WeightsOf(&job.Events{Blend: stored})
	for situation, was := range slices.Collect(slices.Chunk(stored, 21)) {
		var want Weights
		copy(want[:], was)
		if b[situation] != want {
			t.Errorf("situation %d has the weights %v, want %v", situation, b[situation], want)
		}
	}
	if len(b) != 2*withCart || len(b)*inputs != job.CartWeights || b[withCart][companions] <= 0 {
		t.Errorf("there are %d situations with %d inputs, and a cart has the weights %v", len(b), inputs, b[withCart])
	}
}

func TestQuickLogHasFiveDecimals(t *testing.T) {
	for x := float32(0.1); x < 1e9; x *= 1.001 {
		if got := quickLog(x); math.Abs(float64(got)-math.Log(float64(x))) > 1e-5 {
			t.Fatalf("the logarithm of %v is given as %v", x, got)
		}
	}
}

// countsOf returns what a reader of the counts file gets.
func countsOf(t *testing.T, counted events.Counted) *events.Counts {
	t.Helper()
	var file bytes.Buffer
	if err := counted.Write(&file); err != nil {
		t.Fatal(err)
	}
	counts, err := events.ParseCounts(file.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	return counts
}
