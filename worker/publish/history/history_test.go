package history

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/report"
)

// world is a follower with a real chain and a real store, whose jobs consist of the gate's record.
type world struct {
	t       *testing.T
	models  string
	links   chain.Chain
	present []chain.File
	matured []report.FileStats
	// released makes it a follower of a release without a history.
	released bool
	last     follower.History
}

func newWorld(t *testing.T) *world { return &world{t: t, models: t.TempDir()} }

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// period has the statistics of a day of March, on which the served model predicts 0.22 for a rate of 0.2.
func period(name string, day int, auc float64) report.FileStats {
	q := report.Quality{AUC: report.Measure(auc), LogLoss: 0.4, Samples: 10_000}
	q.Calibrate(0.22, 0.21)
	return report.FileStats{Name: name, Records: 50_000, LabelRate: 0.2, AUC: &auc, Scores: &q, Time: time.Date(2026, 3, day, 23, 0, 0, 0, time.UTC).Unix()}
}

func (w *world) arrive(names ...string) {
	for _, name := range names {
		w.delete(name)
		w.present = append(w.present, chain.File{Name: name, Version: fmt.Sprint(len(w.links))})
	}
}

func (w *world) delete(name string) {
	w.present = slices.DeleteFunc(w.present, func(f chain.File) bool { return f.Name == name })
}

// keep stores the history twice, as after a kill, which must change nothing.
func (w *world) keep(j *follower.Judged) {
	w.t.Helper()
	if w.released {
		return
	}
	var told []string
	for range 2 {
		var err error
		w.last, err = Of(w.t.Context(), follower.HistoryOrder{Models: w.models, Links: w.links, Store: true, Judged: j})
		w.must(err)
		told = append(told, string(w.last.Days))
	}
	if told[0] != told[1] {
		w.t.Errorf("a repetition changes the history from\n%s\nto\n%s", told[0], told[1])
	}
}

// change applies links, and publishes the head.
func (w *world) change(links []chain.Link, err error) {
	w.t.Helper()
	w.must(err)
	w.links = w.links.Apply(links)
	if head := w.links.Head(); head != nil {
		w.point(head.Name())
	}
	w.keep(nil)
}

func (w *world) point(model string) {
	w.must(os.WriteFile(filepath.Join(w.models, artifact.NewestName), []byte(model+"\n"), 0o600))
}

func (w *world) take() chain.Link {
	links := w.links.Decide(chain.Table{Settled: w.present}).Take()
	links[len(links)-1].Job = "clicks"
	w.change(links, nil)
	return *w.links.Active()
}

// train takes the waiting files into a job with some periods. held are the files that fail the gate.
func (w *world) train(periods []report.FileStats, held ...string) {
	w.t.Helper()
	link := w.take()
	at := filepath.Join(w.models, link.Name())
	text, err := json.Marshal(map[string]any{"format": 1, "verdict": report.Verdict{Files: periods}, "matured": w.matured})
	w.must(err)
	w.must(os.MkdirAll(at, 0o700))
	w.must(os.WriteFile(filepath.Join(at, "gate.json"), text, 0o600))
	w.keep(&follower.Judged{Link: link, Checkpoint: at, Present: w.present, Status: &proto.JobStatus{EndedUnixNano: 1e18}})
	if len(held) == 0 {
		w.change(w.links.Done("hash", at), nil)
		return
	}
	reasons := map[string]string{}
	for _, name := range held {
		reasons[name] = "too few clicks"
	}
	w.must(os.RemoveAll(at))
	w.change(w.links.Rejected(chain.Rejection{Files: reasons}, nil), nil)
}

// day lets a file with the name of a day arrive, and trains on it.
func (w *world) day(day int, auc float64) {
	w.t.Helper()
	name := fmt.Sprintf("%02d.csv", day)
	w.arrive(name)
	w.train([]report.FileStats{period(name, day, auc)})
}

// days reads the history as fathom follow does.
func (w *world) days() []report.Day {
	w.t.Helper()
	h, err := Of(w.t.Context(), follower.HistoryOrder{Models: w.models, Links: w.links})
	w.must(err)
	days, err := report.DaysOf(&proto.Follower{History: h.Days})
	w.must(err)
	return days
}

