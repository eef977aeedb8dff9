package explain

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/cost"
)

// usefulGain is how many times as fast a training must become for twice the workers to be of use.
const usefulGain = 1.25

// writeTime reports how fast the job would train, how many workers are of use, and how long it all takes. sized says
// that the rows of the tables are known.
func writeTime(w io.Writer, j *job.Job, size job.Size, sized bool) error {
	m := cost.Typical()
	m.Cores = cmp.Or(size.Cores, m.Cores)
	m.ServerCores = cmp.Or(size.ServerCores, m.Cores)
	if err := writeSpeed(w, j, m, size.Records); err != nil {
		return err
	}
	if err := writeWorkers(w, j, m, size.Records); err != nil || size.Records <= 0 {
		return err
	}
	t, err := times(j, m, size, sized)
	if err != nil {
		return err
	}
	checkpoints := "checkpoints " + roughly(t.checkpoints)
	if !sized {
		checkpoints = "checkpoints not counted without --rows"
	}
	fmt.Fprintf(w, "# time of the job on its own cluster, estimated: %s (first pass %s, steps %s, validations and tests %s, %s)\n",
		roughly(t.firstPass+t.steps+t.evaluations+t.checkpoints), roughly(t.firstPass), roughly(t.steps), roughly(t.evaluations), checkpoints)
	return nil
}

// roughly rounds up to whole seconds.
func roughly(seconds float64) string {
	const century = 100 * 365 * 24 * 3600 // a Duration holds little more
	return ((1 + time.Duration(min(seconds, century))) * time.Second).String()
}

// trainingSeconds estimates all steps of a training on so many records, or without records one full batch.
func trainingSeconds(j *job.Job, m cost.Machines, records int64, workers int) (seconds float64, err error) {
	stages := []job.BatchStage{{Batch: j.Spec.Train.BatchSize, Steps: 1}}
	if records > 0 {
		stages = j.BatchStages(records)
	}
	for _, stage := range stages {
		with := *j
		with.Spec.Train.BatchSize = stage.Batch
		step, err := cost.StepOf(&with, m, workers, j.Spec.Cluster.PS, j.Spec.Cluster.Shards)
		if err != nil {
			return 0, err
		}
		seconds += float64(float64(stage.Steps) * step.Seconds)
	}
	return seconds, nil
}

// writeWorkers reports how many workers are of use, and how long they would train.
func writeWorkers(w io.Writer, j *job.Job, m cost.Machines, records int64) error {
	alone, err := trainingSeconds(j, m, records, 1)
	if err != nil {
		return err
	}
	useful, seconds := 1, alone
	for useful < j.Spec.Train.Lanes {
		more := min(2*useful, j.Spec.Train.Lanes)
		doubled, err := trainingSeconds(j, m, records, more)
		if err != nil {
			return err
		}
		if doubled*usefulGain > seconds {
			break
		}
		useful, seconds = more, doubled
	}
	fmt.Fprintf(w, "# workers of use with these machines: %d, at %.0f %% efficiency; twice as many would gain less than %.0f %%\n",
		useful, 100*alone/seconds/float64(useful), 100*(usefulGain-1))
	if records > 0 {
		fmt.Fprintf(w, "# time of all steps with so many, estimated: %s\n", roughly(seconds))
	}
	return nil
}

// jobTimes are the seconds of the parts of a job that trains all its epochs.
type jobTimes struct{ firstPass, steps, evaluations, checkpoints float64 }

// times estimates them on the job's own cluster. Checkpoints count only if it is sized.
func times(j *job.Job, m cost.Machines, size job.Size, sized bool) (t jobTimes, err error) {
	records := size.Records
	d := &j.Spec.Data
	k := j.Spec.Cluster
	c, err := cost.Of(j, k.Workers, k.PS, k.Shards)
	if err != nil {
		return t, err
	}
	held := map[string]int64{"valid": d.ExpectedRecords("valid", records), "test": d.ExpectedRecords("test", records)}
	all := records + held["valid"] + held["test"]
	readers := k.Workers
	if records <= d.ShuffleWindowRows { // each worker reads everything
		readers = 1
	}
	t.firstPass = cost.FirstPass(c, m, all, readers)

	if t.steps, err = trainingSeconds(j, m, records, k.Workers); err != nil {
		return t, err
	}
	if final := j.Spec.Train.FinalStage; final != nil {
		perRecord := t.steps / float64(records) / float64(j.Spec.Train.Epochs)
		for _, split := range j.FinalSplits() {
			t.steps += float64(perRecord * float64(held[split]*int64(final.Epochs)))
		}
	}

	score := func(times int, scored, of int64, spread bool) {
		decoded := scored
		if spread && of > 0 { // they lie among the training records
			decoded = int64(float64(scored) / float64(of) * float64(all))
		}
		t.evaluations += float64(float64(times) * cost.Evaluation(c, m, scored, decoded, k.Workers))
	}
	spread := d.Holdout.Random()
	monitored := held["valid"]
	if most := j.Spec.Train.Monitor.Records; most > 0 {
		monitored = min(monitored, most)
	}
	validations := j.Spec.Train.Epochs * j.Spec.Train.Monitor.PerEpoch
	score(validations, monitored, held["valid"], spread && d.Holdout.Validates())
	if monitored < held["valid"] || j.Spec.Calibration.Method == job.CalibrationPlatt {
		score(1, held["valid"], held["valid"], spread && d.Holdout.Validates())
	}
	tests := 1
	if len(j.FinalSplits()) > 0 && j.TestsAtEnd() {
		tests = 2
	}
	score(tests, held["test"], held["test"], spread && d.Holdout.Tests())
	if d.InTime() {
		score(1, records, records, false)
	}

	if !sized {
		return t, nil
	}
	whole, err := j.MemoryFor(size, k.Shards, k.Replicas) // each of so many servers has all shards
	if err != nil {
		return t, err
	}
	t.checkpoints = float64(awaitedCheckpoints(j) * cost.Checkpoint(c, m, whole.Rows+whole.Counts+whole.Dense, k.PS))
	return t, nil
}

// awaitedCheckpoints is for how many checkpoints of the final size the job stands still, if every validation is the best so far.
// Periodic ones are written beside the training.
func awaitedCheckpoints(j *job.Job) (n float64) {
	t := &j.Spec.Train
	final := len(j.FinalSplits()) > 0
	switch {
	case t.RestoreBest: // the tables grow throughout the first epoch
		n = float64(t.Epochs*t.Monitor.PerEpoch) - float64(t.Monitor.PerEpoch-1)/3
	case final || j.Spec.Checkpoint.AtEnd:
		n = 1
	}
	if final { // the servers form its tables, and write them at its end
		n += 2
	}
	return n
}
