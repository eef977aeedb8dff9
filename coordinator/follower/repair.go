package follower

import (
	"context"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
)

// repairPause is between two checks of the published models.
const repairPause = 30 * time.Second

// repair keeps the published models loadable, also while no file arrives.
func (m *Manager) repair(ctx context.Context, f *follower) error {
	if time.Since(f.repaired) < repairPause {
		return nil
	}
	kept := map[string]string{}
	for _, link := range m.chainOf(f) {
		if link.State == chain.Trained && link.Checkpoint != "" && link.Number <= f.published {
			kept[link.Name()] = link.Checkpoint
		}
	}
	if len(kept) == 0 {
		return nil
	}
	repaired, err := m.Storage.Repair(ctx, f.record.Models, kept)
	for _, what := range repaired {
		m.Log.Warn(what)
	}
	if err == nil {
		f.repaired = time.Now()
	}
	return err
}
