package strategy

import (
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/matrix"
)

// spectrum returns the eigenvalues, largest first, of a Gram matrix that is given by its lower triangle, row by row.
func spectrum(triangle []float64) []float64 {
	gram := matrix.NewSquare(int(math.Sqrt(float64(2 * len(triangle)))))
	for i := range gram.N {
		for j, x := range triangle[i*(i+1)/2:][:i+1] {
			gram.Row(i)[j] = x
			gram.Row(j)[i] = x
		}
	}
	values, _ := matrix.Eigen(gram)
	return values
}

// EffectiveRank is the number of dimensions that rows with this spectrum use:
// the exponential of the entropy of its shares (Roy and Vetterli 2007). It is 0
// without any.
func EffectiveRank(spectrum []float64) float64 {
	total := 0.0
	for _, v := range spectrum {
		total += v
	}
	if total <= 0 {
		return 0
	}
	entropy := 0.0
	for _, v := range spectrum {
		if p := v / total; p > 0 {
			entropy -= float64(p * kernel.Ln(p))
		}
	}
	return kernel.Exp64(entropy)
}
