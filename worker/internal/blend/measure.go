package blend

import (
	"context"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/worker/internal/events"
	"github.com/fathom-train/fathom/worker/internal/nearest"
)

// method makes the list of a question.
type method func(*question) []nearest.Hit

func by(w Blend) method {
	return func(q *question) []nearest.Hit { return q.Order(q.candidates, w) }
}

// Fit finds the weights of the blend for towers that have not seen the newest choices, and measures it.
func (t *Trial) Fit(ctx context.Context, towers Towers) (*report.Recommender, error) {
	var all, last, byID, live []question
	err := t.eachStep(ctx, towers, t.steps, false, func(a *asking) (err error) {
		if last, err = a.ask(nil); err != nil {
			return err
		}
		stale, err := a.ask(last)
		if err != nil {
			return err
		}
		for i := range stale {
			stale[i].kind = last[i].kind
		}
		all = append(all, last...)
		byID = append(byID, stale...)
		live = append(live, last...)
		return a.replay(ctx, live[len(live)-len(last):])
	})
	if err != nil {
		return nil, err
	}
	d := t.job.Spec.Data
	f := newFitted(d.Events)
	f.fit(all, false)
	served := func(q *question) []nearest.Hit { return q.Order(q.candidates, f.crossed[q.user%2]) }
	r := &report.Recommender{K: d.Retrieval().K, Events: len(all), Last: t.check(last, f.crossed)}
	add := func(name string, list method) { r.Methods = append(r.Methods, t.measure(name, all, list)) }
	add(report.Served, served)
	add(report.TowersAlone, by(personal(Weights{Cosine: 1})))
	t.addCounter(r, "recent popularity", all)
	add("neighbors", by(personal(Weights{Neighbors: 1})))
	if slices.ContainsFunc(all, func(q question) bool { return q.kind == report.Repeat }) {
		add(report.OwnHistory, func(q *question) []nearest.Hit { return q.own })
	}
	r.Methods = append(r.Methods, t.measure(report.ServedByID, byID, served))
	f.fit(live, true)
	r.Methods = append(r.Methods, t.measure(report.ServedLive, live, served))
	t.addCounter(r, report.LivePopularity, live)
	for _, w := range f.final {
		r.Blend = append(r.Blend, w[:]...)
	}
	return r, nil
}

// addCounter adds the best baseline that lists the items by one count, and notes its half-life.
func (t *Trial) addCounter(r *report.Recommender, name string, all []question) {
	counter := func(input int) report.Lists {
		var w Weights
		w[input] = 1
		return t.measure(name, all, by(Blend{w, w, w, w}))
	}
	best := counter(Recent)
	if s := t.about.Span; s != nil {
		r.Span = &report.LogSpan{From: s.Show(s.From), To: s.Show(s.To), HalfLife: s.ShowLength(s.HalfLife())}
		for k, life := range events.HalfLives {
			if m := counter(trend + k); m.Recall > best.Recall {
				best = m
				r.Span.HalfLife = s.ShowLength(life)
			}
		}
	}
	r.Methods = append(r.Methods, best)
}

// fitted is a blend that is being fitted. Each half of the users is measured with the crossed one of the other half.
type fitted struct {
	final     Blend
	crossed   [2]Blend
	continues bool
}

func newFitted(e *job.Events) *fitted {
	prior := WeightsOf(e)
	return &fitted{prior, [2]Blend{prior, prior}, e.Continues}
}

// fit finds the weights for users and for guests, with or without live counts.
func (f *fitted) fit(all []question, live bool) {
	for _, guest := range []bool{false, true} {
		at := situation(guest, live)
		how := fitting{prior: f.final[at], positive: trend, trusted: 100}
		if f.continues {
			how.trusted = 3000
		}
		if guest {
			how.positive = 0
		}
		halves := examplesOf(all, guest)
		f.final[at] = how.fit(slices.Concat(halves[:]...), f.final[situation(guest, false)])
		for half := range halves {
			f.crossed[half][at] = how.fit(halves[1-half], f.final[at])
		}
	}
}

// guestsLeast is how many choices of new users suffice for the weights of guests. With fewer, all users stand in for them.
const guestsLeast = 300

// examplesOf divides the questions that the blend could answer by their users. The mean weight is 1.
func examplesOf(all []question, guest bool) (halves [2][]Example) {
	var sum float64
	guests := 0
	for _, q := range all {
		sum += float64(q.weight)
		if len(q.History) == 0 {
			guests++
		}
	}
	for _, q := range all {
		candidates, counts := q.candidates, len(q.History) > 0
		if guest {
			candidates, counts = q.ofGuest, !counts || guests < guestsLeast
		}
		right := slices.IndexFunc(candidates, func(c Candidate) bool { return int(c.Place) == q.right })
		if right >= 0 && counts {
			halves[q.user%2] = append(halves[q.user%2], Example{candidates, right, float64(q.weight) * float64(len(all)) / sum})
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

// check measures questions with the blend of each user's half.
func (t *Trial) check(all []question, halves [2]Blend) report.LastStep {
	served := func(q *question) []nearest.Hit { return q.Order(q.candidates, halves[q.user%2]) }
	guest := func(q *question) []nearest.Hit { return Query{K: q.K}.Order(q.ofGuest, halves[q.user%2]) }
	return report.LastStep{Events: len(all), Recall: t.measure("", all, served).Recall, GuestRecall: t.measure("", all, guest).Recall}
}

// Check measures a finished model on the last step, with the counts of its artifact. The job must have its blend.
func (t *Trial) Check(ctx context.Context, towers Towers) (found report.LastStep, err error) {
	err = t.eachStep(ctx, towers, events.Last(t.steps, 1), true, func(a *asking) error {
		all, err := a.ask(nil)
		w := WeightsOf(t.job.Spec.Data.Events)
		found = t.check(all, [2]Blend{w, w})
		return err
	})
	return found, err
}

// Ranks returns the model.Ranks of each choice in the served order. One that is no candidate comes behind all items.
func (t *Trial) Ranks(ctx context.Context, towers Towers) (ranks []float32, err error) {
	w, items := WeightsOf(t.job.Spec.Data.Events), float32(t.catalog.Len())
	err = t.eachStep(ctx, towers, t.steps, false, func(a *asking) error {
		all, err := a.ask(nil)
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
