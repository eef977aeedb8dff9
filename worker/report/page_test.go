package report

import (
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/supernet/strategy"
)

// searchedResult is the result of a small search, with a field whose name is no
// good HTML.
func searchedResult() *Result {
	trial := func(auc float64, parameters int64, widths ...int) strategy.Trial {
		return strategy.Trial{Candidate: strategy.NewCandidate(widths), Score: strategy.Score{AUC: auc, LogLoss: 1 - auc}, Parameters: parameters}
	}
	best := trial(0.81, 50, 4, 1)
	planted := 2
	r := &Result{Job: "small", ModelHash: "00", Metrics: map[string]Quality{"valid": {AUC: 0.8123456}, "test": {AUC: 0.8}},
		CPUSeconds: map[string]float64{"ps": 5, "worker": 9}, Tables: []Table{{Name: "embedding", Parameters: 50, Bytes: 200}},
		Search: &strategy.Report{Strategy: "evolution", Finished: true, Generation: 3, Scored: 5, Screened: 1, FullParameters: 100, LimitParameters: 60, Largest: strategy.NewCandidate([]int{4, 4}), Best: &best,
			Fields: []strategy.FieldReport{{Name: "<script>", Rows: 20, Kept: 10, Width: 4, Full: 4, EffectiveRank: 3.2, Planted: &planted}, {Name: "b", Rows: 5, Kept: 5, Width: 1, Full: 4}},
			Trials: []strategy.Trial{trial(0.82, 90, 4, 4), trial(0.7, 25, 1, 1), best, trial(0.3, 40, 1, 4),
				{Candidate: strategy.NewCandidate([]int{2, 3}), Score: strategy.Score{AUC: 0.99}, Partial: true, Parameters: 1}},
			Front: []strategy.Trial{trial(0.7, 25, 1, 1), best, trial(0.82, 100, 4, 4)}, CPUSeconds: map[string]float64{"supernet": 4, "search": 2}},
		Kept: []KeptRows{{Table: "<script>", Records: 9, Groups: []KeptGroup{{1, 12, 3}, {2, 0, 0}, {4, 8, 7}}}, {Table: "b"}},
	}
	return r
}

// searchedRun is the same with its course.
func searchedRun() *Run {
	run := &Run{Result: searchedResult()}
	for _, stage := range []string{"supernet", "retrain"} {
		for e := range 3 {
			q := Quality{AUC: Measure(0.7 + float64(e)/50), LogLoss: 0.6}
			q.Calibrate(0.2, 0.21)
			run.Scores = append(run.Scores, Score{Epoch: uint64(e + 1), Split: "valid", Version: uint64(100 * (e + 1)), Stage: stage, Best: e == 2, Quality: q})
		}
		for i := range 1000 {
			run.Moments = append(run.Moments, Moment{Stage: stage, Step: uint64(i), Seconds: float64(i), Loss: 1 / float64(i+2), SamplesPerSecond: 1000})
		}
	}
	return run
}

func TestReportShowsTheSearchAndIsWellFormed(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), PageFile)
	plain := &Result{Job: "plain", Metrics: map[string]Quality{}} // nothing was scored
	searched := searchedRun()
	if err := (&Page{Title: "small", Runs: []*Run{searched, {Result: plain}}}).WriteFile(path); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	page := string(text)
	for _, want := range []string{
		"&lt;script&gt;", "budget", "winner, retrained", "0.8123", "4 of 4, rank 3.2", ">4&#43;<", "7 of 8", "first 9 training", "supernet: full width", "evolution", "all fields 1 wide",
		"1 more lie below", "servers and workers: search", `class="planted"`, "1 of them were given up", "AUC on the validation split", "winner, training", "calibration 0.952", ">plain<",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("%q is missing", want)
		}
	}
	for _, not := range []string{"<script", "http:", "https:", "NaN", "ZgotmplZ", "0.99"} {
		if strings.Contains(page, not) {
			t.Errorf("%q is in it", not)
		}
	}
	d := xml.NewDecoder(strings.NewReader(page))
	d.Entity = xml.HTMLEntity
	for {
		if _, err := d.Token(); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
	}
}

