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
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/unicode15"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/eventlog"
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
	Tally tally
	// Choices counts the events whose action has a weight.
	Choices int64
	Items   map[uint64]string
	// Actions says of each whether the earlier model has it.
	Actions map[string]bool
	// Removed has the users whose events were dropped, and says of each whether the earlier model has some.
	Removed map[uint64]bool
	// Sample has the choices with the lowest hashes, and Own is the same for those of an update alone.
	Sample, Own []moment
	// Lines has the file and the line of one event of each user who may be heavy.
	Lines map[uint64]string
	Times eventlog.TimeCheck
}

type moment struct {
	Hash, User, Item uint64
	Time             int64
	Earlier          bool
}

func hashOf(user, item uint64, at int64) uint64 {
	return random.Word(random.Word(user, item), uint64(at))
}

// each calls f with the events of the piece's share. It notes in found the users whose events it drops.
func (w *piece) each(ctx context.Context, found map[uint64]bool, f func(e eventlog.Event, earlier bool) error) (t tally, err error) {
	d, earlier := w.Job.Spec.Data, w.Number == w.Shares
	ids := dataset.IDsOf(d)
	var about About
	if _, about.Removed, err = w.removed(ctx); err != nil {
		return t, err
	}
	take := func(e eventlog.Event) error {
		switch {
		case e.User == 0 || e.Item == 0:
			t.Anonymous++
		case about.Removes(e.User):
			found[e.User] = earlier
			t.Forgotten++
		default:
			t.Events, t.Sum = t.Events+1, t.Sum+random.Word(hashOf(e.User, e.Item, e.Time), ids.Key(e.Action))
			return f(e, earlier)
		}
		return nil
	}
	if !earlier {
		t.Bad, err = eventlog.ReadEvents(ctx, d, job.Share{Number: w.Number, Of: w.Shares}, take)
	}
	if !earlier || w.Earlier == nil {
		return t, err
	}
	was, err := w.Earlier.Counts(ctx, CountsFile)
	if err != nil {
		return t, err
	}
	keys := was.keys(ids)
	err = w.Earlier.read(ctx, UsersFile, func(r io.Reader) error {
		return was.eachUser(r, func(user uint64, history []Event) error {
			for _, e := range history {
				if err := take(eventlog.Event{User: user, Item: keys[e.Item], ItemID: was.ID(e.Item), Action: was.Actions[e.Action], Time: e.Time}); err != nil {
					return err
				}
			}
			return nil
		})
	})
	if err == nil && len(d.Events.Unlearned) > 0 { // they count as if the earlier model had stored them
		d.Train = d.Events.Unlearned
		t.Bad, err = eventlog.ReadEvents(ctx, d, job.Share{}, take)
	}
	t.Earlier = t.Events
	return t, err
}

func (c *Counts) keys(ids dataset.IDs) []uint64 {
	keys := make([]uint64, c.Len())
	for i := range keys {
		keys[i] = ids.Key(c.ID(int32(i)))
	}
	return keys
}

func newSurvey() survey {
	return survey{Items: map[uint64]string{}, Actions: map[string]bool{}, Removed: map[uint64]bool{}, Lines: map[uint64]string{}}
}

func (w *piece) survey(ctx context.Context) (s survey, err error) {
	s, bound, settings := newSurvey(), uint64(math.MaxUint64), w.Job.Spec.Data.Events
	s.Tally, err = w.each(ctx, s.Removed, func(e eventlog.Event, earlier bool) error {
		s.addItem(e.Item, e.ItemID)
		s.Times.Add(e)
		if s.Actions[e.Action] = earlier; len(s.Actions) > actionsMax {
			return inputError("column %q has more than %d different actions: name a column with kinds of events, or none", settings.Action, actionsMax)
		}
		if settings.Weight(e.Action) <= 0 {
			return nil
		}
		s.Choices++
		if h := hashOf(e.User, e.Item, e.Time); h <= bound {
			if !earlier && s.Lines[e.User] == "" {
				s.Lines[e.User] = e.Where()
			}
			if s.Sample = append(s.Sample, moment{h, e.User, e.Item, e.Time, earlier}); len(s.Sample) == 2*sampledTimes {
				s.Sample = trimmed(s.Sample)
				bound = s.Sample[sampledTimes-1].Hash
			}
		}
		return nil
	})
	s.dropRareLines()
	return s, err
}

// addItem keeps the spelling that sorts first.
func (s *survey) addItem(key uint64, id string) {
	if was, ok := s.Items[key]; !ok || id < was {
		s.Items[key] = id
	}
}

