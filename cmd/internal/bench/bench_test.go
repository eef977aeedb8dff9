package bench

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/cmd/internal/show/profile"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// small are the least sizes that everything works with.
func small(out io.Writer) Options {
	return Options{Threads: []int{1, 2}, Reps: 2, Quick: true, Rows: 20_000, Models: []string{"lr", "fm", "deepfm"}, Fields: 10, Dim: 8,
		Hidden: []int{32, 16}, Batch: 256, Batches: 2, Lanes: 2, Shards: 2, Out: out}
}

// TestRunPrintsALineForEveryMeasurement is not parallel: the benchmarks set
// how many processors are used.
func TestRunPrintsALineForEveryMeasurement(t *testing.T) {
	type prints struct{ cases, units []string } // cases by their beginnings
	want := map[string]prints{
		"kernels": {[]string{"Dot n=", "Add n=", "ReLUGrad n=", "Exp n=", "SigmoidSlice n="}, []string{"GB/s", "ns/element"}},
		"gemm":    {[]string{"square ", "fwd Y=XW ", "dX=dY.Wt ", "dW=Xt.dY ", "fwd head "}, []string{"GFLOP/s"}},
		"table":   {[]string{"insert ", "memory beyond payload ", "lookup ", "LAMB update "}, []string{"rows/s", "B/row"}},
		"fsm":     {[]string{"apply step LAMB lanes=1 ", "apply step LAMB lanes=4 ", "lookup "}, []string{"rows/s"}},
		"wire": {[]string{"encode push ", "parse push ", "encode pull request ", "parse pull request ", "encode pull reply ", "parse pull reply "},
			[]string{"GB/s", "rows/s"}},
		"data": {[]string{"open csv ", "open parquet ", "epoch beyond memory parquet "}, []string{"rows/s"}},
		"step": {[]string{"lr ", "fm ", "deepfm "}, []string{"samples/s"}},
	}
	var out bytes.Buffer
	o := small(&out)
	o.JSON = true
	kinds := slices.DeleteFunc(slices.Clone(Kinds), func(k Kind) bool { return k.Alone || testing.Short() && k.Name != "wire" })
	if err := Run(t.Context(), kinds, o); err != nil {
		t.Fatal(err)
	}
	seen := map[string][]measurement{}
	for line := range strings.Lines(out.String()) {
		var m measurement
		if err := json.Unmarshal([]byte(line), &m); err != nil {
			t.Fatalf("%v in %s", err, line)
		}
		seen[m.Bench] = append(seen[m.Bench], m)
		if m.Unit != "B/row" && (m.Median <= 0 || m.Min > m.Median || m.Median > m.Max || m.N < 1 || m.CPU == "" || m.Fathom == "") {
			t.Errorf("measurement %s", line)
		}
	}
	for _, k := range kinds {
		for _, c := range want[k.Name].cases {
			if !slices.ContainsFunc(seen[k.Name], func(m measurement) bool { return strings.HasPrefix(m.Case, c) }) {
				t.Errorf("%s does not measure %q", k.Name, c)
			}
		}
		for _, u := range want[k.Name].units {
			if !slices.ContainsFunc(seen[k.Name], func(m measurement) bool { return m.Unit == u }) {
				t.Errorf("%s measures nothing in %s", k.Name, u)
			}
		}
		if len(seen[k.Name]) == 0 {
			t.Errorf("no measurements of %s", k.Name)
		}
	}
	out.Reset()
	if err := Run(t.Context(), Kinds[4:5], small(&out)); err != nil {
		t.Fatal(err)
	}
	if head, _, _ := strings.Cut(out.String(), "\n"); !strings.HasPrefix(head, "wire") || !strings.Contains(out.String(), "parse push") {
		t.Errorf("table:\n%s", out.String())
	}
}

func TestRates(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	b := &bencher{JSON: true, Out: &out, kind: "k"}
	all := []repeat{{work: 10, wall: 2, cpu: 1, others: 0.5}, {work: 10, wall: 5, cpu: 2, others: 0.5}}
	for _, c := range []benchCase{{name: "rate", threads: 1, unit: "x/s", work: 1}, {name: "time", threads: 1, unit: "ns/x", work: 1, perItem: true}} {
		if err := b.report(c, all); err != nil {
			t.Fatal(err)
		}
	}
	var rate, each measurement
	lines := strings.Split(out.String(), "\n")
	if err := json.Unmarshal([]byte(lines[0]), &rate); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(lines[1]), &each); err != nil {
		t.Fatal(err)
	}
	if rate.Min != 2 || rate.Median != 3.5 || rate.Max != 5 || rate.PerCPU != 7.5 || rate.CPUSeconds != 3 || rate.WallSeconds != 7 || *rate.Others != 0.5 {
		t.Errorf("rate %s", lines[0])
	}
	if each.Min != 2e8 || each.Max != 5e8 || each.PerCPU != 1.5e8 {
		t.Errorf("time %s", lines[1])
	}
}

