package publish

import (
	"context"

	"github.com/fathom-train/fathom/coordinator/internal/continuous"
	"github.com/fathom-train/fathom/coordinator/internal/history"
	"github.com/fathom-train/fathom/proto"
)

// History implements continuous.Historian.
func (*Publisher) History(ctx context.Context, order continuous.HistoryOrder) (continuous.History, error) {
	return history.Of(ctx, order)
}

// Followed returns what a model store tells of its follower without a cluster, or nil if it has no follower.
func Followed(ctx context.Context, models string) (*proto.Follower, error) {
	return continuous.Stored(ctx, new(Publisher), models)
}
