package events

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/eventlog"
)

const jobText = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: shop}
spec:
  defaults: none
  data:
    format: csv
    train: ["log*.csv"]
    events: {user: user, item: item, time: time, action: action}
    tasks: [{name: next, type: retrieval, item: [item]}]
    fields: [{name: item}, {name: hist_item, sequence: history, share: item}, {name: hist_action, sequence: history}]
  checkpoint: {dir: checkpoints}
`

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// build does all pieces of a log whose files have the given lines.
func build(t *testing.T, earlier *Folder, sets []string, files ...[]string) (*job.Job, *Folder, error) {
	dir := t.TempDir()
	must(0, os.WriteFile(dir+"/gone.csv", []byte("user\nu1\n"), 0o600))
	for i, lines := range files {
		must(0, os.WriteFile(fmt.Sprint(dir, "/log", i, ".csv"), []byte("user,item,time,action\n"+strings.Join(lines, "\n")), 0o600))
	}
	if earlier != nil {
		sets = append(sets, "spec.from.model=/earlier")
	}
	p := Pass{must(job.Parse(dir+"/job.yaml", []byte(jobText), sets)), earlier}
	round, err := p.Merge(t.Context(), nil, nil, 1)
	for err == nil && round.Index == nil {
		results := make([][]byte, len(round.Pieces))
		for i, work := range slices.Backward(round.Pieces) {
			if results[i], _, err = p.Piece(t.Context(), work); err != nil {
				return nil, nil, err
			}
		}
		round, err = p.Merge(t.Context(), round.State, results, 1)
	}
	if err != nil {
		return nil, nil, err
	}
	f, err := OpenFolder(t.Context(), Location(p.Job, string(round.Index)))
	return p.Job, f, err
}

// records returns those of a log in the order of their files.
func records(t *testing.T, earlier *Folder, sets []string, files ...[]string) (all []string, f *Folder) {
	j, f, err := build(t, earlier, sets, files...)
	d := must(j, err).Spec.Data.Records(f.Location)
	d.Test = append(d.Train, d.Test...)
	for row, err := range dataset.Texts(t.Context(), d, []string{"item", job.HistoryItems, job.HistoryActions}) {
		all = append(all, strings.ReplaceAll(strings.Join(must(row, err), " "), `"`, ""))
	}
	return all, f
}

func TestHistoriesHaveStrictlyEarlierEvents(t *testing.T) {
	got, f := records(t, nil, nil, []string{"7,b,2026-01-02,buy", "7.0,a,2026-01-01 10:00:00,view", "7,c,2026-01-02,buy", "7,c,2026-01-02,buy", "8,a,2026-01-03,", ",a,2026-01-01,view"})
	if slices.Sort(got); !slices.Equal(got, []string{"a [] []", "a [] []", "b [a] [view]", "c [a] [view]"}) || len(f.Notices) != 1 {
		t.Errorf("the records are %q, and the notices %q", got, f.Notices)
	}
}

func TestRecordsDependOnlyOnEarlierEvents(t *testing.T) {
	defer func(was int64) { rangeEvents = was }(rangeEvents)
	rangeEvents = 200
	r := rand.New(rand.NewPCG(1, 1))
	var lines []string
	for i := range 900 {
		lines = append(lines, fmt.Sprintf("u%d,i%d,%d,a%d", r.IntN(30), r.IntN(60), i/50, r.IntN(2)))
	}
	all, whole := records(t, nil, nil, lines)
	first, earlier := records(t, nil, nil, lines[:600])
	second, _ := records(t, earlier, nil, lines[600:])
	if !slices.Equal(slices.Sorted(slices.Values(all)), slices.Sorted(slices.Values(append(first, second...)))) {
		t.Error("a log and its continuation have other records than the whole log")
	}
	_, without := records(t, earlier, []string{"spec.data.events.forget=[gone.csv]"}, lines[600:])
	users := must(ParseUsers(must(without.whole(t.Context(), UsersFile)), must(without.Counts(t.Context(), CountsFile))))
	if ids := dataset.IDsOf(job.Data{Rules: job.RulesDefault}); users.Len() != 29 || must(users.Find(ids.Key("u1"))) != nil || must(users.Find(ids.Key("u2"))) == nil {
		t.Errorf("%d users are left, want all but u1", users.Len())
	}
	r.Shuffle(len(lines), reflect.Swapper(lines))
	if again, f := records(t, nil, nil, lines[:100], lines[100:]); !slices.Equal(again, all) || f.Digest != whole.Digest || !slices.Equal(f.Files, whole.Files) {
		t.Error("the order of the lines matters")
	}
}

