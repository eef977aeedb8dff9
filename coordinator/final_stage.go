package coordinator

import (
	"cmp"
	"slices"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// The final stage trains on the held-out records, after the model has been scored on them. The checkpoint of that measured
// model is kept, because budgets, the gate and the report need a model that has not seen those records. The stage is a warm
// start from it, with optimizers of its own, so the tables are formed anew. Test files are scored again at its end.

// finalRecords returns how many records the final stage of a job has, and their share of positives if that is known.
func (p *position) finalRecords(j *job.Job) (records int64, positives float64) {
	if j.Spec.Data.Events != nil {
		return cmp.Or(p.rows(job.SplitNewest), p.rows(splitTrain)), -1
	}
	for _, s := range p.status.GetSplits() {
		if slices.Contains(j.FinalSplits(), s.GetSplit()) {
			records += int64(s.GetRows())
			positives += float64(s.GetPositives() * float64(s.GetRows()))
		}
	}
	return records, positives / float64(max(records, 1))
}

// hasFinalStage reports whether the job asks for the stage, and has records for it. The holdout of a small update may have drawn none.
func (r *run) hasFinalStage() bool {
	records, _ := r.position.finalRecords(r.job)
	return len(r.job.FinalSplits()) > 0 && records > 0
}

// finalJob returns the job by which the stage trains, given that of the measured model.
func (p *position) finalJob(measured *job.Job) *job.Job {
	records, positives := p.finalRecords(measured)
	return measured.InFinalStage(p.Start, records, positives)
}

// firstStop is the step up to which the final stage of a position trains at first.
func (r *run) firstStop(p *position) uint64 {
	return p.Start + uint64(p.sequence(p.finalJob(r.job)).Stop(0))
}

// checkpointOf returns a checkpoint of the model that training has ended with, or nil while that is being written.
func (r *run) checkpointOf(step uint64) *proto.CheckpointInfo {
	if best := r.best(); best != nil && best.GetStep() == step {
		return best
	}
	return r.checkpoints.at(step)
}

// enterFinalStage changes a position to the start of the stage, at the step of the measured model. Its checkpoint may be nil.
func (r *run) enterFinalStage(p *position, step uint64, measured *proto.CheckpointInfo) {
	s := p.status
	records, _ := p.finalRecords(r.job)
	s.FinalStage = &proto.FinalStage{Measured: measured.GetLocation(), Records: uint64(records), StepsBefore: s.GetStep(), SamplesBefore: r.samples(s.GetStep())}
	if measured != nil {
		p.pin(step)
	}
	p.Start, p.Factor = step, 1
	stage := p.finalJob(r.job)
	if r.job.Spec.Data.Events != nil && stage.Spec.Train.FinalStage != nil { // its optimizers stay as they are
		p.Factor = stage.Spec.Train.FinalStage.RateFactor
	}
	s.FinalStage.Epochs, s.Epoch, s.LearningRateFactor = uint64(stage.Spec.Train.Epochs), max(1, s.GetEpoch()), p.Factor
	s.Step, s.FirstStep, s.Steps = step, step, step+uint64(p.sequence(stage).Steps())
}

// beginFinalStage forms the tables for the stage, from the model of a step.
func (l *leader) beginFinalStage(r *run, now time.Time, step uint64, keep func(p *position)) *write {
	measured := r.checkpointOf(step)
	if a := r.checkpoints.attempt; measured == nil || a != nil && !a.reached.IsZero() {
		return nil
	}
	from := originOf(measured)
	from.WarmStart, from.Version = true, step
	next := r.position.clone()
	r.enterFinalStage(next, step, measured)
	then := stageFinalTraining.at(r.firstStop(next))
	return r.staged(l.reform(r, now, from, then, keep, func(p *position) { r.enterFinalStage(p, step, measured) }))
}

// nextInFinalStage is next for the three stages that make up the final one.
func (l *leader) nextInFinalStage(r *run, now time.Time, score *proto.Score, keep func(p *position)) *write {
	switch current := r.position.stage(); {
	case r.position.LastStep < r.position.status.GetSteps():
		return l.move(r, now, r.train)
	case current == stageFittingLevel:
		// The last checkpoint waits until the level is stored, so the job returns to a training that has no steps left.
		keepLevel := func(p *position) { p.status.FinalStage.Level = score.GetCalibration() }
		return l.move(r, now, keepLevel, stageFinalTraining.enter)
	case r.awaitsLevel():
		return l.move(r, now, stageFittingLevel.enter)
	case current == stageFinalTraining && r.job.TestsAtEnd() && r.rows(splitTest) > 0:
		return l.move(r, now, stageFinalTesting.enter)
	}
	return l.finish(r, now, keep)
}

// staged adds to a write that the run is prepared for the stage that it begins.
func (r *run) staged(w *write) *write {
	return w.then(func() {
		if err := r.setStage(); err != nil {
			r.fail(false, "%v", err)
		}
	})
}

// seenSplits names the held-out splits with records that the final stage of an earlier model has trained on, and the empty ones.
func seenSplits(data *proto.DataReport) (names []string) {
	for _, s := range data.GetSplits() {
		if s.GetSeen() {
			names = append(names, s.GetSplit())
		}
	}
	return names
}
