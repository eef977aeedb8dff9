package train

import (
	"context"

	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/finish"
)

// Close ends the explanations that nobody has waited for.
func (s *Session) Close() {
	for _, e := range s.early {
		e.Stop()
	}
}

// explainer begins the explanation of a job at the first status that allows it.
type explainer struct {
	progress.Progress
	begin func(*proto.JobStatus) *finish.EarlyExplanation
	early *finish.EarlyExplanation
}

// Status implements progress.Progress.
func (e *explainer) Status(s *proto.JobStatus) {
	e.Progress.Status(s)
	if e.early == nil && !control.Ended(s.GetPhase()) {
		e.early = e.begin(s)
	}
}

// trainExplaining is Train that also begins the explanation. That is nil if the job has no final stage.
func (s *Session) trainExplaining(ctx context.Context, j *job.Job) (*proto.JobStatus, *finish.EarlyExplanation, error) {
	watching := *s
	e := &explainer{Progress: s.Progress, begin: func(now *proto.JobStatus) *finish.EarlyExplanation { return finish.ExplainEarly(ctx, now, s.DataRoot) }}
	if s.Explains {
		watching.Progress = e
	}
	last, err := watching.Train(ctx, j)
	if e.early != nil {
		s.early = append(s.early, e.early)
	}
	return last, e.early, err
}