func TestAnUpdateSkipsWhatTheModelHas(t *testing.T) {
	const known, fresh = 7000, 300
	var lines []string
	for i := range known + fresh { // u0 has more events than a stored history
		lines = append(lines, fmt.Sprintf("u%d,i%d,%d,", i%2*(i%200), i%61, i/7))
	}
	lines[known] = "u1,late,0,"
	_, earlier := records(t, nil, nil, lines[:known])
	want, _ := records(t, earlier, nil, lines[known:])
	got, f := records(t, earlier, nil, lines)
	if !slices.Equal(got, want) || len(got) < fresh/2 { // only some of those of u0 count
		t.Errorf("the whole log gives %d records and its new part %d, want the same", len(got), len(want))
	}
	measured := 0
	for _, step := range must(f.HeldOut(t.Context())) {
		measured += step.Len()
	}
	if measured != len(want) || f.Update.Events != fresh || strings.Contains(fmt.Sprint(f.Notices), "skipped") {
		t.Errorf("%d choices of %d events are measured on, and the notices are %q", measured, f.Update.Events, f.Notices)
	}
	if _, _, err := build(t, earlier, nil, lines[:known]); !errors.As(err, new(*dataset.InputError)) {
		t.Errorf("a log without new events: got %v, want a fault of the input", err)
	}
}

func itemsOf(c *Counts) (all []Item) {
	for n := range int32(c.Len()) {
		all = append(all, Item{c.ID(n), c.Popularity(n), slices.Collect(c.Neighbors(n)), slices.Collect(c.Companions(n))})
	}
	return all
}

func TestEarlyCountsLackTheNewestEvents(t *testing.T) {
	_, f := records(t, nil, nil, []string{"u,a,0,", "u,b,4,", "u,c,4,", "v,d,4,", "w,d,4,", "u,d,9,"})
	queries := must(f.HeldOut(t.Context()))[0]
	c := must(queries.Counts(t.Context(), false))
	var got []string
	for _, item := range itemsOf(c) {
		got = append(got, fmt.Sprintf("%s %v %.2f", item.ID, item.Total, item.Recent))
		for _, n := range item.Neighbors {
			got = append(got, fmt.Sprintf("%s>%s 1/%.1f", item.ID, c.ID(n.Item), 1/n.Share))
		}
	}
	want := []string{"a 1 0.00", "a>b 1/7.0", "a>c 1/7.0", "b 1 0.00", "b>a 1/11.0", "c 1 0.00", "c>a 1/11.0", "d 2 2.00"}
	if slices.Sort(got); !slices.Equal(got, want) || queries.Len() != 1 {
		t.Errorf("got %q and %d queries, want %q and one", got, queries.Len(), want)
	}
}

func TestCompanionsAreChosenAtOneTime(t *testing.T) {
	var lines []string
	for _, e := range []struct {
		minute             int
		user, item, action string
	}{
		{0, "u", "a", "view"}, {1, "u", "b", "view"}, {2, "u", "c", "view"}, {3, "u", "a", "buy"}, {3, "u", "b", "buy"}, {3, "u", "d", "shown"},
		{3, "v", "e", "view"}, {3, "v", "e", "buy"}, {4, "w", "c", "buy"}, {5, "w", "e", "buy"},
		{6, "x", "c", "buy"}, {6, "x", "f", "buy"}, // held out
	} {
		lines = append(lines, fmt.Sprintf("%s,%s,%d,%s", e.user, e.item, 1_700_000_000+60*e.minute, e.action))
	}
	_, f := records(t, nil, []string{"spec.data.events.actions={shown: 0}"}, lines)
	pairs := func(c *Counts) (all []string) {
		for _, item := range itemsOf(c) {
			for _, other := range item.Companions {
				all = append(all, item.ID+c.ID(other.Item))
			}
		}
		slices.Sort(all)
		return all
	}
	step := must(f.HeldOut(t.Context()))[0]
	if got := pairs(must(step.Counts(t.Context(), true))); !slices.Equal(got, []string{"ab", "ba", "cf", "fc"}) {
		t.Errorf("the model has the pairs %q", got)
	}
	if got := pairs(must(step.Counts(t.Context(), false))); slices.Contains(got, "cf") {
		t.Errorf("the counts before the held-out basket have the pairs %q", got)
	}
	_, updated := records(t, f, []string{"spec.data.events.actions={shown: 0}"}, []string{"y,a,1700000500,buy", "y,g,1700000500,buy"})
	if got := pairs(must(updated.Counts(t.Context(), CountsFile))); !slices.Equal(got, []string{"ab", "ag", "ba", "cf", "fc", "ga"}) {
		t.Errorf("an update has the pairs %q", got)
	}
}