func TestAxesHaveRoundTicks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ lo, hi float64 }{{0, 1}, {0.7, 0.82}, {0, 42_056 * 4}, {0.8123, 0.8124}, {0.5, 0.5}, {0, 0}, {0, 3}} {
		s := axis(c.lo, c.hi, 6)
		if s.lo > c.lo || s.hi < c.hi || len(s.ticks) < 3 || len(s.ticks) > 9 {
			t.Errorf("%v to %v: %+v", c.lo, c.hi, s)
		}
	}
}

// Clusters of records are shown some at a time, in lines that fit a terminal, those
// without samples not at all.
func TestClustersOfSamplesAreShown(t *testing.T) {
	t.Parallel()
	r := searchedResult()
	r.Search.Fields[1].Name = strings.Repeat("long", 20)
	for i := range 9 {
		r.Search.Clusters = append(r.Search.Clusters, strategy.ClusterReport{Samples: 1000 * int64(i), Widths: []int{i % 5, 1}})
	}
	lines := strings.Join(r.ExplainSearch(), "\n")
	for _, want := range []string{
		"cluster                  all      2      3      4      5      6      7",
		"records               36,000  1,000  2,000  3,000  4,000  5,000  6,000",
		"<script>                   4      1      2      3      4      0      1",
		"longlonglonglonglon…       1      1      1      1      1      1      1",
		"cluster                  all      8      9\nrecords               36,000  7,000  8,000\n<script>                   4      2      3",
	} {
		if !strings.Contains(lines, want) {
			t.Errorf("%q is missing in\n%s", want, lines)
		}
	}
	path := filepath.Join(t.TempDir(), PageFile)
	if err := (&Page{Title: "small", Runs: []*Run{{Result: r}}}).WriteFile(path); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(path)
	if err != nil || !strings.Contains(string(page), "Clusters of records") || !strings.Contains(string(page), "<td>7,000</td>") {
		t.Errorf("the page has no clusters; %v", err)
	}
	if r.Search.Clusters = nil; strings.Contains(strings.Join(r.ExplainSearch(), "\n"), "cluster") {
		t.Error("clusters are shown where there are none")
	}
}

func TestExplainTellsAUCAndLogLoss(t *testing.T) {
	t.Parallel()
	r := searchedResult()
	r.Search.Trials = append(r.Search.Trials, strategy.Trial{Candidate: strategy.NewCandidate([]int{4, 3}), Score: strategy.Score{AUC: 0.8195, LogLoss: 0.1811}})
	lines := strings.Join(r.ExplainSearch(), "\n")
	for _, want := range []string{"its rows use 3.2",
		"AUC lost, in 0.0001, when in the supernet only this field is narrowed to\nfield     3     1\n<script>     5200\nb         5   100\n",
		"log loss gained, in 0.0001, when in the supernet only this field is narrowed to\nfield      3     1\n<script>      5200\nb         11   100\n",
		"AUC lost, in 0.0001, when in the winner only this field is narrowed to\nfield        1\n<script>  1100\n"} {
		if !strings.Contains(lines, want) {
			t.Errorf("%q is missing in\n%s", want, lines)
		}
	}
	if r.Search.Trials = nil; !strings.Contains(strings.Join(r.ExplainSearch(), "\n"), "is not measured") {
		t.Error("nobody says that nothing was measured")
	}
}

// A terminal cuts longer lines, and with them the test AUC.
func TestComparisonFitsATerminal(t *testing.T) {
	t.Parallel()
	r := searchedResult()
	q := Quality{AUC: 0.9861, Samples: 60_000}
	q.Calibrate(0.3, 0.3)
	r.Baselines = []Baseline{{Name: "full width, trained by itself", Metrics: map[string]Quality{"valid": q, "test": q}}}
	for _, line := range r.searchLines() {
		if len([]rune(line)) > 80 {
			t.Errorf("too long: %s", line)
		}
	}
}
