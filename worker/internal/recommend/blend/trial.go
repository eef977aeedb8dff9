package blend

import (
	"cmp"
	"context"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
	"github.com/fathom-train/fathom/worker/internal/recommend/nearest"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/report"
)

// Towers runs the network of a model on a batch.
type Towers = func(*dataset.Batch) ([]float32, error)

// Trial asks a model for the lists of a sample of the newest choices, as a server would. The fit of the blend, the report, a
// budget and the publishing gate all measure with it.
type Trial struct {
	job     *job.Job
	folder  *events.Folder
	about   events.About
	catalog *dataset.Catalog
	steps   []events.Step
}

// NewTrial opens the folder of a job's event log.
func NewTrial(ctx context.Context, j *job.Job, location string) (*Trial, error) {
	f, err := events.OpenFolder(ctx, location)
	if err != nil {
		return nil, err
	}
	t := &Trial{job: j, folder: f}
	if t.steps, err = f.HeldOut(ctx); err != nil {
		return nil, err
	}
	if t.about, err = f.About(ctx); err != nil {
		return nil, err
	}
	t.catalog, err = dataset.ReadCatalog(ctx, j.Spec.Data.Records(location), false)
	return t, err
}

// Len is the number of choices in the sample.
func (t *Trial) Len() (n int) {
	for _, s := range t.steps {
		n += s.Len()
	}
	return n
}

// question is a held-out choice, with the candidates of its list.
type question struct {
	Query
	user   uint64
	choice []events.Event
	// guest is the query without the user, and ofGuest has its candidates.
	guest               Query
	candidates, ofGuest []Candidate
	// byTowers says that the question has a cart which a server would answer with the nearest vectors.
	byTowers bool
	// right is the place of its item, or -1.
	right   int
	weight  float32
	kind    string
	actions []string
	// own is the list of the baseline that repeats the history.
	own []nearest.Hit
}

// asking is one step of a trial with one model.
type asking struct {
	*Blender
	job    *job.Job
	step   events.Step
	towers Towers
	// weights has that of each action.
	weights []float32
	// everything has all places of the catalog.
	everything nearest.Set
}

// eachStep calls f for some steps. With final, all of them get the counts of the artifact.
func (t *Trial) eachStep(ctx context.Context, towers Towers, steps []events.Step, final bool, f func(*asking) error) error {
	vectors, err := network.ItemVectors(&t.catalog.Items, towers)
	if err != nil {
		return err
	}
	index := nearest.New(vectors, len(vectors)/t.catalog.Len())
	for _, step := range steps {
		counts, err := step.Counts(ctx, final)
		if err != nil {
			return err
		}
		b := New(t.job.Spec.Data, counts, index, func(place int) string { return t.catalog.Cell(place, 0) })
		if err := f(&asking{b, t.job, step, towers, events.ActionWeights(counts.Actions, t.job.Spec.Data.Events), nearest.AllOf(index.Len())}); err != nil {
			return err
		}
	}
	return nil
}