func (w *world) want(want ...string) {
	w.t.Helper()
	var got []string
	for _, d := range w.days() {
		auc := "-"
		if d.Quality != nil {
			auc = fmt.Sprintf("%.2f", float64(d.AUC))
		}
		got = append(got, strings.Join(strings.Fields(fmt.Sprintln(d.Name, auc, d.Outcome, d.Model, d.Why)), " "))
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the history is\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestADayHasTheFiguresOfTheServedModel(t *testing.T) {
	w := newWorld(t)
	w.arrive("d=1/a.csv", "d=1/b.csv")
	parts := period("d=1", 1, 0.8)
	parts.Files = 2
	w.train([]report.FileStats{parts})
	w.links[0].Note = "accepted as a lasting change"
	d := w.days()[0]
	const want = "d=1 (2 files): 50,000 records, label rate 0.2000, served AUC 0.8000, calibration ratio 1.10"
	if got := d.Label() + ": " + d.Figures(); got != want || d.Model != "000001" || d.Note != w.links[0].Note || d.Trained.IsZero() {
		t.Errorf("the day is %q, want %q: %+v", got, want, d)
	}
}

func TestADayThatIsJudgedAgainHasItsLastState(t *testing.T) {
	w := newWorld(t)
	w.day(1, 0.8)
	w.arrive("02.csv", "03.csv")
	w.train([]report.FileStats{period("02.csv", 2, 0.5), period("03.csv", 3, 0.7)}, "02.csv")
	w.want("01.csv 0.80 published 000001", "02.csv 0.50 held_back too few clicks", "03.csv 0.70 waiting")
	w.train([]report.FileStats{period("03.csv", 3, 0.81)})
	w.delete("02.csv")
	w.want("01.csv 0.80 published 000001", "02.csv 0.50 held_back too few clicks", "03.csv 0.81 published 000003")

	w.arrive("repaired.csv")
	repaired := period("repaired.csv", 2, 0.79)
	repaired.Time += 60
	w.train([]report.FileStats{repaired})
	w.want("01.csv 0.80 published 000001", "repaired.csv 0.79 published 000004", "03.csv 0.81 published 000003")
}

func TestPartsOfADateThatComeOneByOneAllStay(t *testing.T) {
	w := newWorld(t)
	for _, name := range []string{"de.csv", "fr.csv"} {
		w.arrive(name)
		w.train([]report.FileStats{period(name, 1, 0.8)})
	}
	w.want("de.csv 0.80 published 000001", "fr.csv 0.80 published 000002")
}

func TestOutcomesFollowCorrections(t *testing.T) {
	w := newWorld(t)
	for day := 1; day <= 3; day++ {
		w.day(day, 0.8)
	}
	w.change(w.links.LeaveOut(false, w.present[1]))
	w.want("01.csv 0.80 published 000001", "02.csv 0.80 left_out", "03.csv 0.80 waiting")
	w.train([]report.FileStats{period("03.csv", 3, 0.78)})
	w.want("01.csv 0.80 published 000001", "02.csv 0.80 left_out", "03.csv 0.78 published 000005")

	// fathom store back needs no follower, and the history is true before one has noticed.
	w.must(os.Mkdir(filepath.Join(w.models, artifact.WithdrawnDir), 0o700))
	w.must(os.WriteFile(filepath.Join(w.models, artifact.WithdrawnDir, "000005"), []byte("000001\n"), 0o600))
	w.point("000001")
	rolledBack := []string{"01.csv 0.80 published 000001", "02.csv 0.80 left_out", "03.csv 0.78 rolled_back model 000005 was withdrawn"}
	w.want(rolledBack...)
	w.change(w.links.BackTo(1))
	w.want(rolledBack...)

	w.arrive("04.csv")
	w.take()
	w.change(w.links.Failed("line 2 is damaged", true), nil)
	w.want(append(rolledBack, "04.csv - set_aside line 2 is damaged")...)
	w.day(4, 0.8)
	w.want(append(rolledBack, "04.csv 0.80 published 000007")...)
}

func TestLabelsCountOnceTheyHaveMatured(t *testing.T) {
	w := newWorld(t)
	w.arrive("01.csv", "02.csv")
	w.matured = []report.FileStats{period("01.csv", 1, 0.8)}
	w.train([]report.FileStats{period("01.csv", 1, 0.8), period("02.csv", 2, 0.6)})
	w.want("01.csv 0.80 published 000001", "02.csv - published 000001")
	if d := w.days()[1]; !d.Pending || d.LabelRate != nil {
		t.Errorf("the labels of the last day count already: %+v", d)
	}
	w.matured = append(w.matured, period("02-with-late-labels.csv", 2, 0.82))
	w.day(3, 0.6)
	w.want("01.csv 0.80 published 000001", "02.csv 0.82 published 000001", "03.csv - published 000002")
	if days := w.days(); days[0].ScoredIn != 1 || days[1].ScoredIn != 2 || w.last.Gauges[follower.GaugeAUC] != 0.82 {
		t.Errorf("the gauges are %v for %+v", w.last.Gauges, days)
	}
}

func TestAStoreWithoutAHistoryGetsOne(t *testing.T) {
	w := newWorld(t)
	w.released = true
	w.day(1, 0.8)
	w.arrive("02.csv")
	old := period("02.csv", 2, 0.7)
	old.Scores = nil
	old.Time = 0
	w.train([]report.FileStats{old})
	w.links[0].Checkpoint = "" // the model is deleted
	known := []string{"01.csv - published 000001", "02.csv 0.70 published 000002"}
	w.want(known...)
	path := filepath.Join(w.models, fileName)
	if _, err := os.Stat(path); err == nil {
		t.Error("a reader has written to the store")
	}
	w.released = false
	w.day(3, 0.8)
	known = append(known, "03.csv 0.80 published 000003")
	w.want(known...)

	w.must(os.WriteFile(path, []byte(`{"format": 1, "da`), 0o600))
	w.keep(nil)
	w.want(known...)

	w.must(os.WriteFile(path, []byte(`{"format": 2}`), 0o600))
	if _, err := Of(t.Context(), follower.HistoryOrder{Models: w.models, Links: w.links, Store: true}); err == nil {
		t.Error("the history of a later release is overwritten")
	}
}

func TestWithoutTheGateADayHasTheScoresOfItsJob(t *testing.T) {
	w := newWorld(t)
	w.arrive("01.csv")
	status := &proto.JobStatus{Scores: []*proto.Score{{Split: "valid", Auc: 0.75, Samples: 100}}}
	w.keep(&follower.Judged{Link: w.take(), Checkpoint: t.TempDir(), Status: status})
	if d := w.days()[0]; d.Figures() != "held-out AUC 0.7500" || w.last.Gauges != nil {
		t.Errorf("the day is %q, and the gauges are %v", d.Figures(), w.last.Gauges)
	}
}

func TestADayOfAnEventLogHasTheRecallOfItsLists(t *testing.T) {
	w := newWorld(t)
	w.arrive("a.csv", "b.csv")
	status := &proto.JobStatus{Recommender: []byte(`{"k": 10, "events": 2400, "methods": [{"recall": 0.81}, {"recall": 0.07}]}`)}
	w.keep(&follower.Judged{Link: w.take(), Status: status})
	if d := w.days()[0]; d.Label()+": "+d.Figures() != "a.csv (2 files): 2,400 records, held-out recall 0.8100" {
		t.Errorf("the day is %s: %s", d.Label(), d.Figures())
	}
}

func TestTheHistoryIsBoundedAndOutlivesItsLinks(t *testing.T) {
	w := newWorld(t)
	var periods []report.FileStats
	for day := range daysMax {
		name := fmt.Sprintf("%04d.csv", day)
		w.present = append(w.present, chain.File{Name: name})
		periods = append(periods, period(name, day-daysMax, 0.8))
	}
	w.train(periods)
	w.day(1, 0.8)
	w.links = w.links[1:]
	days := w.days()
	if first := days[0]; len(days) != daysMax || first.Name != "0001.csv" || first.Outcome != report.DayPublished {
		t.Errorf("there are %d days from %+v on", len(days), first)
	}
}

func TestADropOfTheAUCStandsOut(t *testing.T) {
	w := newWorld(t)
	below := func() bool {
		floor, known := w.last.Gauges[follower.GaugeAUCFloor]
		return known && w.last.Gauges[follower.GaugeAUC] < floor
	}
	for i, auc := range []float64{0.8, 0.805, 0.797, 0.79, 0.9, 0.7} {
		w.day(i+1, auc)
		unusual := w.days()[i].Unusual
		if dropped := auc == 0.7; below() != dropped || slices.Equal(unusual, []string{"AUC usually 0.8000"}) != dropped {
			t.Errorf("at %v the gauges are %v, and unusual is %q", auc, w.last.Gauges, unusual)
		}
	}
	w.change(w.links.LeaveOut(false, w.present[5]))
	if below() {
		t.Error("a day that is left out still raises the alert")
	}
}
