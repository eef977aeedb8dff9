package derive

import (
	"math"
	"math/big"
	"math/bits"
)

// Moments sums numbers and their squares exactly, so that their order does not matter.
type Moments struct {
	Count int64
	// Weighted is nil, or has the weighted sums of 1, of the numbers and of their squares. Standard then goes by them.
	Weighted Sums
	// ByExponent has the sums of the mantissas of the numbers with each exponent.
	ByExponent [256]struct {
		Sum                     int64
		SquaresHigh, SquaresLow uint64
	}
}

// Add adds a finite number.
func (m *Moments) Add(x float32) {
	b := math.Float32bits(x)
	exponent, mantissa := b>>23&0xff, int64(b&(1<<23-1))
	if exponent > 0 {
		mantissa |= 1 << 23
	}
	if x < 0 {
		mantissa = -mantissa
	}
	m.Count++
	m.add(int(max(exponent, 1)), mantissa, 0, uint64(mantissa*mantissa))
}

func (m *Moments) add(exponent int, sum int64, high, low uint64) {
	to := &m.ByExponent[exponent]
	low, carry := bits.Add64(to.SquaresLow, low, 0)
	to.Sum, to.SquaresHigh, to.SquaresLow = to.Sum+sum, to.SquaresHigh+high+carry, low
}

// Merge adds the numbers of another.
func (m *Moments) Merge(other *Moments) {
	m.Count += other.Count
	m.Weighted.Merge(other.Weighted)
	for exponent, of := range &other.ByExponent {
		m.add(exponent, of.Sum, of.SquaresHigh, of.SquaresLow)
	}
}

// Standard returns the mean and the standard deviation. The deviation is 1 if the numbers are all the same, or if there are none.
func (m *Moments) Standard() (mean, deviation float32) {
	const bias = 150 // a float32 is its mantissa times 2^(exponent-bias)
	sum, squares, n := new(big.Int), new(big.Int), big.NewInt(max(m.Count, 1))
	for exponent, of := range &m.ByExponent {
		x := big.NewInt(of.Sum)
		sum.Add(sum, x.Lsh(x, uint(exponent)))
		x.SetUint64(of.SquaresHigh).Lsh(x, 64).Add(x, new(big.Int).SetUint64(of.SquaresLow))
		squares.Add(squares, x.Lsh(x, uint(2*exponent)))
	}
	unit := new(big.Int).Lsh(n, bias)
	first, second := new(big.Rat).SetFrac(sum, unit), new(big.Rat).SetFrac(squares, new(big.Int).Lsh(unit, bias))
	if w := m.Weighted; w != nil {
		first.Quo(w[1], w[0])
		second.Quo(w[2], w[0])
	}
	mean, _ = first.Float32()
	variance, _ := second.Sub(second, first.Mul(first, first)).Float64()
	if deviation = float32(math.Sqrt(max(variance, 0))); deviation == 0 {
		deviation = 1
	}
	return mean, deviation
}