func TestGeneratedSamplesFollowZipf(t *testing.T) {
	t.Parallel()
	d, err := writeBenchData(t.TempDir(), 10, 512, 4)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(d.dir, d.file))
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(text), "\n"); n != 1+4*512 || !strings.HasPrefix(string(text), "label,f0,f1,") {
		t.Errorf("%d lines", n)
	}
	if d.distinct < 100 || d.distinct > 10*512 {
		t.Errorf("%v different values in a batch", d.distinct)
	}
	counts := make([]int, 100)
	for _, v := range drawZipf(100_000, 100, 1) {
		counts[v]++
	}
	if r := float64(counts[0]) / float64(counts[9]); r < 9 || r > 14 { // 10^1.05 = 11.2
		t.Errorf("the first value is %v times as frequent as the tenth", r)
	}
	sum := 0
	for _, n := range fieldSizes(39) {
		sum += n
	}
	if sum != 1_000_000 {
		t.Errorf("39 fields have %d values", sum)
	}
	if names, err := d.repeated(3); err != nil || len(names) != 3 {
		t.Errorf("repeated: %v, %v", names, err)
	}
}

// fakeMetrics is a cluster of a worker and a server that export what the test
// says at the time.
func fakeMetrics(t *testing.T, export func(name string) map[string]float64) profile.Endpoints {
	e := profile.Endpoints{Addresses: map[string]string{}}
	for _, name := range []string{"worker-0", "ps-0"} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			for series, v := range export(name) {
				fmt.Fprintln(w, series, v)
			}
		}))
		t.Cleanup(s.Close)
		e.Addresses[name] = strings.TrimPrefix(s.URL, "http://")
	}
	return e
}

func TestClusterIsMeasuredBetweenItsEdges(t *testing.T) {
	t.Parallel()
	j := &job.Job{Spec: job.Spec{Train: job.Train{BatchSize: 100, Lanes: 4}}}
	lanes, cpu := 0.0, 0.0
	m := &clusterWatch{job: j, reps: 2, steps: 100}
	m.endpoints = fakeMetrics(t, func(name string) map[string]float64 {
		return map[string]float64{profile.CPUSeconds: cpu, pushedLanes: map[bool]float64{true: lanes}[name == "worker-0"]}
	})
	see := func(step uint64, phase proto.Phase) error {
		lanes, cpu = 4*float64(step), float64(step)/10
		return m.see(t.Context(), &proto.JobStatus{Step: step, Phase: phase})
	}
	training := proto.Phase_PHASE_TRAINING
	for _, step := range []uint64{0, 3, 16, 17, 40, 60} {
		if err := see(step, training); err != nil {
			t.Fatal(err)
		}
	}
	if err := see(97, training); err != ErrMeasured {
		t.Fatalf("after the last edge: %v", err)
	}
	if err := m.check(); err != nil {
		t.Error(err)
	}
	if len(m.repeats) != 2 || m.repeats[0].work != 4400 || m.repeats[1].work != 3700 || m.measuredSteps() != 81 {
		t.Errorf("repeats %+v of %v steps", m.repeats, m.measuredSteps())
	}
	if d := cmp.Diff(8.1, m.cpuByRole()["worker"], cmp.Comparer(func(a, b float64) bool { return math.Abs(a-b) < 1e-9 })); d != "" {
		t.Errorf("cpu seconds of the workers:\n%s", d)
	}

	// Over before anything was seen but its beginning.
	m = &clusterWatch{job: j, reps: 2, steps: 100, endpoints: m.endpoints}
	if err := m.check(); err == nil {
		t.Error("nothing was measured, and that is fine")
	}
	if err := see(2, training); err != nil {
		t.Fatal(err)
	}
	if err := see(100, proto.Phase_PHASE_DONE); err != ErrMeasured || len(m.repeats) != 1 || m.repeats[0].work != 9800 {
		t.Errorf("%v, repeats %+v", err, m.repeats)
	}

	// All that is left was trained between a status and its look.
	m = &clusterWatch{job: j, reps: 2, steps: 100, endpoints: m.endpoints}
	for _, step := range []uint64{0, 100, 100} {
		if err := see(step, training); err != nil {
			t.Fatal(err)
		}
	}
	if err := see(100, proto.Phase_PHASE_DONE); err != ErrMeasured || len(m.repeats) != 1 || m.repeats[0].work != 10000 {
		t.Errorf("%v, repeats %+v", err, m.repeats)
	}
	name := "ps-0"
	m.died.Store(&name)
	if err := m.check(); err == nil || !strings.Contains(err.Error(), "ps-0 died") {
		t.Errorf("after a death: %v", err)
	}
}

func TestRoundsFillARepeat(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		wall   float64
		rounds int
		want   int
	}{{1, 1, 1}, {0.05, 1, 6}, {1e-9, 1, 10}, {0.001, 100, 1000}, {0.2, 100, 150}} {
		if got := roundsFor(300*time.Millisecond, c.wall, c.rounds); got != c.want {
			t.Errorf("%d rounds of %v s: then %d, want %d", c.rounds, c.wall, got, c.want)
		}
	}
}
