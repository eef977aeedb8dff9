package follower

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/coordinator/internal/tracetest"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/timespan"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// The table of a trace. A file such as d=5/a has records of day 5, and one such as d=1..3 of three days. Other names have no times.

// tracedTable is what the files hold, and what the gate thinks of it.
type tracedTable struct {
	// records has the number of each file's records on each of its days. The gate's digest is their sum.
	records map[string]map[int]int
	// verdicts has "broken", "unusual", "unfinished" or "tiny" for some days. changed says that the gate has accepted the unusual ones.
	verdicts map[int]string
	changed  bool
	// found has the gate's findings about the last job.
	found  []chain.Finding
	writes int
	// brief leaves out the writes to etcd and to the disk. unreadable makes reviews fail.
	brief, unreadable bool
}

// The clock of a trace stands at day 957.
const dayZero, tracedDay = 10_000, 24 * 60 * 60

var daysInName = regexp.MustCompile(`d=(-?\d+)(?:\.\.(\d+))?`)

// write is "write FILE [RECORDS [FIRST LAST]]": a file gets a new version, with so many records on each day, or with 10.
func (w *tracedWorld) write(args []string) {
	name := args[0]
	count := w.number(append(args, "10")[1])
	days := args[min(2, len(args)):]
	if m := daysInName.FindStringSubmatch(name); m != nil {
		days = slices.DeleteFunc(m[1:], func(day string) bool { return day == "" })
	}
	w.remove([]string{name})
	w.arrive([]string{name})
	w.writes++
	w.files[slices.IndexFunc(w.files, func(f chain.File) bool { return f.Name == name })].Version = fmt.Sprint(w.writes)
	w.records[name] = map[int]int{-dayZero: count}
	if len(days) > 0 {
		clear(w.records[name])
		for day := w.number(days[0]); day <= w.number(days[len(days)-1]); day++ {
			w.records[name][day] = count
		}
	}
}

// history is "history N": the follower begins with the days 1 to N, without output.
func (w *tracedWorld) history(args []string) {
	w.brief = true
	w.script.Quietly(func() {
		for day := 1; day <= w.number(args[0]); day++ {
			w.write([]string{fmt.Sprintf("d=%d/a", day)})
		}
		w.follow(nil)
		w.night(nil)
	})
}

// verdict is "verdict KIND DAY ...".
func (w *tracedWorld) verdict(args []string) {
	w.changed = false
	for _, day := range args[1:] {
		w.verdicts[w.number(day)] = strings.TrimPrefix(args[0], "sound")
	}
}

// night is "night": the follower catches up, and all its jobs end at once. It prints what fathom run --once would end with.
func (w *tracedWorld) night([]string) {
	w.pass(lookPause + tick)
	for range 100 {
		told, err := w.manager.Following()
		w.must(err)
		if told.GetCaughtUp() != nil {
			w.say("caught up with model %s: stuck=%q", told.GetNewest(), told.GetCaughtUp().GetStuck())
			return
		}
		if slices.ContainsFunc(w.jobs, func(e *Job) bool { return e.underWay() }) {
			w.finishOrFail()
		}
		w.pass(lookPause / 2)
	}
	w.t.Fatal("the follower does not come to rest")
}

func (w *tracedWorld) finishOrFail() {
	j, err := job.FromJSON(w.active().GetSpec())
	w.must(err)
	if slices.ContainsFunc(j.Spec.Data.Train, func(name string) bool { return w.verdictOf(name) != "tiny" }) {
		w.finish(nil)
	} else {
		w.fail([]string{job.CauseTooFew, "data.valid has no rows"})
	}
}

func (w *tracedWorld) daysOf(name string) []int { return slices.Sorted(maps.Keys(w.records[name])) }

func (w *tracedWorld) verdictOf(name string) string {
	if days := w.daysOf(name); len(days) > 0 {
		return w.verdicts[days[0]]
	}
	return ""
}

func (w *tracedWorld) spanOf(name string) timespan.Span {
	days := w.daysOf(name)
	if len(days) == 0 || days[0] == -dayZero {
		return timespan.Span{}
	}
	return timespan.Span{Oldest: int64(dayZero+days[0]) * tracedDay, Newest: int64(dayZero+days[len(days)-1]) * tracedDay}.WholeDays()
}

func (w *tracedWorld) findingOf(period []string) chain.Finding {
	var records, digest int
	for _, name := range period {
		for day, count := range w.records[name] {
			records += count
			digest += count * (dayZero + day + 1)
		}
	}
	if records == 0 { // the files have not come by "write"
		return chain.Finding{}
	}
	return chain.Finding{Name: period[0], File: period[0], Records: int64(records), Digest: fmt.Sprintf("%x", digest)}
}

// judgeDays adds the days of a job to a rejection. Like the gate, it accepts three unusual ones together, and then any other.
func (w *tracedWorld) judgeDays(j *job.Job, r *chain.Rejection) {
	periods := timespan.Periods(j.Spec.Data.Train, func(name string) (string, timespan.Span) { return name, w.spanOf(name) })
	unusual := slices.DeleteFunc(slices.Clone(periods), func(p []string) bool { return w.verdictOf(p[0]) != "unusual" })
	w.changed = w.changed || len(unusual) >= timespan.LastingPeriods
	w.found = nil
	for _, p := range periods {
		w.found = append(w.found, w.findingOf(p))
		for _, name := range p {
			if kind := w.verdictOf(name); kind != "" && (kind != "unusual" || !w.changed) {
				r.Files[name] = "it is " + kind
				r.Plausible[name] = kind != "broken"
				r.Short[name] = kind == "unfinished"
			}
		}
	}
}

