package diagnose

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/matrix"
)

// enough is the share of the variance of a field's vectors that the dimensions it uses must have.
const enough = 0.99

// Dimensions are those that the vectors of a field use, along whatever axes.
type Dimensions struct {
	Width int `json:"width"`
	// Used is how many have 99 % of the variance.
	Used int `json:"used"`
	// Effective is the exponential of the entropy of their shares of the variance (Roy and Vetterli, 2007).
	Effective float64 `json:"effective_rank"`
}

// spread sums vectors and their products.
type spread struct {
	weight   float64
	sum      []float64
	products matrix.Square
}

func newSpread(width int) *spread {
	return &spread{sum: make([]float64, width), products: matrix.NewSquare(width)}
}

func (s *spread) add(weight float64, v []float32) {
	s.weight += weight
	for i, x := range v {
		s.sum[i] += weight * float64(x)
	}
	s.products.AddOuter(weight, v, v)
}

// covariance returns that of the vectors, scaled so that the variances add up to 1. ok is false if they are all the same.
func (s *spread) covariance() (c matrix.Square, ok bool) {
	c = matrix.NewSquare(len(s.sum))
	var scale, all float64
	for i, a := range s.sum {
		for j, b := range s.sum {
			c.Row(i)[j] = s.products.Row(i)[j] - a*b/s.weight
		}
		scale, all = scale+s.products.Row(i)[i], all+c.Row(i)[i]
	}
	for i := range c.V {
		c.V[i] /= all
	}
	return c, all > 1e-12*scale // less is an error of rounding
}

// dimensions analyzes the vectors, which are so wide.
func (s *spread) dimensions(width int) *Dimensions {
	d := &Dimensions{Width: width}
	c, ok := s.covariance()
	if !ok {
		return d
	}
	variances, information := matrix.Singular(c), 0.0
	for _, p := range variances {
		if p > 0 {
			information -= p * math.Log(p)
		}
	}
	d.Used, d.Effective = used(variances), math.Exp(information)
	return d
}

// usedTogether is how many dimensions have enough of the variance of each of several fields.
func usedTogether(fields []*spread) int {
	sum := matrix.NewSquare(len(fields[0].sum))
	for _, s := range fields {
		c, _ := s.covariance() // they use some dimensions
		for i, x := range c.V {
			sum.V[i] += x
		}
	}
	return used(matrix.Singular(sum))
}

// used counts the variances that are left when the smallest ones are dropped, as long as these add up to 1-enough.
func used(variances []float64) int {
	slices.Sort(variances)
	dropped := 0.0
	for i, v := range variances {
		if dropped += v; dropped > 1-enough {
			return len(variances) - i
		}
	}
	return 0
}
