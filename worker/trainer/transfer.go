package trainer

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/ps/client"
)

// With spec.train.transfer bf16 the network's matrices and their gradients travel packed (kernel.PackBF16). Every sum in
// the tree of lanes is rounded, here or on a server, so it still does not matter who adds which lanes.

// relays returns the relays of a run whose dense tensors go through them, else nil.
func (t *Trainer) relays() *client.Relays {
	if !t.cfg.Relayed {
		return nil
	}
	words := t.net.Sizes()
	for _, id := range t.packed {
		words[id] = kernel.BF16Words(words[id])
	}
	return t.cfg.Client.Relays(t.cfg.Job.Spec.Train.Lanes, words, t.packed)
}

// pullTraining reads rows, and the tensors of a set that are not nil in dense.
func (p *pipeline) pullTraining(ctx context.Context, set *denseSet, rows []client.Rows, dense [][]float32) (err error) {
	words, packed := slices.Clone(dense), p.packed
	if dense == nil {
		packed = nil
	}
	for _, id := range packed {
		words[id] = dense[id][:kernel.BF16Words(len(dense[id]))] // nil stays nil
	}
	switch {
	case p.relays != nil:
		err = p.relays.Pull(ctx, set.step, set.version, p.lanes, rows, words)
	case len(packed) > 0:
		err = p.cfg.Client.PullBF16(ctx, set.version, rows, words)
	default:
		err = p.cfg.Client.Pull(ctx, set.version, rows, words)
	}
	if err != nil {
		return err
	}
	for _, id := range packed {
		kernel.UnpackBF16(dense[id])
	}
	return nil
}

// packGradients makes a slot's dense gradients ready to be added and pushed.
func (t *Trainer) packGradients(s *slot) {
	s.sent, s.packed = append(s.sent[:0], s.DDense...), t.packed
	for _, id := range t.packed {
		s.sent[id] = kernel.PackBF16(s.DDense[id], s.DDense[id])
	}
}
