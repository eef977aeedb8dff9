package sim

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto/job"
)

// writeDay writes the data of a day: a quarter of its ids are new, and others gone.
func writeDay(t *testing.T, dir string, day int) string {
	t.Helper()
	rng := rand.New(rand.NewPCG(5, uint64(day)))
	b := []byte("label,size,user,item\n")
	for range 160 {
		user, item := 10*day+rng.IntN(40), 10*day+rng.IntN(40)
		b = fmt.Appendf(b, "%d,%.2f,%d,%d\n", (user*item+rng.IntN(3))%2, rng.Float64(), user, item)
	}
	name := filepath.Join(dir, fmt.Sprintf("day-%d.csv", day))
	if err := os.WriteFile(name, b, 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// TestDaysUnderFaults: every day goes on from the model of the day before with a new file, rows come
// and go, and processes, disks and the network fail: the models are those of undisturbed days.
func TestDaysUnderFaults(t *testing.T) {
	tier.CI(t)
	const days = 3
	dir := t.TempDir()
	var files []string
	for day := range days {
		files = append(files, writeDay(t, dir, day))
	}
	// on is a day's job, which goes on from the checkpoint of the day before.
	on := func(day int, before, checkpoints string) func(*cluster) {
		return func(c *cluster) {
			c.change = func(j *job.Job) {
				j.Spec.Data.Train = files[day : day+1]
				j.Spec.Embedding.MinCount, j.Spec.Embedding.ExpireSteps = 2, 16
				j.Spec.Checkpoint = job.Checkpoint{Dir: checkpoints, AtEnd: true, Keep: 100}
				if before != "" {
					j.Spec.From = &job.From{Model: before}
				}
			}
		}
	}
	known := make([]*truth, days)
	before := ""
	for day := range days {
		known[day] = newTruth()
		o := simulate(t, fmt.Sprint("day-", day, "-"), 0, schedule{}, known[day], on(day, before, t.TempDir()))
		known[day].model = o.status.GetModelHash()
		if t.Failed() || len(o.status.GetCheckpoints()) == 0 {
			t.Fatalf("undisturbed day %d: %v", day, o.status)
		}
		before = o.status.GetCheckpoints()[len(o.status.GetCheckpoints())-1].GetLocation()
		if rows, met := o.status.GetTables()[0].GetRows(), uint64(2*(40+10*day)); day == days-1 && rows >= met {
			t.Errorf("%d rows for the %d ids of all days: none has left", rows, met)
		}
	}
	for i := range (seriesOf(t) + 9) / 10 {
		seed := *first + uint64(i)
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			before := ""
			for day := range days {
				s := plan(seed<<8 + uint64(day))
				o := simulate(t, fmt.Sprintf("seed-%d-day-%d-", seed, day), seed, s, known[day], on(day, before, t.TempDir()))
				if got := o.status.GetModelHash(); t.Failed() || got != known[day].model {
					t.Fatalf("day %d: model hash %q, want %q\n%v", day, got, known[day].model, s)
				}
				for _, c := range o.status.GetCheckpoints() {
					if c.GetStep() == o.status.GetStep() {
						before = c.GetLocation()
					}
				}
			}
		})
	}
}
