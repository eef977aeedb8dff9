//go:build linux

package invariants

import (
	"math"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// An update calibrates on a random tenth of its day, and trains on that last. The level must still be that of the whole day.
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
		if math.Abs(predicted/clicks-1) > 0.025 {
			t.Errorf("day %d has %.0f clicks, and the update predicts %.1f", day, clicks, predicted)
		}
	}
}