// ask finds the candidates of the step's questions. If they were asked before, their histories now end where the step begins.
func (a *asking) ask(before []question) ([]question, error) {
	all := make([]question, a.step.Len())
	k := a.job.Spec.Data.Retrieval().K
	guest := Query{K: k, Unseen: true, Among: a.chosen}
	ofGuest := a.Candidates(guest)
	popular := guest.Order(ofGuest, personal(Weights{}))
	var open []*question
	var histories [][]events.Event
	for i := range all {
		held, err := a.step.Query(i)
		if err != nil {
			return nil, err
		}
		if before != nil {
			whole := len(held.History)
			held.History = slices.DeleteFunc(held.History, func(e events.Event) bool { return !a.step.Knows(e) })
			if len(held.History) == whole {
				all[i] = before[i]
				continue
			}
		}
		var read []events.Event
		all[i], read = a.questionOf(held)
		all[i].own = a.ownItems(read, popular, k)
		all[i].guest, all[i].ofGuest = guest, ofGuest
		open = append(open, &all[i])
		histories = append(histories, slices.Clone(events.Last(read, events.TowerEvents(a.job))))
	}
	for lo := 0; lo < len(open); lo += askedTogether {
		hi := min(lo+askedTogether, len(open))
		if err := a.findCandidates(open[lo:hi], histories[lo:hi]); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// askedTogether is the size of a batch for the towers.
const askedTogether = 1024

// findCandidates gives some questions theirs. The histories are what the user's tower reads.
func (a *asking) findCandidates(batch []*question, histories [][]events.Event) error {
	values, err := request.NewValues(a.job.Spec.Data)
	if err != nil {
		return err
	}
	for _, read := range histories {
		if err := a.counts.Named(events.History{}, read).AddTo(values, len(read)); err != nil {
			return err
		}
	}
	var records request.Records
	values.Take(&records, len(batch))
	vectors, err := a.towers(&records.Batch)
	if err != nil {
		return err
	}
	var queries []*Query
	width := len(vectors) / len(batch)
	for i, q := range batch {
		q.Vector = slices.Clone(vectors[i*width:][:width/2])
		queries = append(queries, &q.Query)
	}
	a.searchTowers(queries)
	for _, q := range batch {
		q.candidates = a.Candidates(q.Query)
	}
	return nil
}

// searchAgain lets the towers search for both queries of some questions, among the items that the step's counts have.
func (a *asking) searchAgain(all []question) {
	var queries []*Query
	for i := range all {
		for _, q := range []*Query{&all[i].Query, &all[i].guest} {
			q.Among, q.near = a.chosen, nil
			queries = append(queries, q)
		}
	}
	a.searchTowers(queries)
}

// answer gives both queries of a question their candidates. live may be nil.
func (a *asking) answer(q *question, live *Live) {
	candidates := func(q Query) []Candidate {
		if q.Live = live; live != nil {
			q.Among = a.everything
		}
		return slices.DeleteFunc(a.Candidates(q), func(c Candidate) bool { return c.untried })
	}
	q.candidates, q.ofGuest = candidates(q.Query), candidates(q.guest)
	q.byTowers = len(q.Cart) > 0 && !a.Accompanies(q.Cart)
}

// replay gives questions of this step and of later ones the candidates of a server that has the step's counts, and has been sent
// all choices since. It gets no update meanwhile, so its neighbors age as they do in service.
func (a *asking) replay(ctx context.Context, all []question) error {
	live := NewLive(a.counts)
	if live == nil {
		return nil
	}
	stream, err := a.step.Stream(ctx, a.counts)
	if err != nil {
		return err
	}
	byTime := make([]*question, len(all))
	for i := range all {
		byTime[i] = &all[i]
	}
	slices.SortFunc(byTime, func(a, b *question) int { return cmp.Compare(a.choice[0].Time, b.choice[0].Time) })
	a.searchAgain(all)
	for _, q := range byTime {
		var sent []Choice
		for ; len(stream) > 0 && stream[0].Time < q.choice[0].Time; stream = stream[1:] {
			e := stream[0]
			sent = append(sent, Choice{User: e.User, Item: a.ids.Key(a.counts.ID(e.Item)), Time: e.Time, Weight: min(1, a.weights[e.Action]) * float32(e.Users)})
		}
		live.Add(sent)
		a.answer(q, live)
	}
	return ctx.Err()
}

// questionOf also returns the events of the history that the model reads.
func (a *asking) questionOf(held events.Query) (q question, read []events.Event) {
	task, item, hidden := a.job.Spec.Data.Retrieval(), held.Choice[0].Item, map[int]bool{}
	q = question{user: held.User, choice: held.Choice, right: a.Place(item), weight: events.Heaviest(held.Choice, a.weights), kind: report.FirstTime,
		// Items without earlier events are misses: the catalog may list them only because they are about to be chosen.
		Query: Query{K: task.K, Seen: task.Repeats, Unseen: true, Among: a.chosen, Allows: func(place int) bool { return !hidden[place] }}}
	for _, e := range held.Choice {
		q.actions = append(q.actions, a.counts.Actions[e.Action])
	}
	for _, e := range held.History {
		if a.weights[e.Action] < 0 {
			hidden[a.Place(e.Item)] = true
		} else if a.weights[e.Action] > 0 {
			read, q.History = append(read, e), append(q.History, e.Item)
		}
	}
	if len(read) == 0 {
		q.kind = report.NewUser
	} else if slices.Contains(q.History, item) {
		q.kind = report.Repeat
	}
	return q, read
}

// ownItems ranks the items of a history by their events, which fade with each later visit. Popular items fill the list.
func (a *asking) ownItems(history []events.Event, popular []nearest.Hit, k int) []nearest.Hit {
	var places []int
	sums, weight := map[int]float32{}, float32(1)
	add := func(place int, weight float32) {
		if _, has := sums[place]; !has && place >= 0 && a.Chosen(place) {
			places = append(places, place)
		}
		sums[place] += weight
	}
	for i, e := range slices.Backward(history) {
		if add(a.Place(e.Item), weight); i > 0 && history[i-1].Time != e.Time {
			weight = float32(weight * 0.95)
		}
	}
	for _, h := range popular {
		add(h.Item, 0)
	}
	var list []nearest.Hit
	for _, place := range events.Best(places, k, func(place int) float32 { return sums[place] }) {
		list = append(list, nearest.Hit{Item: place})
	}
	return list
}