// The Tables.

func (w *tracedWorld) Span(_ context.Context, _ *job.Job, f chain.File) (timespan.Span, error) {
	return w.spanOf(f.Name), nil
}

func (w *tracedWorld) Select(_ context.Context, d job.Data, names []string) ([]string, []byte, error) {
	w.say("data: select %d files", len(names))
	return d.Train, []byte("snapshot"), nil
}

func (w *tracedWorld) Periods(context.Context, string) ([]chain.Finding, error) { return w.found, nil }

func (w *tracedWorld) LabelShift(context.Context, string) (job.LabelShift, error) {
	return job.LabelShift{}, nil
}

func (w *tracedWorld) Review(_ context.Context, _ string, _ *job.Job, periods [][]chain.File, _ string) (found []chain.Finding, err error) {
	if w.unreadable {
		return nil, checkpoint.ErrNone
	}
	for _, p := range periods {
		names := chain.Names(p)
		finding := w.findingOf(names)
		if w.verdictOf(names[0]) == "broken" {
			finding.Why = "it is broken"
		}
		w.say("gate: review %v", names)
		found = append(found, finding)
	}
	return found, nil
}

func (w *tracedWorld) CompareCorrected(ctx context.Context, models string, update *job.Job, location string) (bool, string, error) {
	return w.Compare(ctx, models, update, location)
}

// Whatever a warehouse does, the follower comes to rest, stands for every sound file, and has no day in two updates. A sound new
// day gives a model, also after a wrong date, and only a broken day asks for a person.
func TestRandomLivesOfATable(t *testing.T) {
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			w := newTracedWorld(t, &tracetest.Script{Dir: t.TempDir()})
			defer w.close()
			w.retrainedWins = true
			w.set([]string{"spec.updates={retrain_share: 0.9}"})
			w.history([]string{"5"})
			r := rand.New(rand.NewPCG(seed, 0))
			for today := 6; today < 20; today++ {
				w.randomDay(r, today, 4)
				for range r.IntN(3) {
					w.randomDay(r, r.IntN(today+5)-5, 3)
				}
				w.remove([]string{"d=900/a"})
				if today%7 == int(seed) {
					w.write([]string{"d=900/a"})
				}
				before, err := w.manager.Following()
				w.must(err)
				w.night(nil)
				w.checkNight(today, before)
			}
		})
	}
}

// randomDay replaces a day by some parts with new names, or deletes it. One in so many is broken.
func (w *tracedWorld) randomDay(r *rand.Rand, day, broken int) {
	w.files = slices.DeleteFunc(w.files, func(f chain.File) bool { return w.daysOf(f.Name)[0] == day })
	w.verdicts[day] = ""
	if r.IntN(broken) == 0 {
		w.verdicts[day] = "broken"
	}
	for range r.IntN(5) {
		w.write([]string{fmt.Sprintf("d=%d/%d", day, w.writes), fmt.Sprint(5 + r.IntN(2))})
	}
}

func (w *tracedWorld) checkNight(today int, before *proto.Follower) {
	told, err := w.manager.Following()
	w.must(err)
	sound := slices.DeleteFunc(slices.Clone(w.files), func(f chain.File) bool { return w.verdictOf(f.Name) != "" })
	if got := w.manager.follower.chain.Recent(w.files, 0); !slices.Equal(got, sound) {
		w.t.Fatalf("night %d: the model stands for %v, want %v", today, chain.Names(got), chain.Names(sound))
	}
	if slices.ContainsFunc(sound, func(f chain.File) bool { return w.daysOf(f.Name)[0] == today }) && told.GetNewest() == before.GetNewest() {
		w.t.Fatalf("night %d: a sound day gives no model", today)
	}
	brokenToday := w.verdicts[today] != "" && slices.ContainsFunc(w.files, func(f chain.File) bool { return w.daysOf(f.Name)[0] == today })
	stuck := told.GetCaughtUp().GetStuck()
	silent := brokenToday && len(stuck) == 0
	needless := len(sound) == len(w.files) && len(stuck) > 0
	if silent || needless {
		w.t.Fatalf("night %d: %d of %d files are sound, and stuck are %q", today, len(sound), len(w.files), stuck)
	}
	updated := map[int]string{}
	for _, link := range w.manager.follower.chain {
		if link.State != chain.Trained {
			continue
		}
		j, err := job.FromJSON(w.Named(link.Job).GetSpec())
		w.must(err)
		for _, name := range j.Spec.Data.Train {
			day := w.daysOf(name)[0]
			if other := updated[day]; other != "" && other != link.Job && day != 900 {
				w.t.Fatalf("day %d is in %s and in %s", day, other, link.Job)
			}
			updated[day] = link.Job
		}
	}
}

// A table has more files than one write can name. They outlive a restart, and parts that no link needs any more are deleted.
func TestALargeLinkIsStoredInParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTracedWorld(t, &tracetest.Script{Dir: t.TempDir()})
		defer w.close()
		for part := range chain.FilesMax + 1 {
			w.files = append(w.files, chain.File{Name: fmt.Sprintf("d=0/%d", part), Whole: true})
		}
		w.history([]string{"1"})
		w.restart(nil)
		w.write([]string{"d=1/a", "11"})
		w.write([]string{"d=2/a"})
		w.night(nil)
		parts, err := w.etcd.Range(t.Context(), w.manager.keys.followPart())
		w.must(err)
		if got := w.manager.follower.chain.Recent(w.files, 0); len(got) != len(w.files) || len(parts) != 2 {
			t.Errorf("the model stands for %d of %d files, and %d parts are stored", len(got), len(w.files), len(parts))
		}
	})
}
