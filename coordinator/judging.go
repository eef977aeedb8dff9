package coordinator

import (
	"cmp"
	"context"
	"slices"
	"time"

	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
)

// Judging is the last stage of a job: the publishing gate gives its verdict, which clients, followers and publications then only
// read. It needs no shards, so the job's record has the phase DONE, and the next job may begin. Nobody outside learns of that end
// before the verdict is stored: see told. A new leader asks again, and finds the verdict beside the checkpoint.

// judgingDetail is the status of a job in that stage.
const judgingDetail = "the publishing gate checks the data and the model"

// afterTraining returns the stage that follows a job's training. A local run or a tuning exports its models, and judges those.
func (l *leader) afterTraining(r *run) stage {
	delivered := r.submitted.Keep && !r.submitted.Trial || r.submitted.Follows || r.submitted.Initial || l.storeOf(r.entry) != ""
	if delivered && l.cfg.Storage != nil && r.job.Gated() {
		return stageJudging
	}
	return stageEnded
}

// storeOf returns the model store of a job that is no follower's, or "".
func (l *leader) storeOf(e *entry) string {
	if e.name == l.publication.Job {
		return cmp.Or(e.submitted.Publish, l.publication.Models)
	}
	return e.submitted.Publish
}

// judging reports whether a job waits for its verdict.
func (e *entry) judging() bool { return e.position.stage() == stageJudging }

// over reports whether nothing is left to do for a job but to publish it.
func (e *entry) over() bool { return e.ended() && !e.judging() }

// told returns a copy of a job's stored status as others see it.
func (e *entry) told() *proto.JobStatus {
	s := pb.CloneOf(e.position.status)
	if e.judging() {
		s.Phase, s.EndedUnixNano = proto.Phase_PHASE_EVALUATING, 0
	}
	return s
}

// tendJudging begins to judge the jobs that wait for it. The caller holds mu.
func (l *leader) tendJudging(ctx context.Context) {
	for _, e := range l.entries {
		if !e.judging() && e.stopJudging != nil { // it may have been cancelled
			e.stopJudging()
			e.stopJudging = nil
		}
		if e.judging() && e.stopJudging == nil && l.cfg.Storage != nil {
			var own context.Context
			own, e.stopJudging = context.WithCancel(e.confined(ctx))
			l.side.Go(func() { l.judge(own, e) })
		}
	}
}

// judge stores the verdict on a job, and so ends it. A job fails if it gets none, unless its store will ask again.
func (l *leader) judge(ctx context.Context, e *entry) {
	verdict, failure := l.askGate(ctx, e)
	if ctx.Err() != nil {
		return
	}
	if failure != nil {
		l.log.Warn("the model is not judged", "job", e.name, "error", failure)
	}
	err := l.commit(ctx, func(now time.Time) (*write, error) {
		if !e.judging() || !slices.Contains(l.entries, e) {
			return nil, nil
		}
		return l.setPosition(e, now, func(p *position) {
			stageEnded.enter(p)
			p.status.Verdict, p.status.EndedUnixNano = verdict, now.UnixNano()
			if failure != nil && !e.submitted.Follows && l.storeOf(e) == "" { // else publishing asks again
				p.status.Phase, p.status.Error = proto.Phase_PHASE_FAILED, "the publishing gate cannot check the model: "+failure.Error()
				if bucket.Passing(failure, false) {
					p.status.Outage = failure.Error()
				}
			}
		}), nil
	})
	if err != nil {
		l.log.Error("the verdict is not stored", "job", e.name, "error", err)
	}
}

// askGate returns the verdict on a job. One without a model store has only this chance, so it waits out an outage.
func (l *leader) askGate(ctx context.Context, e *entry) ([]byte, error) {
	l.mu.Lock()
	s, err := host{l}.Status(e.number)
	task := &proto.RemoteTask{Kind: proto.RemoteTask_KIND_JUDGE_MODEL, Job: s, Checkpoint: e.finalCheckpoint(), Models: l.storeOf(e), Once: !e.submitted.Follows}
	l.mu.Unlock()
	if err != nil {
		return nil, err
	}
	j, err := job.FromJSON(s.GetSpec())
	if err != nil {
		return nil, err
	}
	if !task.Once {
		task.Models = l.follower.Models()
	}
	task.Models = artifact.LineAt(task.Models).Store
	s.Phase = proto.Phase_PHASE_DONE
	for end := time.Now().Add(j.Spec.Cluster.OutageLimit()); ; {
		verdict, err := l.cfg.Storage.Verdict(ctx, task)
		waits := task.Models == "" && bucket.Passing(err, false) && time.Now().Before(end)
		if !waits || !ctxtime.Sleep(ctx, retryPause) {
			return verdict, err
		}
	}
}
