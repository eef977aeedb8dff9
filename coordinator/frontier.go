package coordinator

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/coordinator/internal/stored"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// frontierSearch is the last stage of a job with a serving budget. Workers leave their scores beside the final checkpoint, so
// a new leader repeats the proposals and finds them there. Only the result goes to etcd. The leader's mutex guards it.
type frontierSearch struct {
	run *run
	// location and hash are those of the checkpoint.
	location, hash string
	// cancel is nil until it has begun.
	cancel context.CancelFunc
	scored int
	// result is nil until it has ended.
	result func(*position)
}

// searched returns what the search adds to the end of a job, or nil while the job must wait for it.
func (l *leader) searched(r *run, location, hash string) func(*position) {
	if !r.job.Spec.Budget.Serves() {
		return func(*position) {}
	}
	if l.frontier == nil {
		l.frontier = &frontierSearch{run: r, location: location, hash: hash}
	}
	if l.frontier.run != r {
		return nil
	}
	return l.frontier.result
}

// tendFrontier begins the search that is due, and ends one whose job has ended.
func (l *leader) tendFrontier(ctx context.Context) {
	switch s := l.frontier; {
	case s == nil:
	case s.run != l.active():
		if l.frontier = nil; s.cancel != nil {
			s.cancel()
		}
	case s.cancel == nil:
		ctx, s.cancel = context.WithCancel(ctx)
		budget, patience := s.run.job.Spec.Budget, time.Duration(s.run.position.status.GetTrainSeconds())*time.Second
		l.side.Go(func() {
			var found []byte
			err := stored.With(ctx, s.location, func(b checkpoint.Bucket) error {
				f, err := frontier.Search(budget, l.scorer(ctx, s, b, patience))
				if err == nil {
					found, err = json.Marshal(f.Brief())
				}
				return err
			})
			l.mu.Lock()
			defer l.mu.Unlock()
			s.result = func(p *position) {
				if p.status.Frontier = found; err != nil { // the model is trained, and its export can still search
					text := fmt.Sprintf("the workers could not finish the budget's search, so the export does it: %v", err)
					p.status.Notices = bounded(append([]*proto.Notice{{Text: text}}, p.status.Notices...))
				}
			}
			l.poke()
		})
	}
}

// scorer has workers score the candidates.
func (l *leader) scorer(ctx context.Context, s *frontierSearch, b checkpoint.Bucket, patience time.Duration) frontier.Scorer {
	return frontier.Store{Buckets: []checkpoint.Bucket{b}, Hash: s.hash}.Scorer(ctx, func(all []frontier.Candidate) error {
		for _, c := range all {
			text, err := json.Marshal(c)
			if err == nil {
				err = l.errands.Score(ctx, &proto.Errand{Checkpoint: s.location, Candidate: text}, patience)
			}
			if err != nil {
				return err
			}
			l.mu.Lock()
			s.scored++
			l.mu.Unlock()
		}
		return nil
	})
}
