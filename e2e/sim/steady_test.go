package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// Compare lets every retrained model win.
func (f *following) Compare(context.Context, string, *job.Job, string) (bool, string, error) {
	return true, "it always wins", nil
}

// writeVisits writes ten days. Each has 30 users of its own and the same 5 items.
func writeVisits(t *testing.T) (files []string) {
	dir := t.TempDir()
	rng := rand.New(rand.NewPCG(7, 7))
	for day := range 10 {
		b := []byte("label,day,user,item\n")
		for i := range 60 {
			b = fmt.Appendf(b, "%d,2026-03-%02d,%d,%d\n", rng.IntN(2), 1+day, 100*day+i/2, i%5)
		}
		files = append(files, filepath.Join(dir, fmt.Sprintf("day-%d.csv", day)))
		must(t, os.WriteFile(files[day], b, 0o600))
	}
	return files
}

// steadily makes a job with a final stage, whose ids expire after five days.
func steadily(retrainShare float64) func(*job.Job) {
	return func(j *job.Job) {
		j.Spec.Data.Fields = []job.Field{{Name: "user"}, {Name: "item"}, {Name: "rate", Column: "item", Statistic: "target"}}
		j.Spec.Data.Holdout = &job.Holdout{Valid: 0.2}
		j.Spec.Train.FinalStage = &job.FinalStage{}
		j.Spec.Embedding.MinCount = 0
		j.Spec.Embedding.ExpireSteps = 0
		j.Spec.Updates = &job.Updates{TimeColumn: "day", ExpireDays: new(5), RetrainShare: &retrainShare}
	}
}

// A follower has the rows of the same days, whether it retrains or not. Increments, faults and a rollback change no model.
func TestAFollowerReachesASteadyState(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	files := writeVisits(t)
	known := newTruth()
	known.branches = true // a retrained model has the same steps again
	var want []string
	for _, share := range []float64{0, 0.6} {
		check := schedule{meanwhile: func(c *cluster, f *following) {
			until(progressLimit, func() bool { return len(f.published()) == len(files) })
			f.mu.Lock()
			defer f.mu.Unlock()
			increments := 0
			for day, m := range f.manifests {
				if users := m.Rows() - f.manifests[0].Rows() + 30; users != 30*uint64(min(day+1, 6)) {
					c.wrong.Errorf("share %v, day %d: %d users have rows", share, day, users)
				}
				if m.Incremental() {
					increments++
				}
			}
			if increments < 2 {
				c.wrong.Errorf("share %v: %d models are incremental", share, increments)
			}
		}}
		got := follow(t, files, 0, check, known, 1, steadily(share))
		if slices.Equal(got, want) {
			t.Error("retraining changes nothing")
		}
		want = got
	}
	rollBack := schedule{meanwhile: func(c *cluster, f *following) {
		until(progressLimit, func() bool { return len(f.published()) == 4 }) // which continues from a retrained one
		time.Sleep(500 * time.Millisecond)                                   // of virtual time, in which that is deleted
		f.mu.Lock()
		f.hashes = f.hashes[:3]
		f.mu.Unlock()
		if _, err := c.ctl.Follow(context.Background(), &proto.FollowRequest{BackTo: 3, Retry: []string{"*"}}); err != nil {
			c.wrong.Errorf("roll back: %v", err)
		}
	}}
	if got := follow(t, files, 0, rollBack, known, 1<<40, steadily(0.6)); !slices.Equal(got, want) {
		t.Errorf("with a rollback and without increments: models %v, want %v", got, want)
	}
	for i := range uint64(seriesOf(t)+9) / 10 {
		s := scheduleOf(t, *first+i)
		if got := follow(t, files, *first+i, s, known, 1, steadily(0.6)); !slices.Equal(got, want) {
			t.Errorf("seed %d: models %v, want %v\n%v", *first+i, got, want, s)
		}
	}
}
