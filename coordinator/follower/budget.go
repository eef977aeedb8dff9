package follower

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// rejectUnfit holds back the files of a job whose model fits no serving budget. As the head of the chain, that model could
// never be published, and would block all later files.
func rejectUnfit(link *chain.Link, s *proto.JobStatus) (*chain.Rejection, error) {
	if len(s.GetFrontier()) == 0 {
		return nil, nil
	}
	var found frontier.Frontier
	if err := json.Unmarshal(s.GetFrontier(), &found); err != nil || found.Chosen > 0 {
		return nil, err
	}
	r := &chain.Rejection{Files: map[string]string{}}
	for _, file := range link.Files {
		r.Files[file.Name] = "no model fits the budget: raise spec.budget before you retry"
	}
	return r, nil
}

// retrainedGrowth is how many times as large a retrained small model may be as the one that it replaces.
const retrainedGrowth = 1.5

// outgrows says why the retrained model of a link is too large to replace the link's own, or returns "".
func outgrows(ctx context.Context, budget job.Budget, head *chain.Link) (string, error) {
	if !budget.Serves() {
		return "", nil
	}
	before, err := servedBytes(ctx, budget, head.Checkpoint, head.Hash)
	if err != nil {
		return "", err
	}
	after, err := servedBytes(ctx, budget, head.Fresh.Checkpoint, head.Fresh.Hash)
	switch {
	case err != nil:
		return "", err
	case after == 0:
		return "its search has found no model within the budget", nil
	case budget.Serving == job.AutoBudget && before > 0 && float64(after) > retrainedGrowth*float64(before):
		return fmt.Sprintf("its small model has %s, and the current one %s", show.Bytes(after), show.Bytes(before)), nil
	}
	return "", nil
}

// servedBytes returns the size that the search in a checkpoint has chosen, or 0 if it has chosen none for this budget.
func servedBytes(ctx context.Context, budget job.Budget, location, hash string) (size int64, err error) {
	unscored := errors.New("the checkpoint lacks these scores")
	err = checkpoint.With(ctx, location, func(b checkpoint.Bucket) error {
		scores := frontier.Store{Buckets: []checkpoint.Bucket{b}, Hash: hash}
		found, err := frontier.Search(budget, scores.Scorer(ctx, func([]frontier.Candidate) error { return unscored }))
		if err == nil && found.Chosen > 0 {
			size = found.Points[found.Chosen-1].Bytes
		}
		return err
	})
	if errors.Is(err, unscored) {
		return 0, nil
	}
	return size, err
}
