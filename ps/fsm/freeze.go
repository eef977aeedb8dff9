package fsm

import (
	"github.com/fathom-train/fathom/compute/random"
)

// Freeze trains some layers of the network at a time, as LISA does (Pan et al.,
// 2024): every Every steps, other Active of the Layers are drawn. The tensors of
// the others do not change, nor do their slots.
type Freeze struct {
	Layers int `json:"layers"`
	Active int `json:"active"`
	Every  int `json:"every"`
}

// Frozen reports whether the step that makes a version leaves out the tensors of a layer. It depends on the seed and the
// step alone.
func (s *Schema) Frozen(layer int, version uint64) bool {
	f := s.Freeze
	if f == nil || layer == 0 {
		return false
	}
	stream := random.Stream(s.Seed, random.Freeze, (version-s.Base-1)/uint64(f.Every), 0, 0)
	return random.Permute(stream, uint64(f.Layers), uint64(layer-1)) >= uint64(f.Active)
}
