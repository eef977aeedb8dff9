package blend

import (
	"context"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
	"github.com/fathom-train/fathom/worker/internal/recommend/nearest"
	"github.com/fathom-train/fathom/worker/report"
)

// method makes the list of a question.
type method func(*question) []nearest.Hit

func by(w Blend) method {
	return func(q *question) []nearest.Hit { return q.Order(q.candidates, w) }
}

// heldOut has the questions of a trial.
type heldOut struct {
	// all have the users' current histories, and byID those of the model. last are those of all from the last step.
	all, byID, last []question
	carts           []question
	// first is the first step.
	first *asking
}

// askAll finds the candidates of all questions, with the counts of their own steps.
func (t *Trial) askAll(ctx context.Context, towers Towers) (h heldOut, err error) {
	var newest map[uint64][]events.Event
	err = t.eachStep(ctx, towers, t.steps, false, func(a *asking) (err error) {
		if h.first == nil {
			h.first = a
			if newest, err = t.newestEvents(ctx, a.counts); err != nil {
				return err
			}
		}
		if h.last, err = a.ask(nil); err != nil {
			return err
		}
		stale, err := a.ask(h.last)
		for i := range stale {
			stale[i].kind = h.last[i].kind
		}
		h.all = append(h.all, h.last...)
		h.byID = append(h.byID, stale...)
		h.carts = append(h.carts, a.askCarts(h.last, newest, cartsMax/len(t.steps))...)
		return err
	})
	return h, err
}

// Fit finds the weights of the blend for towers that have not seen the newest choices, and measures it.
func (t *Trial) Fit(ctx context.Context, towers Towers) (*report.Recommender, error) {
	h, err := t.askAll(ctx, towers)
	if err != nil {
		return nil, err
	}
	d := t.job.Spec.Data
	prior := WeightsOf(d.Events)
	f := &fitted{prior, [2]Blend{prior, prior}, d.Events.Continues}
	f.fit(h.all, 0)
	f.fit(h.carts, withCart)
	r := &report.Recommender{K: d.Retrieval().K, Events: len(h.all), Last: t.check(h.last, f.crossed)}
	add := func(name string, list method) { r.Methods = append(r.Methods, t.measure(name, h.all, list)) }
	add(report.Served, f.served)
	add(report.TowersAlone, by(personal(Weights{Cosine: 1})))
	t.addCounter(r, report.RecentPopularity, h.all)
	add("neighbors", by(personal(Weights{Neighbors: 1})))
	if slices.ContainsFunc(h.all, func(q question) bool { return q.kind == report.Repeat }) {
		add(report.OwnHistory, func(q *question) []nearest.Hit { return q.own })
	}
	if r.Untimed = !t.about.Span.Timed(); !r.Untimed {
		r.Methods = append(r.Methods, t.measure(report.ServedByID, h.byID, f.served))
	}
	if len(h.carts) > 0 {
		r.Carts = &report.Carts{Events: len(h.carts), Recall: t.cartRecall(h.carts, f)}
	}
	if t.about.Span.Timed() { // a server takes no events otherwise
		if err := t.fitLive(ctx, &h, f, r); err != nil {
			return nil, err
		}
	}
	for _, w := range f.final {
		r.Blend = append(r.Blend, w[:]...)
	}
	return r, nil
}

// fitLive finds and measures the weights of a server with live events. It uses up the questions.
func (t *Trial) fitLive(ctx context.Context, h *heldOut, f *fitted, r *report.Recommender) error {
	live, first := slices.Concat(h.all, h.carts), h.first
	*h = heldOut{} // so that the replay frees each question's candidates as it replaces them
	if first != nil {
		if err := first.replay(ctx, live); err != nil {
			return err
		}
	}
	all, carts := live[:r.Events], live[r.Events:]
	f.fit(all, withLive)
	f.fit(carts, withLive+withCart)
	r.Methods = append(r.Methods, t.measure(report.ServedLive, all, f.served))
	t.addCounter(r, report.LivePopularity, all)
	if len(carts) > 0 {
		r.Carts.LiveRecall = new(t.cartRecall(carts, f))
	}
	return nil
}

