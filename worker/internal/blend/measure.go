package blend

import (
	"context"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/worker/internal/events"
	"github.com/fathom-train/fathom/worker/internal/nearest"
)

// method makes the list of a question.
type method func(*question) []nearest.Hit

func by(w Weights) method {
	return func(q *question) []nearest.Hit { return q.Order(q.candidates, w) }
}

// Fit finds the weights of the blend for towers that have not seen the newest choices, and measures it.
func (t *Trial) Fit(ctx context.Context, towers Towers) (*report.Recommender, error) {
	var all, last []question
	err := t.eachStep(ctx, towers, t.steps, false, func(a *asking) (err error) {
		last, err = a.ask(false)
		all = append(all, last...)
		return err
	})
	if err != nil {
		return nil, err
	}
	d := t.job.Spec.Data
	prior, trusted := WeightsOf(d.Events), 100
	if d.Events.Continues {
		trusted = 3000
	}
	// Each half of the users is measured with the weights of the other half.
	halves := examplesOf(all)
	crossed, final := [2]Weights{Fit(halves[1], prior, trusted), Fit(halves[0], prior, trusted)}, Fit(slices.Concat(halves[:]...), prior, trusted)
	served := func(q *question) []nearest.Hit { return q.Order(q.candidates, crossed[q.user%2]) }
	r := &report.Recommender{K: d.Retrieval().K, Events: len(all), Blend: final[:], Last: t.check(last, served)}
	if s := t.about.Span; s != nil {
		r.Span = &report.LogSpan{From: s.Show(s.From), To: s.Show(s.To), HalfLife: s.ShowLength(s.HalfLife())}
	}
	add := func(name string, list method) { r.Methods = append(r.Methods, t.measure(name, all, list)) }
	add(report.Served, served)
	add(report.TowersAlone, by(Weights{Cosine: 1}))
	add("recent popularity", by(Weights{Recent: 1}))
	add("neighbors", by(Weights{Neighbors: 1}))
	if slices.ContainsFunc(all, func(q question) bool { return q.kind == report.Repeat }) {
		add(report.OwnHistory, func(q *question) []nearest.Hit { return q.own })
	}
	n := 0
	err = t.eachStep(ctx, towers, t.steps, false, func(a *asking) error {
		stale, err := a.ask(true)
		for _, q := range stale {
			all[n].Query, all[n].candidates = q.Query, q.candidates
			n++
		}
		return err
	})
	add(report.ServedByID, served)
	return r, err
}

// examplesOf divides the questions that the blend could answer by their users. The mean weight is 1.
func examplesOf(all []question) (halves [2][]Example) {
	var sum float64
	for _, q := range all {
		sum += float64(q.weight)
	}
	for _, q := range all {
		right := slices.IndexFunc(q.candidates, func(c Candidate) bool { return int(c.Place) == q.right })
		if right >= 0 && len(q.History) > 0 {
			halves[q.user%2] = append(halves[q.user%2], Example{q.candidates, right, float64(q.weight) * float64(len(all)) / sum})
		}
	}
	return halves
}

func (t *Trial) measure(name string, all []question, list method) report.Lists {
	m := report.Lists{Method: name, RecallOf: map[string]float64{}, RecallOfAction: map[string]float64{}}
	shown, kinds, actions := map[int]bool{}, map[string]float64{}, map[string]float64{}
	for i := range all {
		q, found := &all[i], 0.0
		for rank, hit := range list(q) {
			if shown[hit.Item] = true; hit.Item == q.right {
				found = 1
				m.NDCG += math.Ln2 / kernel.Ln(float64(rank+2))
			}
		}
		m.Recall += found
		m.RecallOf[q.kind] += found
		kinds[q.kind]++
		for _, action := range q.actions {
			m.RecallOfAction[action] += found
			actions[action]++
		}
	}
	for kind, n := range kinds {
		m.RecallOf[kind] /= n
	}
	for action, n := range actions {
		m.RecallOfAction[action] /= n
	}
	if t.job.Spec.Data.Events.Action == "" {
		m.RecallOfAction = nil
	}
	n := float64(max(1, len(all)))
	m.Recall, m.NDCG, m.Coverage = m.Recall/n, m.NDCG/n, float64(len(shown))/float64(t.catalog.Len())
	return m
}

func (t *Trial) check(all []question, served method) report.LastStep {
	guest := func(q *question) []nearest.Hit { return q.guest }
	return report.LastStep{Events: len(all), Recall: t.measure("", all, served).Recall, GuestRecall: t.measure("", all, guest).Recall}
}

// Check measures a finished model on the last step, with the counts of its artifact. The job must have its blend.
func (t *Trial) Check(ctx context.Context, towers Towers) (found report.LastStep, err error) {
	err = t.eachStep(ctx, towers, events.Last(t.steps, 1), true, func(a *asking) error {
		all, err := a.ask(false)
		found = t.check(all, by(WeightsOf(t.job.Spec.Data.Events)))
		return err
	})
	return found, err
}

// Ranks returns the model.Ranks of each choice in the served order. One that is no candidate comes behind all items.
func (t *Trial) Ranks(ctx context.Context, towers Towers) (ranks []float32, err error) {
	w, items := WeightsOf(t.job.Spec.Data.Events), float32(t.catalog.Len())
	err = t.eachStep(ctx, towers, t.steps, false, func(a *asking) error {
		all, err := a.ask(false)
		for _, q := range all {
			q.K = len(q.candidates)
			list := q.Order(q.candidates, w)
			r, scores := model.Ranks{Model: items + 1, Items: items, Loss: kernel.Log(items)}, make([]float32, len(list))
			if at := slices.IndexFunc(list, func(h nearest.Hit) bool { return h.Item == q.right }); at >= 0 {
				for i, h := range list {
					scores[i] = h.Score
				}
				kernel.SoftmaxRows(scores, len(scores))
				r.Model, r.Loss = float32(at+1), -kernel.Log(max(scores[at], 1e-30))
			}
			ranks = r.Append(ranks)
		}
		return err
	})
	return ranks, err
}
