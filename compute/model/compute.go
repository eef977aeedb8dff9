package model

import (
	"fmt"
	"strings"
)

// The number formats of the operands of the networks' matrix products; sums,
// weights and everything else are float32 with all.
const (
	F32  = "f32"
	BF16 = "bf16"
	// Int8 applies only to training, and only to the layers that gain from it. Any model accepts it.
	Int8 = "int8"
)

// Computes lists the values SetCompute takes.
func Computes() []string { return []string{F32, BF16, Int8} }

// SetCompute chooses the format of a new model of the named kind. The result of
// training depends on it, but not on the processor. Empty is F32.
func SetCompute(m Model, name, compute string) error {
	switch compute {
	case "", F32:
		return nil
	case Int8:
		net := networkOf(m)
		for _, b := range net.nodes {
			if b.useInt8 != nil {
				b.useInt8(&net.int8)
			}
		}
		return nil
	case BF16:
		rounds := false
		for _, b := range nodesOf(m) {
			if b.useBF16 != nil {
				b.useBF16()
				rounds = true
			}
		}
		if !rounds || name == "finalmlp" { // the gradients of its gates would be off by a tenth and more
			return fmt.Errorf("%w: compute: model %s cannot compute in %s; leave it at %s", ErrSpec, name, BF16, F32)
		}
		return nil
	}
	return fmt.Errorf("%w: compute: %q is none of %s", ErrSpec, compute, strings.Join(Computes(), ", "))
}

// MultipliesBytes reports whether a layer of the model trains in Int8. Its lanes may then be cut only at multiples of
// layer.Int8Samples.
func MultipliesBytes(m Model) bool { return networkOf(m).int8.Layers > 0 }