// trimmed keeps the moments with the lowest hashes. An event that the earlier model has comes before its copy in the log.
func trimmed(sample []moment) []moment {
	slices.SortFunc(sample, func(a, b moment) int {
		switch {
		case a.Hash != b.Hash || a.Earlier == b.Earlier:
			return cmp.Compare(a.Hash, b.Hash)
		case a.Earlier:
			return -1
		}
		return 1
	})
	return sample[:min(len(sample), sampledTimes)]
}

func (s *survey) add(more survey, continues bool) {
	a, b := s.Tally, more.Tally
	s.Tally = tally{a.Events + b.Events, a.Earlier + b.Earlier, a.Bad + b.Bad, a.Anonymous + b.Anonymous, a.Forgotten + b.Forgotten, a.Sum + b.Sum}
	s.Choices += more.Choices
	for key, id := range more.Items {
		s.addItem(key, id)
	}
	maps.Copy(s.Actions, more.Actions) // the share of the earlier model comes last
	maps.Copy(s.Removed, more.Removed)
	maps.Copy(s.Lines, more.Lines)
	s.Times.Merge(more.Times)
	s.Sample = trimmed(append(s.Sample, more.Sample...))
	if continues && b.Earlier == 0 {
		s.Own = trimmed(append(s.Own, more.Sample...))
	}
}

// settle completes the plan, and begins the folder.
func (p *Pass) settle(ctx context.Context, at *plan, surveys []survey) error {
	s, d := newSurvey(), p.Job.Spec.Data
	for _, more := range surveys {
		s.add(more, d.Events.Continues)
		at.Sums = append(at.Sums, more.Tally.Sum)
	}
	if s.Tally.Bad > d.MaxBadRecords {
		return inputError("the log has %d bad records: correct them, or raise spec.data.max_bad_records", s.Tally.Bad)
	}
	before, err := p.Earlier.About(ctx)
	if err != nil {
		return err
	}
	if !before.Span.Timed() {
		return inputError("%v: train on the whole log, without --from or --follow", ErrUntimed)
	}
	if err := at.divide(&s, d.Events, liveSpan(d.Train, before.Span)); err != nil {
		return err
	}
	catalog, unlisted, err := s.catalog(ctx, d)
	if err != nil {
		return err
	}
	listed, removed, err := p.removed(ctx)
	if err != nil {
		return err
	}
	if err := at.noteSurvey(&s, d.Events, listed); err != nil {
		return err
	}
	at.note(unlisted, "items of the log that are never recommended, because the catalog lacks them")
	at.Removes = slices.Contains(slices.Collect(maps.Values(s.Removed)), true)
	names := &Counted{Actions: slices.Sorted(maps.Keys(s.Actions)), Items: make([]Item, 0, len(s.Items))}
	for _, key := range slices.Sorted(maps.Keys(s.Items)) {
		names.Items = append(names.Items, Item{ID: s.Items[key]})
	}
	sum := sha256.New()
	fmt.Fprintln(sum, "fathom events 1", s.Tally, at.Sums[at.Shares], at.Cut, TowerEvents(p.Job), d.Retrieval().Repeats)
	for _, row := range append(catalog.Rows, catalog.Columns, d.TowerColumns(true), d.TowerColumns(false)) {
		fmt.Fprint(sum, unicode15.Escape(fmt.Sprintf("%q", row)))
	}
	if err := names.Write(sum); err != nil {
		return err
	}
	// A job that one of the releases 0.4 to 0.8 has begun names its folder by the first parts of the digest.
	first := fmt.Sprintf("%.16x", sum.Sum(nil))
	fmt.Fprintln(sum, "fathom events 2", ActionWeights(names.Actions, d.Events), removed)
	next := fmt.Sprintf("%.16x", sum.Sum(nil))
	fmt.Fprintln(sum, "fathom events 3") // the counts have companions
	if at.Folder.Digest = fmt.Sprintf("%.16x", sum.Sum(nil)); d.Events.Digest == first || d.Events.Digest == next {
		at.Folder.Digest = d.Events.Digest
	}
	if at.Folder.Digest != cmp.Or(d.Events.Digest, at.Folder.Digest) {
		return inputError("the events or the catalog are not those that the job began with: restore them, or begin a new job without spec.data.events.digest")
	}
	at.Folder.Location = Location(p.Job, at.Folder.Digest)
	if err := at.Folder.create(ctx, namesFile, names.Write); err != nil {
		return err
	}
	if err := at.Folder.create(ctx, aboutFile, About{&at.Span, removed}.write); err != nil {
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
	return checkpoint.Join(j.Spec.Checkpoint.Dir, settled.DataFolder())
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
	if err := t.CheckIDs(ids); err != nil {
		return nil, 0, err
	}
	for _, row := range t.Rows {
		key := ids.Key(row[0])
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
