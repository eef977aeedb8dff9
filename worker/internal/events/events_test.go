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

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

const jobText = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: shop}
spec:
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
	users := must(ParseUsers(must(without.whole(t.Context(), UsersFile)), must(without.counts(t.Context(), CountsFile))))
	if ids := dataset.IDsOf(job.Data{Rules: job.RulesDefault}); users.Len() != 29 || must(users.Find(ids.Key("u1"))) != nil || must(users.Find(ids.Key("u2"))) == nil {
		t.Errorf("%d users are left, want all but u1", users.Len())
	}
	r.Shuffle(len(lines), reflect.Swapper(lines))
	if again, f := records(t, nil, nil, lines[:100], lines[100:]); !slices.Equal(again, all) || f.Digest != whole.Digest || !slices.Equal(f.Files, whole.Files) {
		t.Error("the order of the lines matters")
	}
}

func TestAnUpdateSkipsWhatTheModelHas(t *testing.T) {
	const known, fresh = 9000, 300
	var lines []string
	for i := range known + fresh { // u0 has more events than a stored history
		lines = append(lines, fmt.Sprintf("u%d,i%d,%d,", i%2*(i%200), i%61, i/7))
	}
	lines[known] = "u1,late,0,"
	_, earlier := records(t, nil, nil, lines[:known])
	want, _ := records(t, earlier, nil, lines[known:])
	got, f := records(t, earlier, nil, lines)
	if !slices.Equal(got, want) || len(got) != fresh {
		t.Errorf("the whole log gives %d records and its new part %d, want the same %d", len(got), len(want), fresh)
	}
	if _, queries, err := f.HeldOut(t.Context()); must(queries, err).Len() != fresh || !strings.Contains(fmt.Sprint(f.Notices), "9,000") {
		t.Errorf("%d events are measured on, and the notices are %q", queries.Len(), f.Notices)
	}
	if _, _, err := build(t, earlier, nil, lines[:known]); !errors.As(err, new(*dataset.InputError)) {
		t.Errorf("a log without new events: got %v, want a fault of the input", err)
	}
}

func TestEarlyCountsLackTheNewestEvents(t *testing.T) {
	_, f := records(t, nil, nil, []string{"u,a,0,", "u,b,4,", "u,c,4,", "v,d,4,", "u,d,9,"})
	c, queries, err := f.HeldOut(t.Context())
	var got []string
	for _, item := range must(c, err).Items {
		got = append(got, fmt.Sprintf("%s %v %.2f", item.ID, item.Total, item.Recent))
		for _, n := range item.Neighbors {
			got = append(got, fmt.Sprintf("%s>%s 1/%.1f", item.ID, c.Items[n.Item].ID, 1/n.Share))
		}
	}
	want := []string{"a 1 0.00", "a>b 1/7.0", "a>c 1/7.0", "b 1 1.00", "b>a 1/11.0", "c 1 1.00", "c>a 1/11.0", "d 1 1.00"}
	if slices.Sort(got); !slices.Equal(got, want) || queries.Len() != 1 {
		t.Errorf("got %q and %d queries, want %q and one", got, queries.Len(), want)
	}
}

func TestBadLogs(t *testing.T) {
	for want, lines := range map[string][]string{"log0.csv:3": {"u,a,1,", "u,b,soon,"}, "log0.csv:2": {"u,a,1,,,"}, "the same time": {"u,a,1,", "u,b,1,"}, "no event": {",a,1,"}} {
		if _, _, err := build(t, nil, nil, lines); !errors.As(err, new(*dataset.InputError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a fault of the input with %q", err, want)
		}
	}
}

func FuzzFiles(f *testing.F) {
	var counts bytes.Buffer
	must(0, (&Counts{[]string{""}, []Item{{"a", 1, 1, 1, []Neighbor{{0, 0.5}}}}}).write(&counts))
	f.Add(counts.Bytes(), appendUser(nil, 7, []Event{{Time: -5}, {Time: 9, Newest: true}}))
	f.Fuzz(func(t *testing.T, counts, file []byte) {
		c, err := parseCounts(counts)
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
