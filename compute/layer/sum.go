package layer

import (
	"github.com/fathom-train/fathom/compute/kernel"
)

// Sum is the first-order part of the models: per sample the sum of its fields'
// weights.
type Sum struct {
	// Width is the number of values per sample.
	Width int
}

// Forward computes y [n] = sum over x [n, Width].
func (s *Sum) Forward(y, x []float32) {
	n := len(y)
	check("input of the sum", len(x), n*s.Width)
	for i := range y {
		y[i] = kernel.Sum(x[i*s.Width : (i+1)*s.Width])
	}
}

// Backward overwrites dx [n, Width], given dy [n].
func (s *Sum) Backward(dx, dy []float32) {
	check("input gradient of the sum", len(dx), len(dy)*s.Width)
	for i, g := range dy {
		row := dx[i*s.Width : (i+1)*s.Width]
		for j := range row {
			row[j] = g
		}
	}
}
