package coordinator

import (
	"fmt"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator/monitor"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/version"
)

// decide returns the one phase change that is due now, or nil. It changes
// nothing that is stored; the caller holds mu.
func (l *leader) decide(now time.Time) *write {
	l.expire(now)
	if w := l.endReleased(now); w != nil {
		return w
	}
	r := l.active()
	if r == nil {
		l.run = l.hosted()
		l.held = nil
		if w := l.startNext(now); w != nil || l.run == nil || l.run.phase() == proto.Phase_PHASE_FAILED {
			return w
		}
		// The servers still hold the last model, and one with a lost replica never becomes ready.
		// The replicas of a failed job stay as they are, to be looked at.
		return l.moveReplicas(l.run, now)
	}
	l.judgeFailures(r, now)
	l.checkOtherData(r, now)
	if r.fault != nil {
		return l.end(r, now, proto.Phase_PHASE_FAILED, func(p *position) {
			p.status.Error, p.status.ErrorIsInput, p.status.Outage = r.fault.message, r.fault.input, r.fault.outage
			p.status.ErrorCause = r.fault.cause
			p.status.ErrorFile = r.fault.file
			if mixed := l.mixed(now); mixed != "" && !r.fault.input {
				p.status.Error += "; " + mixed
			}
		})
	}
	if w := l.startOver(r, now); w != nil {
		return w
	}
	if w := l.moveReplicas(r, now); w != nil {
		return w
	}
	switch r.position.stage() {
	case stageStarting:
		return l.start(r, now)
	case stageTraining, stageFinalTraining:
		if w := l.reshard(r, now); w != nil {
			return w
		}
		if r.step() < r.position.LastStep {
			return nil
		}
		return l.next(r, now, nil)
	case stageScoringServed, stageScoringFile, stageValidating, stageRevalidating, stageTesting, stageFittingLevel, stageFinalTesting:
		return l.evaluated(r, now)
	case stageFittingBlend:
		return l.blended(r, now)
	case stageSurveying:
		return r.search.surveyed(now)
	case stageSearching:
		return r.search.next(now)
	case stageReshaping:
		return r.search.reshaped(now)
	}
	panic(fmt.Sprintf("coordinator: BUG: active job in phase %s", r.phase()))
}

// next leaves a training or evaluation that is complete. score is what the
// evaluation found, nil after training.
func (l *leader) next(r *run, now time.Time, score *proto.Score) *write {
	more := r.position.LastStep < r.position.status.GetSteps()
	keep := func(p *position) {
		if score != nil {
			p.status.Scores = append(p.status.Scores, score)
		}
	}
	switch r.position.stage() {
	case stageScoringServed:
		smoothing := r.position.Smoothing.After(*r.evaluation.result())
		return l.move(r, now, func(p *position) { p.Smoothing = smoothing }, r.goOn)
	case stageScoringFile:
		return l.move(r, now, keep, r.train)
	case stageTraining:
		if r.rows(splitValid) > 0 && !(more && r.job.Spec.Data.InTime()) {
			return l.move(r, now, stageValidating.enter)
		}
		if more {
			return l.move(r, now, r.goOn)
		}
		return l.close(r, now, nil, keep)
	case stageValidating:
		return l.validated(r, now, score, more)
	case stageRevalidating, stageTesting:
		return l.close(r, now, score, keep)
	case stageFinalTraining, stageFittingLevel, stageFinalTesting:
		return l.nextInFinalStage(r, now, score, keep)
	}
	panic(fmt.Sprintf("coordinator: BUG: nothing follows stage %q", r.position.stage()))
}

// validated judges the training by a validation, and goes on with it if there are more steps and the monitor does not stop it.
func (l *leader) validated(r *run, now time.Time, score *proto.Score, more bool) *write {
	verdict := monitor.Judge(r.job, r.position.status.GetSplits(), append(r.position.stageScores(), score))
	score.Best = verdict.Best == score
	pins := score.Best && r.restoresBest()
	if pins && r.checkpoints.at(r.position.LastStep) == nil {
		return nil // the shards stand still until it is there
	}
	keep := func(p *position) {
		p.status.Scores = append(p.status.Scores, score)
		p.Factor = verdict.Factor
		if more { // the last validation stops nothing
			p.status.Stopped = verdict.Stop
		}
		if pins {
			p.pin(score.GetVersion())
		}
	}
	if more && verdict.Stop == "" {
		return l.move(r, now, keep, r.goOn)
	}
	return l.close(r, now, score, keep)
}

// close does what follows the loop of training: it goes back to the best model, validates that with its calibration and on all
// records, tests it, and begins the final stage or ends the job. It is called again after each of these evaluations.
// A supernet is surveyed instead.
func (l *leader) close(r *run, now time.Time, score *proto.Score, keep func(p *position)) *write {
	if r.position.SearchModel == modelSupernet {
		return r.search.survey(now, keep)
	}
	current := r.position.stage()
	leavesLoop := current == stageTraining || current == stageValidating
	var best *proto.CheckpointInfo
	// The last validation may be the best: then its checkpoint is not pinned yet.
	if leavesLoop && !score.GetBest() {
		best = r.best()
	}
	step := r.position.LastStep
	if best != nil {
		step = best.GetStep()
	}
	then := stageEnded
	switch {
	case r.job.Spec.Data.Events != nil:
		then = stageFittingBlend
	case leavesLoop && (r.calibrationAt(step) != nil || r.sampleOf(splitValid) != nil):
		then = stageRevalidating
	case current != stageTesting && r.rows(splitTest) > 0:
		then = stageTesting
	case r.hasFinalStage():
		return l.beginFinalStage(r, now, step, keep)
	}
	switch {
	case best != nil:
		return l.reform(r, now, originOf(best), then.at(step), keep)
	case then == stageEnded:
		return l.finish(r, now, keep)
	}
	return l.move(r, now, keep, then.enter)
}