func TestOneUserMakesNoTrend(t *testing.T) {
	log := []string{"u,lone,0,", "v,lone,86400,", "v,pair,86400,", "w,pair,86400,"}
	for i := range 20 {
		log = append(log, fmt.Sprintf("x%d,other,%d,", i, 4320*(i+1)))
	}
	_, f := records(t, nil, nil, log)
	c := must(must(f.HeldOut(t.Context()))[0].Counts(t.Context(), true))
	item := func(id string) Item {
		return itemsOf(c)[slices.IndexFunc(itemsOf(c), func(i Item) bool { return i.ID == id })]
	}
	lone, pair := item("lone"), item("pair")
	if lone.Total != 2 || lone.Trend[0] > 0.01 || lone.Latest > 0.01 || lone.Trend[3] != 1 {
		t.Errorf("a user of now and one of yesterday give %+v, want twice the older one", lone)
	}
	if pair.Trend[0] != 2 || pair.Latest != 2 {
		t.Errorf("two users of now give %+v, want both", pair)
	}
}

func TestAVisitToAnItemIsOneChoice(t *testing.T) {
	at := func(minute int, item, action string) string {
		return fmt.Sprintf("u,%s,%d,%s", item, 1_700_000_000+60*minute, action)
	}
	lines := []string{at(0, "a", "view"), at(1, "b", "shown"), at(2, "a", "buy"), at(3, "c", "dislike"), at(9000, "d", "view"), at(9100, "a", "view")}
	j, f, err := build(t, nil, []string{"spec.data.events.actions={buy: 5, shown: 0, dislike: never}"}, lines)
	d := must(j, err).Spec.Data.Records(f.Location)
	d.Test = append(d.Train, d.Test...)
	var got []string
	for row, err := range dataset.Texts(t.Context(), d, []string{"item", d.Weight, job.HistoryItems}) {
		got = append(got, strings.ReplaceAll(strings.Join(must(row, err), " "), `"`, ""))
	}
	for _, item := range itemsOf(must(f.Counts(t.Context(), CountsFile))) {
		got = append(got, fmt.Sprint(item.ID, item.Total))
	}
	if slices.Sort(got); !slices.Equal(got, []string{"a 1 [a,a,d]", "a 5 []", "a2", "b0", "c0", "d 1 [a,a]", "d1"}) {
		t.Errorf("the records and the totals are %q", got)
	}
}

func TestAStoredHistoryHasAllItems(t *testing.T) {
	var history []Event
	for i := range 3 * HistoryMax {
		history = append(history, Event{Time: int64(i), Item: int32(min(i/2, 50))})
	}
	stored := kept(history)
	if len(stored) != HistoryMax+50 || stored[0] != history[1] || !slices.Equal(Last(stored, HistoryMax), Last(history, HistoryMax)) {
		t.Errorf("%d events are stored, the first %v", len(stored), stored[0])
	}
	if s := StoredOf(stored); !s.Has(history[500]) || s.Has(Event{Time: 2500, Item: 7}) {
		t.Error("an update would take an old event again, or skip a late one")
	}
}

func TestTheSpanIgnoresWrongClocksAndKeepsRealPauses(t *testing.T) {
	const start, events = 1_700_000_000 * second, 10_000
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 1))
		var times []int64
		days := 20 + r.Int64N(400)
		for range events { // by day only, with a peak shortly before the end
			on := r.Int64N(days)
			if r.IntN(8) == 0 {
				on = days - days/20 - 1
			}
			times = append(times, start+on*day+r.Int64N(day/3))
		}
		first, last := slices.Min(times), slices.Max(times)
		for range r.IntN(events / 100) {
			times = append(times, []int64{0, start - r.Int64N(start), last + r.Int64N(3*days*day), last + 3650*day}[r.IntN(4)])
		}
		slices.Sort(times)
		if s := denseSpan(times); s.Outside(first) || s.Outside(last) || s.To > last+2*s.HalfLife() || s.Duration() > (last-first)*5/4 {
			t.Errorf("seed %d: the span is %s to %s, and the log %s to %s", seed, s.Show(s.From), s.Show(s.To), s.Show(first), s.Show(last))
		}
	}
}

