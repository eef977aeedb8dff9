package job

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// walk returns the positions that each lane reads, the size of each step, and the samples before each stop.
func walk(t *rapid.T, s *Sequence) (lanes [][][2]int64, sizes, stops []int64) {
	lanes = make([][][2]int64, s.lanes)
	for step := int64(1); step <= s.Steps(); step++ {
		size, read := s.Samples(step)-s.Samples(step-1), int64(0)
		for lane := range lanes {
			epoch, lo, hi, batch := s.Lane(step, lane)
			if read += hi - lo; batch != size {
				t.Fatalf("step %d has %d samples, and lane %d says %d", step, size, lane, batch)
			}
			for ; lo < hi; lo++ {
				lanes[lane] = append(lanes[lane], [2]int64{epoch, lo})
			}
		}
		if sizes = append(sizes, size); read != size || size == 0 {
			t.Fatalf("step %d has %d samples, and its lanes read %d", step, size, read)
		}
		if s.Stop(step-1) == step {
			stops = append(stops, s.Samples(step))
		}
	}
	return lanes, sizes, stops
}

func TestAGrowingBatchKeepsTheOrderAndTheValidations(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		draw := func(name string, least, most int) int { return rapid.IntRange(least, most).Draw(t, name) }
		lanes, doublings, steps := draw("lanes", 1, 5), draw("doublings", 1, 4), draw("steps", 1, 9)
		batch := draw("batch", lanes<<doublings, 100)
		parts := rapid.SliceOfN(rapid.Int64Range(0, 300), 1, 3).Draw(t, "parts")
		parts[0] += int64(steps * batch)
		j := &Job{Spec: Spec{Train: Train{Epochs: draw("epochs", 1, 2), BatchSize: batch, Lanes: lanes, Monitor: Monitor{PerEpoch: draw("validations", 1, 9)}}}}
		wantRead, _, wantStops := walk(t, j.Sequence(parts...))

		j.Spec.Train.BatchDoublings, j.Spec.Train.BatchDoublingSteps = int64(doublings), int64(steps)
		read, sizes, stops := walk(t, j.Sequence(parts...))
		if !slices.EqualFunc(read, wantRead, slices.Equal) || !slices.Equal(stops, wantStops) {
			t.Fatalf("the lanes read %v and stop at %v, want %v and %v", read, stops, wantRead, wantStops)
		}
		for _, stage := range j.BatchStages(parts[0])[:doublings] {
			for _, size := range sizes[:stage.Steps] {
				if off := int(size) - stage.Batch; max(off, -off) > lanes { // every lane is rounded
					t.Fatalf("a step of %+v has %d samples", stage, size)
				}
			}
			sizes = sizes[stage.Steps:]
		}
		if j.Sequence(parts...).Check() != nil || j.Sequence(0, int64(steps*batch-1), 1000).Check() == nil {
			t.Fatal("the first file with records must hold the growth")
		}
	})
}

func TestWhatAGrowingBatchExcludes(t *testing.T) {
	for set, want := range map[string]string{"mode=async": "mode async", "average_weights=true": "average_weights", "batch_size=16": "would have 2 records", "batch_doubling_steps=0": "is required"} {
		_, err := Parse("f", []byte(bare), []string{"spec.train.batch_doublings=3", "spec.train.batch_doubling_steps=5", "spec.train." + set})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", set, err)
		}
	}
}

func TestTheDefaultsOfALargeJob(t *testing.T) {
	const records = 1_000_000_000
	wide := []string{"spec.model.hidden=[400, 400, 400]", withPlace}
	j := mustParse(t, "f", bare, wide...).ForRows(records)
	want := []BatchStage{{16384, 128}, {32768, 64}, {65536, 64}, {131072, 64}, {262144, 3751}}
	if got, train := j.BatchStages(records), j.Spec.Train; !slices.Equal(got, want) || train.Lanes != 64 || j.Depth() != 2 || train.Transfer != "bf16-rows" {
		t.Errorf("stages %v of %+v", got, train)
	}
	for _, epochs := range []int{1, 3} {
		longer := j.ForEpochs(epochs)
		if o := longer.Spec.Train.Optimizer; o.WarmupSteps+o.DecaySteps != longer.Steps(records)+int64(epochs) {
			t.Errorf("%d steps have the schedule %+v", longer.Steps(records), o)
		}
	}
	for set, grows := range map[string]bool{"train.noise_scale=1": true, "train.batch_size=1048576": true, "train.batch_doublings=0": false, "train.mode=async": false,
		"train.average_weights=true": false, "train.optimizer.name=adagrad": false, "data.order=time": false, "from.model=m": false, "defaults=none": false} {
		const least = largeRecords + 1
		j := mustParse(t, "f", bare, append(wide, "spec."+set)...).ForRows(least)
		if err := errors.Join(j.Validate(), j.Sequence(least).Check()); err != nil || grows != (j.Growth().Doublings > 0) {
			t.Errorf("%s: %+v, %v", set, j.Growth(), err)
		}
	}
}
