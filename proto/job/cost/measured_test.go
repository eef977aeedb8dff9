package cost

import (
	"encoding/json"
	"flag"
	"fmt"
	"go/format"
	"math"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

var fitPrices = flag.Bool("fit", false, "rewrite the prices of the estimate from testdata/steps.jsonl")

// measuredJob is a line of testdata/steps.jsonl, which e2e/measure/cluster.py writes. Its first run is on the smallest cluster.
type measuredJob struct {
	Name, Job string
	Fitted    bool
	Records   int64
	Runs      []measuredRun
}

type measuredRun struct {
	Sets    []string
	Relayed bool
	Worker  float64 `json:"worker_ms"`
	Server  float64 `json:"server_ms"`

	cluster job.Cluster
	load    Load
}

func mustParse(t *testing.T, text string, sets ...string) *job.Job {
	t.Helper()
	j, err := job.Parse("job.yaml", []byte(text), sets)
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func measuredJobs(t *testing.T) (all []measuredJob) {
	text, err := os.ReadFile("testdata/steps.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var m measuredJob
		if err := json.Unmarshal([]byte(line), &m); err != nil {
			t.Fatal(err)
		}
		for i := range m.Runs {
			r := &m.Runs[i]
			j := mustParse(t, m.Job, r.Sets...).ForRows(m.Records)
			r.cluster = j.Spec.Cluster
			c, err := Of(j, r.cluster.Workers, r.cluster.PS, r.cluster.Shards)
			if err != nil {
				t.Fatal(err)
			}
			c.Relayed = r.Relayed // as it was, whatever the prices say now
			r.load = LoadOf(c, r.cluster.Workers, r.cluster.PS)
		}
		all = append(all, m)
	}
	return all
}

// estimated returns the milliseconds of the busiest worker and server at some prices.
func (r measuredRun) estimated(prices Work) (worker, server float64) {
	return 1000 * r.load.Worker.At(prices), 1000 * r.load.Server.At(prices)
}

func timesOff(a, b float64) float64 { return max(a/b, b/a) }

// The speed-up that the busiest process allows is estimated within a quarter, also for a job that the prices were not fitted to.
func TestTheEstimateMeetsTheMeasurements(t *testing.T) {
	prices := Prices
	checked := false
	for _, m := range measuredJobs(t) {
		checked = checked || !m.Fitted
		first := m.Runs[0]
		for _, r := range m.Runs {
			worker, server := r.estimated(prices)
			measured := max(first.Worker, first.Server) / max(r.Worker, r.Server)
			estimated := max(first.estimated(prices)) / max(worker, server)
			t.Logf("%-8s %d,%d,%d  worker %5.1f ms, estimated %5.1f  server %5.1f ms, estimated %5.1f  speed-up %.2f, estimated %.2f",
				m.Name, r.cluster.Workers, r.cluster.PS, r.cluster.Replicas, r.Worker, worker, r.Server, server, measured, estimated)
			if timesOff(measured, estimated) > 1.25 {
				t.Errorf("%s on %+v: the speed-up is %.2f, and the estimate %.2f", m.Name, r.cluster, measured, estimated)
			}
		}
	}
	if !checked {
		t.Error("the prices were fitted to all jobs")
	}
}

// profiled are rough prices from profiles. Some kinds of work nearly always come together, so the measurements cannot tell them
// apart, and a fit without these would give all their cost to one.
var profiled = Work{Record: 5e-7, Weight: 1e-10, Value: 1e-8, Field: 1e-7, Pulled: 3e-7, Gradient: 2e-9, Read: 2e-7, Added: 2e-9, Merged: 2e-9, Row: 5e-7, Update: 3e-8,
	Dense: 8e-9, Logged: 2e-9, Replica: 5e-4, Call: 1e-4, Section: 2e-6, Byte: 1e-9}

// priceMisfit adds up the squares of the logarithmic errors. What all times of a job are off by counts as a single error, because
// a machine's speed changes from one job to the next. Doubling a price counts as much as an error of a twentieth in one time.
func priceMisfit(jobs []measuredJob, prices Work) (sum float64) {
	square := func(a, b float64) float64 { return math.Pow(math.Log(a/b), 2) }
	for _, m := range jobs {
		if !m.Fitted {
			continue
		}
		var total, squares float64
		for _, r := range m.Runs {
			worker, server := r.estimated(prices)
			total += math.Log(worker/r.Worker) + math.Log(server/r.Server)
			squares += square(worker, r.Worker) + square(server, r.Server)
		}
		times := float64(2 * len(m.Runs))
		sum += squares - (times-1)*math.Pow(total/times, 2)
	}
	now, before := reflect.ValueOf(prices), reflect.ValueOf(profiled)
	for i := range now.NumField() {
		sum += square(1.05, 1) / square(2, 1) * square(now.Field(i).Float(), before.Field(i).Float())
	}
	return sum
}

// bestPrices changes one price at a time, by ever smaller factors, as long as that lowers the misfit.
func bestPrices(jobs []measuredJob) Work {
	best := profiled
	for factor := 2.0; factor > 1.0001; {
		before := best
		for i := range reflect.TypeOf(best).NumField() {
			for _, by := range []float64{factor, 1 / factor} {
				tried := best
				price := reflect.ValueOf(&tried).Elem().Field(i)
				price.SetFloat(by * price.Float())
				if priceMisfit(jobs, tried) < priceMisfit(jobs, best) {
					best = tried
				}
			}
		}
		if best == before {
			factor = math.Sqrt(factor)
		}
	}
	return best
}

// TestFitPrices checks that the prices are those of the stored measurements, or with -fit makes them so.
func TestFitPrices(t *testing.T) {
	best, used := reflect.ValueOf(bestPrices(measuredJobs(t))), reflect.ValueOf(Prices)
	source := "// Code generated by e2e/measure/cluster.py fit. DO NOT EDIT.\n\npackage cost\n\n" +
		"// Prices are the seconds of one core that best explain the CPU times in testdata/steps.jsonl.\nvar Prices = Work{\n"
	for i := range best.NumField() {
		name, price := best.Type().Field(i).Name, best.Field(i).Float()
		source += fmt.Sprintf("%s: %.3g,\n", name, price)
		if !*fitPrices && timesOff(price, used.Field(i).Float()) > 1.02 {
			t.Errorf("the price of %s is %.3g, and the measurements give %.3g: run this test with -fit", name, used.Field(i).Float(), price)
		}
	}
	if !*fitPrices {
		return
	}
	text, err := format.Source([]byte(source + "}\n"))
	if err == nil {
		err = os.WriteFile("fitted.go", text, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestRelaysAreUsedOnlyWhereTheyShortenAStep(t *testing.T) {
	const many = "cluster={workers: 64, ps: 32}"
	for _, c := range []struct {
		sets []string
		want bool
	}{
		{[]string{many, "model.hidden=[1024, 1024]"}, true},
		{[]string{many, "model.hidden=[1024, 1024]", "train.noise_scale=1"}, false},
		{[]string{"cluster={workers: 64, ps: 1}", "model.hidden=[1024, 1024]"}, false},
		{[]string{"cluster={workers: 1, ps: 32}", "model.hidden=[1024, 1024]"}, false},
		{[]string{"cluster={workers: 4, ps: 3}"}, false},
	} {
		j := mustParse(t, measuredJobs(t)[0].Job, append(c.sets, "train.lanes=64", "train.batch_size=65536")...)
		if got := UsesRelays(j); got != c.want {
			t.Errorf("%v: relays %v, want %v", c.sets, got, c.want)
		}
	}
}
