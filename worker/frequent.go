package worker

import (
	"context"
	"fmt"

	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// findFrequentValues decides min_count before the first step, if the job leaves that to the workers. If they have divided the first
// pass, they divide this too.
func (s *assignment) findFrequentValues(ctx context.Context, j *job.Job) error {
	if s.data.frequent != nil {
		return nil
	}
	counting, err := s.data.NewCounting(j)
	if counting == nil {
		return err
	}
	if s.data.shared {
		s.data.frequent, err = s.shareCounting(ctx, j, counting)
	} else {
		s.data.frequent, err = counting.Alone(ctx)
	}
	if err != nil {
		return fmt.Errorf("count the values of the training records: %w", err)
	}
	return nil
}

func (s *assignment) shareCounting(ctx context.Context, j *job.Job, counting *dataset.Counting) (dataset.FrequentValues, error) {
	index, err := s.agent.takePart(ctx, s.order.GetJob(), "", control.CountingShape+j.Digest(), counting)
	if err != nil {
		return nil, err
	}
	return dataset.OpenFrequentValues(index)
}
