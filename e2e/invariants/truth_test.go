//go:build linux

package invariants

import (
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/drawn"
	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// All routes also agree when all are wrong. So these tests judge a model by fresh records of a known generator, and compute
// its errors themselves.

var truthRounds = flag.Int("truth.rounds", 1, "number of drawn jobs for each change of the data")

// event is a record. Its label is 0 or 1, an amount, or one of three classes.
type event struct {
	user, item, price int
	label, weight     float64
}

// shop is a drawn generator with a job for it.
type shop struct {
	*testing.T
	*rand.Rand
	task                 string
	users, items, prices int
	effects              []float64
	// names are the columns of user, item and price.
	names [3]string
	sets  []string
}

var truthTasks = []string{"label: y", "tasks: [{name: y, type: regression}]", `tasks: [{name: y, type: multiclass, classes: ["0", "1", "2"]}]`}

func drawShop(t *testing.T, number int, c change) *shop {
	w := &shop{T: t, Rand: rand.New(rand.NewPCG(uint64(drawn.Pick(number, 200, 1000)), uint64(number))), task: truthTasks[drawn.Pick(number, 201, 3)],
		users: 200, items: 40, prices: 1000, names: [3]string{"user", "item", "price"}, sets: []string{"spec.defaults=" + []string{"none", "2"}[drawn.Pick(number, 202, 2)]}}
	if drawn.Pick(number, 203, 2) == 0 && !c.copies || c.merges { // equal records are natural
		w.users, w.items, w.prices = 40, 20, 3
	}
	for range 1000 {
		w.effects = append(w.effects, w.NormFloat64())
	}
	t.Logf("%s, %d users, %s", w.task, w.users, w.sets)
	return w
}

func (w *shop) events(n int) (all []event) {
	for range n {
		e := event{user: w.IntN(w.users), item: w.IntN(w.items), price: w.IntN(w.prices), weight: 1}
		z := 0.5*w.effects[e.user] + 1.2*w.effects[300+e.item] - 2*float64(e.price)/float64(w.prices)
		if w.Float64() < 1/(1+math.Exp(-z)) {
			e.label = []float64{1, float64(20 + e.item%3*5), float64(1 + e.item%2)}[slices.Index(truthTasks, w.task)]
		}
		all = append(all, e)
	}
	return all
}

func (w *shop) write(name, text string) string {
	name = filepath.Join(w.TempDir(), name)
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		w.Fatal(err)
	}
	return name
}

func (w *shop) file(events []event) string {
	lines := []string{strings.Join(w.names[:], ",") + ",y,w"}
	for _, e := range events {
		lines = append(lines, fmt.Sprintf("u%d,i%d,%d,%g,%g", e.user, e.item, e.price, e.label, e.weight))
	}
	return w.write("events.csv", strings.Join(lines, "\n"))
}

