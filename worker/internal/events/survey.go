package events

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset"
)

const (
	// sampledTimes is how many events tell the quantiles of the time.
	sampledTimes = 1 << 14
	actionsMax   = 1000
)

// tally is what reading a share has found.
type tally struct {
	Events, Earlier, Bad, Anonymous, Forgotten int64
	Sum                                        uint64
}

// survey merges to the same result in any order.
type survey struct {
	Tally   tally
	Items   map[uint64]string
	Actions map[string]bool
	// Sample has the events with the lowest hashes.
	Sample []moment
}

type moment struct {
	Hash    uint64
	Time    int64
	Earlier bool
}

func hashOf(user, item uint64, at int64) uint64 {
	return random.Word(random.Word(user, item), uint64(at))
}

// each calls f with the events of the piece's share.
func (w *piece) each(ctx context.Context, f func(e dataset.Event, earlier bool) error) (t tally, err error) {
	d, earlier := w.Job.Spec.Data, w.Number == w.Shares
	ids := dataset.IDsOf(d)
	forgotten, err := forgottenUsers(ctx, d)
	if err != nil {
		return t, fmt.Errorf("spec.data.events.forget: %w", err)
	}
	take := func(e dataset.Event) error {
		switch {
		case e.User == 0 || e.Item == 0:
			t.Anonymous++
		case forgotten[e.User]:
			t.Forgotten++
		default:
			t.Events, t.Sum = t.Events+1, t.Sum+random.Word(hashOf(e.User, e.Item, e.Time), ids.Key(e.Action))
			return f(e, earlier)
		}
		return nil
	}
	if !earlier {
		t.Bad, err = dataset.ReadEvents(ctx, d, job.Share{Number: w.Number, Of: w.Shares}, take)
	}
	if !earlier || w.Earlier == nil {
		return t, err
	}
	was, err := w.Earlier.counts(ctx, CountsFile)
	if err != nil {
		return t, err
	}
	keys := was.keys(ids)
	err = w.Earlier.read(ctx, UsersFile, func(r io.Reader) error {
		return was.eachUser(r, func(user uint64, history []Event) error {
			for _, e := range history {
				if err := take(dataset.Event{User: user, Item: keys[e.Item], ItemID: was.Items[e.Item].ID, Action: was.Actions[e.Action], Time: e.Time}); err != nil {
					return err
				}
			}
			return nil
		})
	})
	t.Earlier = t.Events
	return t, err
}

func (c *Counts) keys(ids dataset.IDs) []uint64 {
	keys := make([]uint64, len(c.Items))
	for i := range keys {
		keys[i] = ids.Key(c.Items[i].ID)
	}
	return keys
}

// Numbers returns the places of the items by their keys.
func (c *Counts) Numbers(ids dataset.IDs) map[uint64]int32 {
	numbers := make(map[uint64]int32, len(c.Items))
	for i, key := range c.keys(ids) {
		numbers[key] = int32(i)
	}
	return numbers
}

func forgottenUsers(ctx context.Context, d job.Data) (users map[uint64]bool, err error) {
	if d.Test = d.Events.Forget; len(d.Test) == 0 {
		return nil, nil
	}
	if d, err = dataset.Fit(ctx, d); err != nil {
		return nil, err
	}
	users, ids := map[uint64]bool{}, dataset.IDsOf(d)
	for row, err := range dataset.Texts(ctx, d, []string{d.Events.User}) {
		if err != nil {
			return nil, err
		}
		users[ids.Key(row[0])] = true
	}
	return users, nil
}

func newSurvey() survey { return survey{Items: map[uint64]string{}, Actions: map[string]bool{}} }

func (w *piece) survey(ctx context.Context) (s survey, err error) {
	s, bound := newSurvey(), uint64(math.MaxUint64)
	s.Tally, err = w.each(ctx, func(e dataset.Event, earlier bool) error {
		s.addItem(e.Item, e.ItemID)
		if h := hashOf(e.User, e.Item, e.Time); h <= bound {
			if s.Sample = append(s.Sample, moment{h, e.Time, earlier}); len(s.Sample) == 2*sampledTimes {
				s.trim()
				bound = s.Sample[sampledTimes-1].Hash
			}
		}
		if s.Actions[e.Action] = true; len(s.Actions) > actionsMax {
			return inputError("column %q has more than %d different actions: name a column with kinds of events, or none", w.Job.Spec.Data.Events.Action, actionsMax)
		}
		return nil
	})
	return s, err
}

// addItem keeps the spelling that sorts first.
func (s *survey) addItem(key uint64, id string) {
	if was, ok := s.Items[key]; !ok || id < was {
		s.Items[key] = id
	}
}

func (s *survey) trim() {
	slices.SortStableFunc(s.Sample, func(a, b moment) int { return cmp.Compare(a.Hash, b.Hash) })
	s.Sample = s.Sample[:min(len(s.Sample), sampledTimes)]
}

func (s *survey) add(more survey) {
	a, b := s.Tally, more.Tally
	s.Tally = tally{a.Events + b.Events, a.Earlier + b.Earlier, a.Bad + b.Bad, a.Anonymous + b.Anonymous, a.Forgotten + b.Forgotten, a.Sum + b.Sum}
	for key, id := range more.Items {
		s.addItem(key, id)
	}
	maps.Copy(s.Actions, more.Actions)
	s.Sample = append(s.Sample, more.Sample...)
	s.trim()
}

