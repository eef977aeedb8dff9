package worker

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/blend"
	"github.com/fathom-train/fathom/worker/internal/events"
	"github.com/fathom-train/fathom/worker/internal/nearest"
	"github.com/fathom-train/fathom/worker/trainer"
)

// heldOut fits the blend on a sample of the newest events, and measures it. Neither the towers nor the counts have seen them.
type heldOut struct {
	*blend.Blender
	job     *job.Job
	counts  *events.Counts
	queries events.Users
	towers  func(*dataset.Batch) ([]float32, error)
}

// query is a held-out event.
type query struct {
	blend.Query
	candidates []blend.Candidate
	// right is the place of its item, and own the list of the baseline that repeats the history.
	right int
	own   []nearest.Hit
	kind  string
}

// fitBlend delivers a report.Recommender.
func (s *assignment) fitBlend(ctx context.Context, t *trainer.Trainer, j *job.Job) (err error) {
	h := &heldOut{job: j, towers: t.TowersAt(ctx, s.order.GetVersion())}
	if h.counts, h.queries, err = s.data.events.HeldOut(ctx); err != nil {
		return err
	}
	catalog, err := dataset.ReadCatalog(ctx, j.Spec.Data.Records(s.data.events.Location), false)
	if err != nil {
		return err
	}
	found, err := h.measure(catalog)
	if errors.Is(err, client.ErrVersionGone) {
		return nil // another worker was faster
	} else if err != nil {
		return err
	}
	text, err := json.Marshal(found)
	if err != nil {
		return err
	}
	return s.deliver(ctx, 0, &proto.EvaluationBlock{Scores: text})
}

func (h *heldOut) measure(catalog *dataset.Catalog) (*report.Recommender, error) {
	d := h.job.Spec.Data
	vectors, err := trainer.ItemVectors(&catalog.Items, h.towers)
	if err != nil {
		return nil, err
	}
	h.Blender = blend.New(d, h.counts, nearest.New(vectors, len(vectors)/catalog.Len()), func(place int) string { return catalog.Cell(place, 0) })
	all := make([]query, h.queries.Len())
	if err := h.ask(all, false); err != nil {
		return nil, err
	}
	// Each half of the users is measured with the weights of the other half.
	var halves [2][]blend.Example
	for i, q := range all {
		if right := slices.IndexFunc(q.candidates, func(c blend.Candidate) bool { return int(c.Place) == q.right }); right >= 0 && len(q.History) > 0 {
			half := &halves[h.queries.Key(i)%2]
			*half = append(*half, blend.Example{Candidates: q.candidates, Right: right})
		}
	}
	prior, trusted := blend.WeightsOf(d.Events), 100
	if d.Events.Continues {
		trusted = 3000
	}
	crossed, final := [2]blend.Weights{blend.Fit(halves[1], prior, trusted), blend.Fit(halves[0], prior, trusted)}, blend.Fit(slices.Concat(halves[:]...), prior, trusted)
	r := &report.Recommender{K: d.Retrieval().K, Events: len(all), Blend: final[:]}
	add := func(method string, list func(int, *query) []nearest.Hit) {
		r.Methods = append(r.Methods, measureLists(method, all, catalog.Len(), list))
	}
	served := func(i int, q *query) []nearest.Hit { return q.Order(q.candidates, crossed[h.queries.Key(i)%2]) }
	only := func(w blend.Weights) func(int, *query) []nearest.Hit {
		return func(_ int, q *query) []nearest.Hit { return q.Order(q.candidates, w) }
	}
	add(report.Served, served)
	add(report.TowersAlone, only(blend.Weights{blend.Cosine: 1}))
	add("recent popularity", only(blend.Weights{blend.Recent: 1}))
	add("neighbors", only(blend.Weights{blend.Neighbors: 1}))
	if slices.ContainsFunc(all, func(q query) bool { return q.kind == report.Repeat }) {
		add(report.OwnHistory, func(_ int, q *query) []nearest.Hit { return q.own })
	}
	if err := h.ask(all, true); err != nil {
		return nil, err
	}
	add(report.ServedByID, served)
	return r, nil
}

