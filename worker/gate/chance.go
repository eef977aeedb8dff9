package gate

import (
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/worker/report"
)

// sigmasFor is how many standard errors any of so many differences must exceed to be as unlikely as sigmas is for one.
func sigmasFor(differences int) float64 {
	return math.Sqrt(sigmas*sigmas + float64(2*kernel.Ln(float64(differences))))
}

// sizeBeside returns the effective size of a share among n records. If no record is in the share, only another file can tell
// how heavy one would have been: each of its records adds perRecord to its size.
func sizeBeside(share, size float64, n int64, perRecord float64) float64 {
	if share > 0 && share < 1 {
		return size
	}
	return min(size, float64(n)*perRecord)
}

// sharesDiffer is change.Differ for one of so many shares, which may be those of a few records. It is the likelihood-ratio test.
func sharesDiffer(a, b report.Estimate, shares int) bool {
	entropy := func(p, n float64) float64 {
		if p <= 0 || p >= 1 {
			return 0
		}
		return float64(-n * (float64(p*kernel.Ln(p)) + float64((1-p)*kernel.Ln(1-p))))
	}
	n := a.Size + b.Size
	gain := entropy((float64(a.Mean*a.Size)+float64(b.Mean*b.Size))/n, n) - entropy(a.Mean, a.Size) - entropy(b.Mean, b.Size)
	return math.Sqrt(2*gain) > sigmasFor(shares)
}

// meansDiffer reports whether two means differ by more than chance, by both Welch's test and Student's: a small sample of
// skewed numbers underestimates its own variance.
func meansDiffer(a, b report.Estimate) bool {
	va, vb := a.Deviation*a.Deviation, b.Deviation*b.Deviation
	return min(a.Size, b.Size) >= leastNumbers && math.Abs(a.Mean-b.Mean) > sigmas*math.Sqrt(max(va/a.Size+vb/b.Size, va/b.Size+vb/a.Size))
}
