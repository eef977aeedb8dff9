//go:build linux

package invariants

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// An update calibrates on a random tenth of its day, and trains on that last. The level must still be that of the whole day,
// to within less than the chance of its 160 clicks, which is 8 %. That of the tenth is 25 %.
func TestAnUpdateHasTheLevelOfItsWholeDay(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	rare := jobKind{label: func(r *impression) []float64 {
		r.logit -= 2
		return r.click()
	}}
	history, _, _ := rare.days(t, 1, 3, 1500)
	last := process.StartRun(t, nil, "run", history, "--set", "train.epochs=2")
	last.Result(process.Limit)
	for day := 4; day <= 6; day++ {
		today, records, _ := rare.days(t, day, 1, 2000)
		last = process.StartRun(t, nil, "run", today, "--from", last.Workdir)
		last.Result(process.Limit)
		var predicted, clicks float64
		for i, p := range predict(t, last.Workdir, today) {
			predicted += p
			clicks += float64(records[i]["clicked"].(int))
		}
		if math.Abs(predicted/clicks-1) > 0.05 {
			t.Errorf("day %d has %.0f clicks, and the update predicts %.1f", day, clicks, predicted)
		}
	}
}

// The rate falls while a column is absent. Its missing value must not take that change away when the column comes back.
func TestTheLevelStaysWhenAColumnComesBack(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	dir, r := t.TempDir(), rand.New(rand.NewPCG(1, 2))
	write := func(name string, logit float64, topics bool) string {
		text := []byte("label,site,topic\n")
		for range 6000 {
			site, topic := r.IntN(8), r.IntN(12)
			label := 0
			if r.Float64() < 1/(1+math.Exp(-logit-0.3*float64((site+topic)%3-1)-0.1*float64(site))) {
				label = 1
			}
			text = fmt.Appendf(text, "%d,s%d,", label, site)
			if topics {
				text = fmt.Appendf(text, "t%d", topic)
			}
			text = append(text, '\n')
		}
		return writeIn(t, dir, name, text)
	}
	job := writeIn(t, dir, "job.yaml", []byte(`apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: topics}
spec:
  defaults: 2
  data:
    format: csv
    train: [first.csv]
    holdout: {valid: 0.1}
    fields: [{name: site}, {name: topic}, {name: rate, cross: [site, topic], statistic: target}]
  model: {name: deepfm}
  train: {epochs: 4, final_stage: {}}
  gate: {enabled: false}
`))
	write("first.csv", -1, true)
	first := process.StartRun(t, nil, "run", job)
	first.Result(process.Limit)
	without, with := write("without.csv", -2.2, false), write("with.csv", -2.2, true)
	update := process.StartRun(t, nil, "run", job, "--from", first.Workdir, "--set", "data.train=[without.csv]")
	update.Result(process.Limit)
	clicks := func(model, file string) (sum float64) {
		for _, p := range predict(t, model, file, "--allow-empty", "topic") {
			sum += p
		}
		return sum
	}
	before := clicks(first.Workdir, with) / clicks(first.Workdir, without)
	after := clicks(update.Workdir, with) / clicks(update.Workdir, without)
	t.Logf("the column multiplies the predictions by %.2f before the update, and by %.2f after it", before, after)
	if math.Abs(after/before-1) > 0.15 {
		t.Error("the missing value has taken a part of the change")
	}
}

func writeIn(t *testing.T, dir, name string, text []byte) string {
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