// finish ends a job whose model is the one that its shards hold.
func (l *leader) finish(r *run, now time.Time, changes ...func(p *position)) *write {
	if a := r.checkpoints.attempt; a != nil && !a.reached.IsZero() {
		return nil // it is about to be complete
	}
	location := ""
	// The newest checkpoint in a folder stands for its model, so that must not be one that restore_best has discarded.
	discarded := r.isItsOrigin() && slices.ContainsFunc(r.position.status.GetCheckpoints(), func(c *proto.CheckpointInfo) bool { return c.GetStep() > r.position.LastStep })
	if r.isItsOrigin() && !discarded {
		location = r.position.Origin.Location
	} else if discarded || r.job.Spec.Checkpoint.AtEnd || len(r.job.FinalSplits()) > 0 || r.position.inFinalStage() { // it leads to the measured model
		info := r.checkpoints.at(r.position.LastStep)
		if info == nil {
			return nil
		}
		location = info.GetLocation()
	} else if r.submitted.Keep && r.checkpoints.at(r.position.LastStep) == nil {
		return nil
	}
	groups, ok := r.final(l.nodes, now)
	if !ok {
		return nil
	}
	changes = append(changes, func(p *position) {
		p.status.ModelHash = modelHash(groups)
		p.status.Tables = r.sumTables(groups)
		p.status.Versions = encode(version.Read())
	})
	searched := l.searched(r, location, modelHash(groups))
	if searched == nil {
		return l.release(r, now, location, changes)
	}
	return l.end(r, now, proto.Phase_PHASE_DONE, append(changes, searched, l.afterTraining(r).enter)...)
}

// isItsOrigin reports whether the shards hold the very model of a checkpoint that they were formed from.
func (r *run) isItsOrigin() bool {
	from := r.position.Origin
	return from != nil && !from.WarmStart && from.Step == r.position.LastStep
}

// restoresBest reports whether the job goes back to its best validation. In a job
// with a search the model that is trained last does.
func (r *run) restoresBest() bool {
	return r.job.Spec.Train.RestoreBest && (r.job.Spec.Search == nil || r.position.SearchModel == modelWinner)
}

// best is the checkpoint of the best validation, which is pinned; nil: there is
// none to go back to.
func (r *run) best() *proto.CheckpointInfo {
	if !r.restoresBest() {
		return nil
	}
	return r.pinned(func(step uint64) bool { return step >= r.position.Start })
}

// pinned is the pinned checkpoint of a step that belongs; nil: there is none.
func (r *run) pinned(belongs func(step uint64) bool) *proto.CheckpointInfo {
	return findFirst(r.position.status.GetCheckpoints(), func(c *proto.CheckpointInfo) bool {
		return slices.Contains(r.position.Pinned, c.GetStep()) && belongs(c.GetStep())
	})
}

// pin keeps the checkpoint of a step, in the place of that of the same stage.
func (p *position) pin(step uint64) {
	p.Pinned = append(slices.DeleteFunc(slices.Clone(p.Pinned), func(s uint64) bool { return s >= p.Start }), step)
}

// goOn begins what follows a step: in the order of time the next part is scored, then trained
// on.
func (r *run) goOn(p *position) {
	if e := r.job.Spec.Data.Events; e != nil && e.Continues {
		stageFittingBlend.enter(p)
		return
	}
	if p.awaitsServed() {
		r.locate(p, p.LastStep+1)
		stageScoringServed.enter(p)
		return
	}
	if !r.job.Spec.Data.InTime() {
		r.train(p)
		return
	}
	r.locate(p, p.LastStep+1)
	stageScoringFile.enter(p)
}

// train begins the steps up to the next validation.
func (r *run) train(p *position) {
	stageTraining.enter(p)
	r.trainTo(p, uint64(r.sequence().Stop(int64(p.LastStep-p.Start))))
	p.status.LearningRateFactor = p.Factor
}

// trainTo makes a step of the stage the last one that is ordered.
func (r *run) trainTo(p *position, step uint64) {
	p.LastStep = p.Start + step
	r.locate(p, p.LastStep)
}

// locate notes the epoch, and in the order of time the part, that a step belongs to.
func (r *run) locate(p *position, step uint64) {
	if p.inFinalStage() {
		return
	}
	epoch, part := r.sequence().Place(int64(step - p.Start))
	p.status.Epoch = uint64(epoch)
	if r.job.Spec.Data.InTime() {
		p.status.Part = uint32(part)
	}
}

// move is setPosition for the active job: it keeps what was measured and prepares
// the new phase's memory.
func (l *leader) move(r *run, now time.Time, changes ...func(p *position)) *write {
	w := l.setPosition(r.entry, now, func(p *position) {
		l.note(r, p, now)
		for _, change := range changes {
			change(p)
		}
	})
	return w.then(func() {
		r.beginPhase()
		r.progress.Restart()
		if r.located() {
			r.progress.NoteSamples(time.Now(), r.samples(r.step()))
		}
	})
}

// end is the move into a last phase.
func (l *leader) end(r *run, now time.Time, phase proto.Phase, changes ...func(p *position)) *write {
	return l.move(r, now, append(changes, func(p *position) {
		if len(p.status.GetTables()) == 0 {
			p.status.Tables = r.sumTables(r.newest(l.nodes))
		}
		p.status.Phase, p.Split, p.status.EndedUnixNano = phase, "", now.UnixNano()
	})...)
}
