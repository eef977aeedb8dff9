//go:build linux

package invariants

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// steady returns a kind whose items never change, so an update has nothing to gain that could hide its harm. Most items are alike,
// so the scores of a few held-out records often lie close together, and far from the mean.
func steady(flags string, label func(*impression) []float64) jobKind {
	return jobKind{flags, func(r *impression) []float64 {
		item := r.IntN(30)
		r.cells["item"] = fmt.Sprint("i", item)
		r.logit = 2.4 + effect(r.cells["site"])/10
		if item < 9 {
			r.logit -= 3.2
		}
		return label(r)
	}}
}

// spend is an amount that is mostly zero.
func (r *impression) spend() []float64 {
	buys := 0.2 / (1 + math.Exp(-r.logit))
	r.cells["spend"] = "0"
	if r.Float64() < buys {
		r.cells["spend"] = fmt.Sprintf("%.2f", 40*r.ExpFloat64())
	}
	return []float64{40 * buys}
}

// updater trains a model on a first file, and updates it with each later one. It returns where the newest model is.
type updater func(file string) (model string)

func byWarmStarts(t *testing.T, flags ...string) updater {
	last := ""
	return func(file string) string {
		t.Helper()
		workdir := filepath.Join(t.TempDir(), "run")
		args := []string{"run", file, "--workdir", workdir, "--workers", "1", "--shards", "1", "--page", "off"}
		if last == "" {
			args = append(args, flags...)
		} else {
			args = append(args, "--from", last, "--fail-on-gate=false") // a jump of the rate is an unusual day
		}
		process.CLI(t, 0, args...)
		last = workdir
		return last
	}
}

func byNightlyRuns(t *testing.T, flags ...string) updater {
	table, workdir := t.TempDir(), filepath.Join(t.TempDir(), "run")
	return func(file string) string {
		t.Helper()
		written := time.Now().Add(-time.Hour) // or the run would wait for the file to stop growing
		if err := os.Chtimes(file, written, written); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(file, filepath.Join(table, filepath.Base(file))); err != nil {
			t.Fatal(err)
		}
		args := []string{"run", table, "--follow", "--once", "--workdir", workdir, "--workers", "1", "--shards", "1", "--page", "off"}
		process.CLI(t, 0, append(args, flags...)...)
		return filepath.Join(workdir, "models")
	}
}

// loss compares a prediction with the true mean of its label.
type loss func(got, want float64) float64

var (
	squaredError loss = func(got, want float64) float64 { return math.Pow(got-want, 2) }
	// tweedieDeviance has the power 1.5, with which a mostly zero amount is trained.
	tweedieDeviance loss = func(got, want float64) float64 {
		return 4 * math.Pow(math.Sqrt(want)-math.Sqrt(got), 2) / math.Sqrt(got)
	}
)

// unexplained returns the loss of the predictions, divided by the loss of the best constant prediction.
func (l loss) unexplained(got, truth []float64, records int) float64 {
	outputs := len(truth) / records
	means := make([]float64, outputs)
	for i, want := range truth {
		means[i%outputs] += want / float64(records)
	}
	var wrong, constant float64
	for i, want := range truth {
		wrong += l(got[i], want)
		constant += l(means[i%outputs], want)
	}
	return wrong / constant
}