func (t *Trial) cartRecall(carts []question, f *fitted) report.CartRecall {
	alone := withoutUsers(carts)
	popular, _ := t.bestCounter("", alone)
	return report.CartRecall{Alone: t.measure("", alone, f.served).Recall, WithUser: t.measure("", carts, f.served).Recall, Popularity: popular.Recall}
}

// addCounter adds the best baseline that lists the items by one count, and notes its half-life.
func (t *Trial) addCounter(r *report.Recommender, name string, all []question) {
	best, halfLife := t.bestCounter(name, all)
	r.Methods = append(r.Methods, best)
	if s := t.about.Span; s != nil && s.Timed() {
		r.Span = &report.LogSpan{From: s.Show(s.From), To: s.Show(s.To), HalfLife: s.ShowLength(halfLife)}
	}
}

// bestCounter measures the lists by each count, and returns the best.
func (t *Trial) bestCounter(name string, all []question) (best report.Lists, halfLife int64) {
	counter := func(input int) report.Lists {
		var w Weights
		w[input] = 1
		return t.measure(name, all, by(always(w)))
	}
	best = counter(Recent)
	if t.about.Span == nil {
		return best, 0
	}
	halfLife = t.about.Span.HalfLife()
	for k, life := range events.HalfLives {
		if m := counter(trend + k); m.Recall > best.Recall {
			best, halfLife = m, life
		}
	}
	return best, halfLife
}

// fitted is a blend that is being fitted. Each half of the users is measured with the crossed one of the other half.
type fitted struct {
	final     Blend
	crossed   [2]Blend
	continues bool
}

// served makes the list that a server would.
func (f *fitted) served(q *question) []nearest.Hit {
	if q.byTowers {
		return q.Order(q.candidates, always(Weights{cartCosine: 1, Cosine: UserShare}))
	}
	return q.Order(q.candidates, f.crossed[q.user%2])
}

// fit finds the weights of a situation for guests, and then for users. Those of guests with live counts bound those of users.
func (f *fitted) fit(all []question, situation int) {
	for _, at := range []int{situation + asGuest, situation} {
		prior, halves := f.final[at], examplesOf(all, at)
		fit := func(b *Blend, examples []Example, from Weights) {
			least := leastOf(at, followed(b[asGuest+withLive], examples))
			how := fitting{prior: raised(prior, least), least: least, trusted: 100}
			if f.continues {
				how.trusted = 3000
			}
			b[at] = how.fit(examples, raised(from, least))
		}
		fit(&f.final, slices.Concat(halves[:]...), f.final[at&^withLive])
		for half := range halves {
			fit(&f.crossed[half], halves[1-half], f.final[at])
		}
	}
}

// guestsLeast is how many choices of new users suffice for the weights of guests. With fewer, all users stand in for them.
const guestsLeast = 300

// examplesOf divides the questions that the blend could answer in a situation by their users. The mean weight is 1.
func examplesOf(all []question, situation int) (halves [2][]Example) {
	var sum float64
	guests := 0
	for _, q := range all {
		sum += float64(q.weight)
		if len(q.History) == 0 {
			guests++
		}
	}
	standIn := guests < guestsLeast || situation&withCart != 0 // anybody's cart may come without its user
	for _, q := range all {
		asked, candidates := &q.Query, q.candidates
		if situation&asGuest != 0 && standIn {
			asked, candidates = &q.guest, q.ofGuest
		}
		right := slices.IndexFunc(candidates, func(c Candidate) bool { return int(c.Place) == q.right })
		if right >= 0 && !q.byTowers && asked.situation(candidates[right].live) == situation {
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
	guest := func(q *question) []nearest.Hit { return q.guest.Order(q.ofGuest, halves[q.user%2]) }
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