// train returns the working directory. The statistic of a rare cross is the quickest way for a label to leak.
func (w *shop) train(events []event, flags ...string) string {
	file := w.write("job.yaml", fmt.Sprintf(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: truth}, spec: {
  data: {format: csv, train: [%q], %s, weight: w, holdout: {valid: 0.15, test: 0.25},
    fields: [{name: %s}, {name: %s}, {name: %s, type: numeric, transform: quantile, bins: 4}, {name: pair, cross: [%[3]s, %[4]s], statistic: target}]},
  model: {hidden: [16], embedding_dim: 4}, cluster: {workers: 1, ps: 1, shards: 1}}}`, w.file(events), w.task, w.names[0], w.names[1], w.names[2]))
	dir := filepath.Join(w.TempDir(), "run")
	process.CLI(w.T, 0, slices.Concat([]string{"run", "--workdir", dir, "--page", "off", "--insecure"}, (&drawn.Job{File: file}).Args(w.sets...), flags)...)
	return dir
}

// verdict has the log loss or the squared error on fresh records and as reported, and the mean prediction over the mean label.
type verdict struct {
	hash                         string
	fresh, reported, calibration float64
}

func (w *shop) judge(dir string, fresh []event) (v verdict) {
	var result struct {
		Hash    string `json:"model_hash"`
		Metrics map[string]struct {
			LogLoss float64
			Values  struct{ RMSE float64 }
		}
	}
	if text, err := os.ReadFile(filepath.Join(dir, "result.json")); err != nil || json.Unmarshal(text, &result) != nil {
		w.Fatalf("read the result: %v", err)
	}
	v.hash, v.reported = result.Hash, result.Metrics["test"].LogLoss
	p, labels := predict(w.T, filepath.Join(dir, "artifact"), w.file(fresh)), 0.0
	for i, e := range fresh {
		switch labels += e.label; w.task {
		case truthTasks[0]:
			v.fresh, v.calibration = v.fresh-math.Log(1-math.Abs(e.label-p[i])), v.calibration+p[i]
		case truthTasks[1]:
			v.fresh, v.calibration, v.reported = v.fresh+math.Pow(e.label-p[i], 2), v.calibration+p[i], math.Pow(result.Metrics["test"].Values.RMSE, 2)
		default:
			v.fresh, v.calibration = v.fresh-math.Log(p[3*i+int(e.label)]), v.calibration+p[3*i+1]+2*p[3*i+2]
		}
	}
	v.fresh, v.calibration = v.fresh/float64(len(fresh)), v.calibration/labels
	return v
}

// change trains on the same events in another form.
type change struct {
	name string
	// exact says that not a bit may change. Scattered copies can only be found among distinct records, and merging needs equal ones.
	exact, copies, merges bool
	train                 func(w *shop, events []event) (dir string)
}

// rewritten trains on what a function makes of each event.
func rewritten(f func(w *shop, e event) []event) func(*shop, []event) string {
	return func(w *shop, events []event) string {
		var all []event
		for _, e := range events {
			all = append(all, f(w, e)...)
		}
		return w.train(all)
	}
}

func (e event) weighing(weight float64) []event { e.weight = weight; return []event{e} }

var neutralChanges = []change{
	{name: "scale the weights", exact: true, train: rewritten(func(_ *shop, e event) []event { return e.weighing(1.0 / (1 << 30)) })},
	{name: "add records of weight 0", exact: true, train: rewritten(func(w *shop, e event) []event {
		return []event{e, {user: 999, item: e.item, price: 1e6, label: 1}}[:1+w.IntN(80)/79] // they still fit one block
	})},
	{name: "sample and reweigh", train: rewritten(func(w *shop, e event) []event {
		if e.label == 0 {
			return e.weighing(3)[:w.IntN(3)/2]
		}
		return e.weighing(1)
	})},
	{name: "oversample and reweigh", copies: true, train: rewritten(func(_ *shop, e event) []event {
		times := 1 + 2*min(1, e.label)
		return slices.Repeat(e.weighing(1/times), int(times))
	})},
	{name: "merge equal rows", merges: true, train: func(w *shop, events []event) string {
		var merged []event
		at := map[event]int{}
		for _, e := range events {
			if at[e] == 0 {
				merged = append(merged, e.weighing(0)...)
				at[e] = len(merged)
			}
			merged[at[e]-1].weight++
		}
		return w.train(merged)
	}},
	{name: "duplicate, reorder and rename", copies: true, train: func(w *shop, events []event) string {
		events, w.names = slices.Repeat(events, 2), [3]string{"visitor", "product", "cost"}
		w.Shuffle(len(events), func(i, j int) { events[i], events[j] = events[j], events[i] })
		return w.train(events)
	}},
	{name: "overlap days and correct a label", train: func(w *shop, events []event) string {
		dir := w.train(events[:6000])
		for _, first := range []int{1000, 2000} {
			events[first+50].label = events[first].label
			dir = w.train(events[first:first+6000], "--from", dir)
		}
		return dir
	}},
}

func TestReportedScoresAreThoseOfFreshRecords(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for number := range *truthRounds * len(neutralChanges) {
		c := neutralChanges[number%len(neutralChanges)]
		t.Run(fmt.Sprint(number, " ", c.name), func(t *testing.T) {
			t.Parallel()
			w := drawShop(t, number, c)
			events, fresh := w.events(8000), w.events(10000)
			plain := w.judge(w.train(events), fresh)
			changed := w.judge(c.train(w, events), fresh)
			t.Logf("plain %+.4v, changed %+.4v", plain, changed)
			// The margins are about three standard errors of the holdouts.
			for _, v := range []verdict{plain, changed} {
				if math.Abs(v.reported/v.fresh-1) > 0.1 || math.Abs(v.calibration-1) > 0.12 {
					t.Errorf("the report or the calibration is wrong: %+v", v)
				}
			}
			if changed.fresh > 1.06*plain.fresh || c.exact && changed.hash != plain.hash {
				t.Error("the change has cost accuracy, or changed the model")
			}
		})
	}
}