func TestAnUpdateLeavesOutWhatTheEarlierModelDid(t *testing.T) {
	was := must(job.Parse("/job.yaml", []byte(jobText), []string{"spec.data.events.histories=false", "spec.data.events.actions={a: never}"}))
	next := must(job.Parse("/job.yaml", []byte(jobText), []string{"spec.from.model=/earlier"}))
	if e := must(next.GoOn(was, 0, "")).Spec.Data.Events; e.HasHistories() || e.Weight("a") >= 0 {
		t.Errorf("the update has the settings %+v", e)
	}
}

func TestWrittenEventsAreReadBack(t *testing.T) {
	sent := []eventlog.SentEvent{{User: "007 a", Item: "=1+2", Action: "view", Time: 1_700_000_000_000_001}, {User: `é,"b";`, Item: "[x", Time: 5}}
	for _, format := range []string{"csv", "tsv", "jsonl", "parquet"} {
		dir := t.TempDir()
		d := must(job.Parse(dir+"/job.yaml", []byte(jobText), []string{"spec.data.format=" + format, "spec.data.train=[log." + format + "]"})).Spec.Data
		w := must(eventlog.NewEventWriter(d))
		want := slices.DeleteFunc(slices.Clone(sent), func(e eventlog.SentEvent) bool { return w.Check(e) != nil })
		var file bytes.Buffer
		must(0, w.Write(&file, want))
		must(0, os.WriteFile(dir+"/log."+format, file.Bytes(), 0o600))
		var got []eventlog.SentEvent
		_, err := eventlog.ReadEvents(t.Context(), d, job.Share{}, func(e eventlog.Event) error {
			got = append(got, eventlog.SentEvent{User: e.UserID, Item: e.ItemID, Action: e.Action, Time: e.Time})
			return nil
		})
		if err != nil || !slices.Equal(got, want) || len(want) < 2 && format != "tsv" {
			t.Errorf("%s: got %v, want %v: %v", format, got, want, err)
		}
	}
}

func TestBadLogs(t *testing.T) {
	for want, lines := range map[string][]string{"log0.csv:3": {"u,a,1,", "u,b,soon,"}, "log0.csv:2": {"u,a,1,,,"}, "too few": {"u,a,1,"}, "no event": {",a,1,"}} {
		if _, _, err := build(t, nil, nil, lines); !errors.As(err, new(*dataset.InputError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a fault of the input with %q", err, want)
		}
	}
}

func TestAnotherSpellingOfAnActionIsRefused(t *testing.T) {
	sets := []string{"spec.data.events.actions={view: 1, dislike: never, type1: 0}"}
	for action, refused := range map[string]bool{"Dislike": true, "disliked": true, "dislike": false, "purchase": false, "type2": false} {
		lines := []string{"u,z,0," + action}
		for i := range 200 {
			lines = append(lines, fmt.Sprintf("u%d,i%d,%d,view", i%7, i%31, 1+i))
		}
		if _, _, err := build(t, nil, sets, lines); (err != nil) != refused || refused && !strings.Contains(err.Error(), "spell them alike") {
			t.Errorf("%s: %v", action, err)
		}
	}
}

func FuzzFiles(f *testing.F) {
	var counts bytes.Buffer
	must(0, (&Counted{[]string{""}, []Item{{ID: "a", Total: 1, Neighbors: []Neighbor{{0, 0.5}}, Companions: []Neighbor{{0, 0.25}}}}, &Span{1, 2}}).Write(&counts))
	f.Add(counts.Bytes(), appendUser(nil, 7, []Event{{Time: -5}, {Time: 9, Newest: true}}))
	f.Fuzz(func(t *testing.T, counts, file []byte) {
		c, err := ParseCounts(counts)
		if err == nil {
			items := itemsOf(c)
			var file bytes.Buffer
			must(0, (&Counted{c.Actions, items, c.Span}).Write(&file))
			if again := itemsOf(must(ParseCounts(file.Bytes()))); !reflect.DeepEqual(again, items) {
				t.Errorf("%v is read back as %v", items, again)
			}
		}
		users, _ := ParseUsers(file, c) // a damaged file has none
		for i := 0; i < users.Len() && err == nil; i++ {
			if history, err := users.At(i); err == nil {
				c.Named(History{}, history)
				if again := must(c.parseEvents(nil, appendUser(nil, 0, history)[userHead:])); !slices.Equal(again, history) {
					t.Errorf("%v is read back as %v", history, again)
				}
			}
		}
	})
}
