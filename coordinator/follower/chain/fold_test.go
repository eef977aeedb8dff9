package chain

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto/job"
)

// loop is a follower whose jobs all succeed. Each file has one event, and merged files have those of their parts.
type loop struct {
	Chain
	t      *testing.T
	folder []File
	events map[string][]int
	// models has the events of each kept one, and learned counts how often one was trained on.
	models  map[uint64]map[int]bool
	learned map[int]int
	written int
}

const loopKeep, loopWhole = 7, 40

func newLoop(t *testing.T) *loop {
	return &loop{t: t, events: map[string][]int{}, models: map[uint64]map[int]bool{}, learned: map[int]int{}}
}

func (l *loop) write(name string) {
	l.folder = append(l.folder, File{Name: name, Size: 100})
	l.events[name] = []int{l.written}
	l.written++
}

// serve writes the files of so many updates, six of which make a day.
func (l *loop) serve(updates int) {
	for range updates {
		for range 2 {
			l.write(job.ServedFile{Written: time.Unix(1e9+7200*int64(l.written), 0), ID: "a"}.Name("csv"))
		}
		l.update()
	}
}

func (l *loop) update() {
	has := map[int]bool{}
	if head := l.Head(); head != nil {
		has = maps.Clone(l.models[head.Number])
	}
	l.Chain = l.Apply(l.Take(l.folder))
	for _, f := range l.Active().Files {
		for _, e := range l.events[f.Name] {
			has[e] = true
			if !f.Quiet {
				l.learned[e]++
			}
		}
	}
	l.models[l.Active().Number] = has
	l.Chain = l.Apply(l.Done("hash", "checkpoint"))
	for _, old := range l.Unkept(loopKeep) {
		old.Checkpoint = ""
		l.Chain = l.Apply([]Link{old})
		delete(l.models, old.Number)
	}
	for _, m := range l.Merges(l.folder, loopKeep) {
		into, _ := job.ParseServed(m.Files[0])
		name := job.ServedFile{Written: into.Written, ID: fmt.Sprint(l.written), Follower: "f0", Model: m.Model}.Name("csv")
		for _, part := range m.Files {
			l.events[name] = append(l.events[name], l.events[part]...)
		}
		l.folder = slices.DeleteFunc(l.folder, func(f File) bool { return slices.Contains(m.Files, f.Name) })
		l.folder = append(l.folder, File{Name: name, Size: 1000, Merged: m.Model})
	}
	for {
		changed, removed := l.Fold(l.folder, loopKeep, loopWhole)
		if len(changed)+len(removed) == 0 {
			return
		}
		l.Chain = l.Apply(changed).Without(removed)
	}
}

// check returns the size of the state, after all events have reached the newest model.
func (l *loop) check() int {
	l.t.Helper()
	if has := len(l.models[l.Head().Number]); has != l.written || slices.Max(slices.Collect(maps.Values(l.learned))) > 1 {
		l.t.Errorf("the model has %d of %d events, or has trained on one twice", has, l.written)
	}
	state, err := json.Marshal(l.Chain)
	if err != nil {
		l.t.Fatal(err)
	}
	return len(state)
}

func TestAYearLeavesTheStateOfAWeek(t *testing.T) {
	l := newLoop(t)
	l.write("export.csv")
	l.serve(7 * 6)
	week := l.check()
	l.serve(358 * 6)
	l.write(job.ServedFile{Written: time.Unix(1e9, 0), ID: "late"}.Name("csv"))
	l.serve(loopKeep)
	if year := l.check(); year > week*5/4 || len(l.folder) > 365+3*loopKeep || l.folder[0].Name != "export.csv" {
		t.Errorf("the state grows from %d to %d bytes, and %d files are left", week, year, len(l.folder))
	}
}

func TestARollbackByDaysLosesNoEvent(t *testing.T) {
	l := newLoop(t)
	l.serve(100)
	oldest := slices.Min(slices.Collect(maps.Keys(l.models)))
	changed, err := l.BackTo(oldest)
	if err != nil || oldest > 100-5*6 {
		t.Fatalf("the oldest kept model is %d: %v", oldest, err)
	}
	l.Chain = l.Apply(changed)
	if next := l.Take(l.folder); next != nil {
		t.Errorf("the rollback alone begins %v", next)
	}
	l.serve(1)
	l.check()
	l.serve(100)
	l.check()
	if len(l.Chain) > loopWhole+loopKeep {
		t.Errorf("%d links are left", len(l.Chain))
	}
}

func TestFoldedFilesOfATableAreStillKnown(t *testing.T) {
	l := newLoop(t)
	for day := range 300 {
		l.write(fmt.Sprintf("%03d.csv", day))
		l.update()
	}
	away := l.folder[:100]
	l.folder = l.folder[100:]
	l.write("150-late.csv")
	l.update()
	l.folder = slices.Concat(away, l.folder)
	l.folder[5].Size++
	var changed []File
	for _, d := range l.decide(l.folder, 0).Differences() {
		changed = append(changed, d.Added()...)
	}
	if size := l.check(); size > 12_000 || l.Take(l.folder) != nil || !slices.Equal(changed, l.folder[5:6]) {
		t.Errorf("with %d bytes, %v is taken and %v has changed", size, l.Take(l.folder), changed)
	}
	if _, err := l.LeaveOut(false, l.folder[7]); err == nil {
		t.Error("a file of a deleted model is said to be left out")
	}
}
