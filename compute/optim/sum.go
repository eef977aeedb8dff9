package optim

import (
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/random"
)

var sumDefinition = definition{name: Sum, statistic: true, build: func(Config) Optimizer { return sum{} }}

// sum adds what it is given instead of a gradient. It serves counters.
type sum struct{}

// Slots is 0.
func (sum) Slots(int) int { return 0 }

// Update implements Optimizer. Above 2^24 a float32 skips whole numbers, and a counter that was rounded to the
// nearest one would stop growing. So it is rounded up or down by a draw, which is right on average.
func (sum) Update(w, slots, g []float32, s Step) {
	checkLengths(len(w), 0, slots, g)
	for i, more := range g {
		exact := float64(w[i]) + float64(more)
		if exact > 1<<24 && more != 0 {
			_, exponent := math.Frexp(exact)
			gap := math.Ldexp(1, exponent-24)
			draw := random.Unit64(random.Stream(0, random.Counters, s.T, uint64(i), math.Float64bits(exact)))
			exact = math.Floor(exact/gap+float64(draw)) * gap
		}
		w[i] = kernel.Canonical(float32(exact))
	}
}
