package follower

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
)

// leaveWithdrawn goes back to before the oldest model that has been withdrawn in the store. Otherwise the next model
// would continue from it, and bring back what was rolled back.
func (m *Manager) leaveWithdrawn(ctx context.Context, f *follower) error {
	all := m.chainOf(f)
	head := all.Head()
	// The store is asked as often as for new files, and before every new model is published.
	if head == nil || head.Number == f.published && time.Now().Before(f.arrivals.next) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, arrivalsTimeout)
	defer cancel()
	at := -1
	for i, link := range slices.Backward(all) {
		if link.State != chain.Trained || link.Checkpoint == "" {
			continue
		}
		withdrawn, err := m.Storage.Withdrawn(ctx, f.line().Store, link.Name())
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