// ask finds the candidates of all queries. With stale, the histories end where the held-out events begin.
func (h *heldOut) ask(all []query, stale bool) error {
	values, err := dataset.NewValues(h.job.Spec.Data)
	if err != nil {
		return err
	}
	task, n := h.job.Spec.Data.Retrieval(), 0
	for batch := range slices.Chunk(all, 1024) {
		values.Reset()
		for i := range batch {
			history, err := h.queries.At(n)
			if n++; err != nil {
				return err
			}
			q, item, history := &batch[i], history[len(history)-1].Item, history[:len(history)-1]
			// Items without earlier events are misses: the catalog may list them only because they are about to be chosen.
			q.Query, q.right = blend.Query{K: task.K, Seen: task.Repeats, Unseen: true, Allows: h.Chosen}, h.Place(item)
			if stale {
				history = slices.DeleteFunc(history, func(e events.Event) bool { return e.Newest })
			} else {
				q.kind, q.own = kindOf(item, history), h.ownItems(history, task.K)
			}
			for _, e := range history {
				q.History = append(q.History, e.Item)
			}
			if err := h.counts.Named(events.History{}, history).AddTo(values, events.TowerEvents(h.job)); err != nil {
				return err
			}
		}
		var records dataset.Records
		values.Take(&records, len(batch))
		vectors, err := h.towers(&records.Batch)
		if err != nil {
			return err
		}
		for i, width := 0, len(vectors)/len(batch); i < len(batch); i++ {
			q := &batch[i]
			q.Vector = vectors[i*width:][:width/2]
			q.candidates = h.Candidates(q.Query)
		}
	}
	return nil
}

func kindOf(item int32, history []events.Event) string {
	if len(history) == 0 {
		return report.NewUser
	}
	if slices.ContainsFunc(history, func(e events.Event) bool { return e.Item == item }) {
		return report.Repeat
	}
	return report.FirstTime
}

// ownItems ranks the items of a history by their events, which fade with each later visit. Popular items fill the list.
func (h *heldOut) ownItems(history []events.Event, k int) []nearest.Hit {
	var places []int
	sums, weight := map[int]float32{}, float32(1)
	add := func(place int, weight float32) {
		if _, has := sums[place]; !has && place >= 0 && h.Chosen(place) {
			places = append(places, place)
		}
		sums[place] += weight
	}
	for i, e := range slices.Backward(history) {
		if add(h.Place(e.Item), weight); i > 0 && history[i-1].Time != e.Time {
			weight = float32(weight * 0.95)
		}
	}
	for _, c := range h.Candidates(blend.Query{K: k, Unseen: true, Allows: h.Chosen}) {
		add(int(c.Place), 0)
	}
	var list []nearest.Hit
	for _, place := range events.Best(places, k, func(place int) float32 { return sums[place] }) {
		list = append(list, nearest.Hit{Item: place})
	}
	return list
}

func measureLists(method string, all []query, items int, list func(int, *query) []nearest.Hit) report.Lists {
	m, shown, asked := report.Lists{Method: method, RecallOf: map[string]float64{}}, map[int]bool{}, map[string]float64{}
	for i := range all {
		q := &all[i]
		asked[q.kind]++
		for rank, hit := range list(i, q) {
			if shown[hit.Item] = true; hit.Item == q.right {
				m.Recall, m.NDCG = m.Recall+1, m.NDCG+math.Ln2/kernel.Ln(float64(rank+2))
				m.RecallOf[q.kind]++
			}
		}
	}
	for kind, n := range asked {
		m.RecallOf[kind] /= n
	}
	m.Recall, m.NDCG, m.Coverage = m.Recall/float64(len(all)), m.NDCG/float64(len(all)), float64(len(shown))/float64(items)
	return m
}