// settle completes the plan, and begins the folder.
func (p *Pass) settle(ctx context.Context, at *plan, surveys []survey) error {
	s, d := newSurvey(), p.Job.Spec.Data
	for _, more := range surveys {
		s.add(more)
		at.Sums = append(at.Sums, more.Tally.Sum)
	}
	if s.Tally.Bad > d.MaxBadRecords {
		return inputError("the log has %d bad records: correct them, or raise spec.data.max_bad_records", s.Tally.Bad)
	}
	if err := at.divide(&s, d.Events); err != nil {
		return err
	}
	catalog, unlisted, err := s.catalog(ctx, d)
	if err != nil {
		return err
	}
	at.note(s.Tally.Bad, "bad records that are skipped")
	at.note(s.Tally.Anonymous, "events that are skipped because they lack a user or an item")
	at.note(s.Tally.Forgotten, "events that are dropped because of spec.data.events.forget")
	at.note(unlisted, "items of the log that are never recommended, because the catalog lacks them")
	names := &Counts{Actions: slices.Sorted(maps.Keys(s.Actions))}
	for _, key := range slices.Sorted(maps.Keys(s.Items)) {
		names.Items = append(names.Items, Item{ID: s.Items[key]})
	}
	sum := sha256.New()
	fmt.Fprintln(sum, "fathom events 1", s.Tally, at.Sums[at.Shares], at.Cut, TowerEvents(p.Job), d.Retrieval().Repeats)
	for _, row := range append(catalog.Rows, catalog.Columns, d.TowerColumns(true), d.TowerColumns(false)) {
		fmt.Fprintf(sum, "%q", row)
	}
	if err := names.write(sum); err != nil {
		return err
	}
	if at.Folder.Digest = fmt.Sprintf("%.16x", sum.Sum(nil)); at.Folder.Digest != cmp.Or(d.Events.Digest, at.Folder.Digest) {
		return inputError("the events or the catalog are not those that the job began with: restore them, or begin a new job without spec.data.events.digest")
	}
	at.Folder.Location = Location(p.Job, at.Folder.Digest)
	if err := at.Folder.create(ctx, namesFile, names.write); err != nil {
		return err
	}
	return at.Folder.create(ctx, job.EventItems, func(w io.Writer) error {
		return catalog.Write(w, nil, func(add func([]string, ...[]string) error) (err error) {
			for i := 0; i < len(catalog.Rows) && err == nil; i++ {
				err = add(catalog.Rows[i])
			}
			return err
		})
	})
}

// Location is that of a job's folder. The digest is needed only while the job has none.
func Location(j *job.Job, digest string) string {
	settled := *j
	settled.Spec.Data = j.Spec.Data.WithFits([]job.Fit{{Events: digest}})
	return checkpoint.Join(j.Spec.Checkpoint.Dir, settled.EventsFolder())
}

// divide decides the ranges of the users and the periods.
func (at *plan) divide(s *survey, e *job.Events) error {
	newest := s.Tally.Events - s.Tally.Earlier
	if newest == 0 {
		return inputError("the log has no event with both a user and an item: check the columns %q and %q", e.User, e.Item)
	}
	var all, early []int64
	slices.SortFunc(s.Sample, func(a, b moment) int { return cmp.Compare(a.Time, b.Time) })
	for _, m := range s.Sample {
		if all = append(all, m.Time); m.Earlier {
			early = append(early, m.Time)
		}
	}
	each := float64(s.Tally.Events) / float64(len(all))
	if at.Cut = math.MinInt64; !e.Continues {
		at.Cut = max(all[int(float64(len(all))*(1-e.Holdout))], all[0]+1)
		n, _ := slices.BinarySearch(all, at.Cut)
		if early, newest = all[:n], int64(each*float64(len(all)-n)); newest == 0 {
			return inputError("all events have the same time, so none can be predicted from earlier ones: check column %q", e.Time)
		}
	}
	at.Queries = min(max(2000, 400_000_000/int64(len(s.Items))), 8000) // each is compared with all items
	at.sample(newest)
	at.Ranges, at.Early, at.Final = int((s.Tally.Events-1)/rangeEvents)+1, periodOf(early, each), periodOf(all, each)
	return nil
}

// sample decides which of so many newest events are measured on.
func (at *plan) sample(newest int64) {
	if at.Sampled = math.MaxUint64; newest > at.Queries {
		at.Sampled = math.MaxUint64 / uint64(newest) * uint64(at.Queries)
	}
}

func (at *plan) note(n int64, what string) {
	if n > 0 {
		at.Folder.Notices = append(at.Folder.Notices, what+": "+show.Grouped(n))
	}
}

// catalog returns the job's, sorted by key, and adds its items to the survey. Without one, all items of the log are listed.
func (s *survey) catalog(ctx context.Context, d job.Data) (t *dataset.ItemTable, unlisted int64, err error) {
	t = &dataset.ItemTable{Columns: d.TowerColumns(true)}
	if len(d.Catalog) == 0 {
		for _, id := range s.Items {
			t.Rows = append(t.Rows, []string{id})
		}
	} else if t, err = dataset.ReadItemTable(ctx, d, true); err != nil {
		return nil, 0, err
	}
	ids, logged, rows := dataset.IDsOf(d), len(s.Items), map[uint64][]string{}
	for i, row := range t.Rows {
		key := ids.Key(row[0])
		if key == 0 || rows[key] != nil {
			return nil, 0, inputError("record %d of the catalog has the id %.40q, which is missing or repeated: list each item once", i+1, row[0])
		}
		rows[key], s.Items[key] = row, row[0]
	}
	if len(s.Items) == logged+len(rows) {
		return nil, 0, inputError("the catalog has no item of the log: check how its column %q spells the ids", t.Columns[0])
	}
	for i, key := range slices.Sorted(maps.Keys(rows)) {
		t.Rows[i] = rows[key]
	}
	return t, int64(len(s.Items) - len(rows)), nil
}
