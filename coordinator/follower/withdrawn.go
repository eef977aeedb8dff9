package follower

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
)

// Withdrawals is implemented by Surroundings whose model stores record rollbacks.
type Withdrawals interface {
	// Withdrawn reports whether a model has been rolled back in its store.
	Withdrawn(ctx context.Context, models, name string) (bool, error)
}

// ErrModelInUse is returned by Surroundings.Remove for a model that has to stay, such as one with a label.
var ErrModelInUse = errors.New("the model is in use")

// leaveWithdrawn goes back to before the oldest model that has been withdrawn in the store. Otherwise the next model
// would continue from it, and bring back what was rolled back.
func (m *Manager) leaveWithdrawn(ctx context.Context, f *follower) error {
	all := m.chainOf(f)
	head := all.Head()
	// The store is asked as often as for new files, and before every new model is published.
	if m.withdrawals == nil || head == nil || head.Number == f.published && time.Now().Before(f.arrivals.next) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, arrivalsTimeout)
	defer cancel()
	at := -1
	for i, link := range slices.Backward(all) {
		if link.State != chain.Trained || link.Checkpoint == "" {
			continue
		}
		withdrawn, err := m.withdrawals.Withdrawn(ctx, f.record.Models, link.Name())
		if err != nil {
			return err
		}
		if withdrawn {
			at = i
		} else if head.Number == f.published { // a rollback withdraws all descendants, too
			break
		}
	}
	if at < 0 {
		return nil
	}
	name := all[at].Name()
	before := slices.DeleteFunc(slices.Clone(all[:at]), func(link chain.Link) bool { return link.Checkpoint == "" }).Head()
	if before == nil {
		return fmt.Errorf("model %s is withdrawn, and the follower has no earlier model to continue from: "+
			"leave out its bad files with fathom follow leave-out, or undo the rollback with fathom store restore", name)
	}
	m.Log.Warn("a model was withdrawn in the store, so its files are set aside", "model", name, "continues_from", before.Name())
	_, _, err := m.correctFollower(ctx, &proto.FollowRequest{BackTo: before.Number})
	return err
}
