package job

import (
	"encoding/base64"
	"strings"
	"testing"
)

// updateOf settles an update of so many records, as a coordinator does.
func updateOf(t *testing.T, before *Job, steps uint64, artifact bool, records int64, sets ...string) (file, settled *Job) {
	t.Helper()
	file = mustParse(t, "f", bare, append(sets, withPlace, "spec.from.model=m", "spec.train.final_stage={}")...)
	next, err := file.GoOn(before, steps, strings.Repeat("0", 32))
	if err != nil {
		t.Fatal(err)
	}
	settled = next.WithEarlierRecords(before, steps, artifact).Resolve(Facts{Records: records, Positives: 0.3})
	if err := settled.Validate(); err != nil {
		t.Fatal(err)
	}
	return file, settled
}

// afterAMillion is a job that learns a million records in 1,000 steps.
func afterAMillion(t *testing.T) *Job {
	return mustParse(t, "f", bare, "spec.train.epochs=1", "spec.train.batch_size=1000").Resolve(Facts{Records: 1_000_000, Positives: 0.3})
}

func TestTheRatesOfAnUpdateFollowItsShareOfTheRecords(t *testing.T) {
	for _, c := range []struct {
		records        int64
		settled, dense float32
	}{{5000, 0.1, 0.0024}, {40_000, 0.2, 0.0048}, {3_000_000, 0.87, 0.012}} {
		_, j := updateOf(t, afterAMillion(t), 1000, false, c.records, "spec.train.epochs=1")
		if train := j.Spec.Train; train.SettledRateFactor != c.settled || train.DenseOptimizer.LearningRate != c.dense {
			t.Errorf("%+v: the factor is %v, and the network's rate %v", c, train.SettledRateFactor, train.DenseOptimizer.LearningRate)
		}
	}
}

func TestAChainOfUpdatesCountsItsRecords(t *testing.T) {
	const batch = "spec.train.batch_size=100"
	_, first := updateOf(t, afterAMillion(t), 1000, false, 10_000, batch)
	_, second := updateOf(t, first, 1100, false, 10_000, batch)

	// An artifact, like a checkpoint of a job whose rows do not count, has only its samples: here 300 of every 4,096 records.
	sample := append([]byte{12, 0}, make([]byte, 6*300)...)
	exported := second.HavingLearned([]string{"earlier:" + base64.RawURLEncoding.EncodeToString(sample), "a mark"})
	_, third := updateOf(t, exported, 1200, true, 10_000, batch)

	for name, c := range map[string]struct {
		job  *Job
		want EarlierRecords
	}{
		"first":         {first, EarlierRecords{Uncounted: 1_000_000, Step: 1000}},
		"second":        {second, EarlierRecords{Uncounted: 1_000_000, Counted: 10_000, Step: 1100}},
		"final stage":   {second.InFinalStage(1190, 1000, 0.3), EarlierRecords{Uncounted: 1_000_000, Counted: 19_000, Step: 1190}},
		"from artifact": {third, EarlierRecords{Uncounted: 300 * 4096}},
	} {
		if got := c.job.Spec.From.Records; !c.job.Settles() || *got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestRowsSettleOnlyInNewUpdatesWithTheRecipe(t *testing.T) {
	before := afterAMillion(t)
	if _, j := updateOf(t, before, 1000, false, 40_000, "spec.defaults=none"); j.Spec.From.Records != nil || j.Spec.Train.SettledRateFactor != 0 {
		t.Errorf("with defaults: none, the job has %+v", j.Spec.From.Records)
	}
	fresh := mustParse(t, "f", bare, withPlace, "spec.train.settled_rate_factor=0.5", "spec.train.final_stage={}").Resolve(Facts{Records: 50_000, Positives: 0.3})
	if fresh.Settles() || fresh.InFinalStage(100, 1000, 0.3).Settles() {
		t.Error("the rows of a training from scratch settle")
	}

	file, now := updateOf(t, before, 1000, false, 40_000)
	released := now.apart()
	released.Spec.From = new(*now.Spec.From)
	released.Spec.From.Records, released.Spec.Train.SettledRateFactor = nil, 0
	for _, stored := range []*Job{now, released} {
		if again := file.AsSubmitted(stored); again.Digest() != stored.Digest() || again.Settles() != (stored == now) {
			t.Errorf("the file differs from the job that has begun: %v", Differences(stored, again))
		}
	}
}

func TestALargeUpdateIsAsFastAsALargeJob(t *testing.T) {
	const records = 200_000_000
	fresh := mustParse(t, "f", bare, withPlace).Resolve(Facts{Records: records, Positives: 0.3})
	_, update := updateOf(t, afterAMillion(t), 1000, false, records)
	got, want := update.Spec.Train, fresh.Spec.Train
	if got.BatchSize != want.BatchSize || got.Lanes != want.Lanes || update.Depth() != fresh.Depth() || got.Transfer != want.Transfer {
		t.Errorf("the update has %+v, and the job from scratch %+v", got, want)
	}
}

func TestAfterAJumpOfTheRateTheBiasMovesFirst(t *testing.T) {
	after := func(positives float64) Train {
		before := mustParse(t, "f", bare).Resolve(Facts{Records: 100_000, Positives: positives})
		_, j := updateOf(t, before, 1000, false, 10_000, "spec.data.valid=[]", "spec.data.holdout.valid=0.1")
		return j.Spec.Train
	}
	steady := after(0.3)
	for positives, jumps := range map[float64]bool{0.15: true, 0.25: false, 0.35: false, 0.6: true} {
		got := after(positives)
		if (got.Optimizer.WarmupSteps > 0) != jumps || (got.BiasLearningRate > steady.BiasLearningRate) != jumps {
			t.Errorf("from a rate of %v to 0.3, the rows warm up for %d steps, and the bias has the rate %v", positives, got.Optimizer.WarmupSteps, got.BiasLearningRate)
		}
	}
}