// Whatever the size of a day, no update on sound records leaves the model clearly worse than it was without updates.
func TestUpdatesOfAnySizeDoNoHarm(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	kinds := map[string]jobKind{
		"click":   steady("--label clicked", (*impression).click),
		"amount":  steady("--label amount", (*impression).amount),
		"spend":   steady("--label spend", (*impression).spend),
		"classes": steady("--label outcome", jobKinds["classes"].label),
	}
	updaters := map[string]func(*testing.T, ...string) updater{"from": byWarmStarts, "follower": byNightlyRuns}
	life := func(t *testing.T, kind, way string, perDay int) {
		t.Run(fmt.Sprintf("%s_%d_%s", kind, perDay, way), func(t *testing.T) {
			t.Parallel()
			k := kinds[kind]
			l := squaredError
			if kind == "spend" {
				l = tweedieDeviance
			}
			updatesDoNoHarm(t, k, l, updaters[way](t, strings.Fields(k.flags)...), perDay)
		})
	}
	for way := range updaters {
		life(t, "click", way, 20)
	}
	t.Run("others", func(t *testing.T) {
		tier.Long(t)
		for way := range updaters {
			for kind := range kinds {
				for _, perDay := range []int{20, 200, 2000} {
					if kind != "click" || perDay != 20 {
						life(t, kind, way, perDay)
					}
				}
			}
		}
	})
}

func updatesDoNoHarm(t *testing.T, k jobKind, l loss, update updater, perDay int) {
	const historyRecords, freshRecords = 8000, 1000
	// An update may give up a tenth of what the true means gain over a constant, in the loss that the model is trained on.
	// For spend, that is less than the sampling noise of the first model: the means of 30 items, estimated from 8,000
	// records, cost about a quarter of that gain.
	const margin = 0.1
	days := historyRecords / perDay
	updates := map[int]int{20: 10, 200: 6, 2000: 3}[perDay]
	history, _, _ := k.days(t, 1, days, perDay)
	fresh, _, truth := k.days(t, days+updates+1, 1, freshRecords)
	first := l.unexplained(predict(t, update(history), fresh), truth, freshRecords)
	errors := []float64{first}
	for day := days + 1; day <= days+updates; day++ {
		today, _, _ := k.days(t, day, 1, perDay)
		now := l.unexplained(predict(t, update(today), fresh), truth, freshRecords)
		if !(now < first+margin) {
			t.Errorf("after update %d the model has %.3f of a constant's loss, and without updates %.3f", day-days, now, first)
		}
		errors = append(errors, now)
	}
	t.Logf("the models have %.3f of a constant's loss", errors)
	if errors[updates] == first {
		t.Error("the updates have given no new model")
	}
}

// The odds of a click fall to a fifth, on days whose holdout has about 30 records.
func TestSmallUpdatesFollowAJumpOfTheRate(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	before := steady("", (*impression).click)
	after := steady("", func(r *impression) []float64 {
		r.logit -= 1.6
		return r.click()
	})
	update := byWarmStarts(t, "--set", "train.epochs=3")
	history, _, _ := before.days(t, 1, 15, 300)
	model := update(history)
	for day := 16; day <= 17; day++ {
		today, _, _ := after.days(t, day, 1, 300)
		model = update(today)
	}
	after.judge(t, model+"/artifact", 18)
}

func TestAnUpdateWithoutAHeldOutRecordTrains(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	k := steady("", (*impression).click)
	history, _, _ := k.days(t, 1, 4, 1000)
	first := byWarmStarts(t, "--set", "train.epochs=3")(history)
	fresh, _, truth := k.days(t, 7, 1, 500)
	// The second holdout has records to test on, which the final stage then learns.
	for i, holdout := range []string{"{valid: 0.0001}", "{valid: 0.0001, test: 0.5}"} {
		today, _, _ := k.days(t, 5+i, 1, 8)
		workdir := filepath.Join(t.TempDir(), "run")
		stdout, stderr := process.CLI(t, 0, "run", today, "--from", first, "--workdir", workdir, "--page", "off", "--set", "data.holdout="+holdout)
		if said := stdout + stderr; !strings.Contains(said, "has drawn none") {
			t.Errorf("the run does not say that it has no validation:\n%s", said)
		}
		was, now := squaredError.unexplained(predict(t, first, fresh), truth, 500), squaredError.unexplained(predict(t, workdir, fresh), truth, 500)
		if now == was || !(now < 0.25) {
			t.Errorf("the update misses %.3f of the variance, and the model before it %.3f", now, was)
		}
		first = workdir
	}
}
