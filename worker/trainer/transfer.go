package trainer

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
)

// With spec.train.transfer bf16 the network's matrices and their gradients travel packed (kernel.PackBF16). Every sum in
// the tree of lanes is rounded, here or on a server, so it still does not matter who adds which lanes.

// pullTraining reads the rows of a slot, and the dense tensors unless they are nil.
func (t *Trainer) pullTraining(ctx context.Context, version uint64, s *slot, dense [][]float32) error {
	if dense == nil || len(t.packed) == 0 {
		return t.cfg.Client.Pull(ctx, version, s.request(), dense)
	}
	words := slices.Clone(dense)
	for _, id := range t.packed {
		words[id] = dense[id][:kernel.BF16Words(len(dense[id]))] // nil stays nil
	}
	if err := t.cfg.Client.PullBF16(ctx, version, s.request(), words); err != nil {
		return err
	}
	for _, id := range t.packed {
		kernel.UnpackBF16(dense[id])
	}
	return nil
}

// packGradients makes a slot's dense gradients ready to be added and pushed.
func (t *Trainer) packGradients(s *slot) {
	s.sent, s.packed = append(s.sent[:0], s.ddense...), t.packed
	for _, id := range t.packed {
		s.sent[id] = kernel.PackBF16(s.ddense[id], s.ddense[id])
	}
}
