package eval

import (
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Buckets is into how many parts the samples are dealt for confidence intervals. Samples that depend on each other, such as
// those of a group, must be in the same one.
const Buckets = 128

// Statistic is a metric with what its confidence interval needs. The value is NaN where the samples do not define it.
type Statistic struct {
	Value float64
	// Share says that the value is between 0 and 1, and so are the ends of its interval.
	Share bool
	// influence has, for each bucket, by about how much the value would fall without it. used is how many are not empty.
	influence [Buckets]float64
	used      int
}

// Undefined returns a Statistic without a value.
func Undefined() Statistic { return Statistic{Value: math.NaN()} }

// Minus returns the paired difference to a metric of the same samples.
func (s Statistic) Minus(other Statistic) Statistic {
	s.used = min(s.used, other.used)
	return s.plus(-1, other)
}

func (s Statistic) plus(factor float64, other Statistic) Statistic {
	s.Value += float64(factor * other.Value)
	s.Share = false
	for b := range s.influence {
		s.influence[b] += float64(factor * other.influence[b])
	}
	return s
}

// Root returns the square root.
func (s Statistic) Root() Statistic {
	s.Value = math.Sqrt(s.Value)
	for b := 0; b < Buckets && s.Value > 0; b++ {
		s.influence[b] /= 2 * s.Value
	}
	return s
}

// MeanOf returns the mean of the defined ones among some shares.
func MeanOf(shares []Statistic) Statistic {
	var sum Statistic
	n, used := 0.0, 0
	for _, s := range shares {
		if !math.IsNaN(s.Value) {
			sum = sum.plus(1, s)
			n++
			used += s.used
		}
	}
	if n == 0 {
		return Undefined()
	}
	mean := Statistic{used: min(used, Buckets)}.plus(1/n, sum)
	mean.Share = true
	return mean
}

// usedMin is the fewest buckets that give an interval.
const usedMin = 5

// Interval returns the 95 % confidence interval. Its ends are NaN if there are too few samples, or if a share is 0 or 1,
// because such samples show no variance.
func (s Statistic) Interval() (low, high float64) {
	const tiny = 1e-12
	if s.used < usedMin || s.Share && (s.Value < tiny || s.Value > 1-tiny) {
		return math.NaN(), math.NaN()
	}
	var squares float64
	for _, u := range s.influence {
		squares += float64(u * u)
	}
	free := float64(s.used - 1)
	margin := float64(student(free) * math.Sqrt(squares*(free+1)/free))
	if !s.Share {
		return s.Value - margin, s.Value + margin
	}
	// The interval of the log odds is closer to symmetric.
	odds, factor := s.Value/(1-s.Value), kernel.Exp64(min(50, margin/(s.Value*(1-s.Value))))
	return odds / (odds + factor), odds / (odds + 1/factor)
}

// student returns the 97.5 % quantile of the t distribution, by the series of Cornish and Fisher.
func student(free float64) float64 {
	return 1.959964 + (2.372272+(2.822499+2.555850/free)/free)/free
}

// Ratio is a quotient of two sums, such as a weighted mean. The zero value has no samples.
type Ratio struct{ above, below [Buckets]float64 }

// Add adds to the numerator and the denominator.
func (r *Ratio) Add(bucket uint8, above, below float64) {
	r.above[bucket] += above
	r.below[bucket] += below
}

// AddValue adds a sample to a mean.
func (r *Ratio) AddValue(bucket uint8, value, weight float64) {
	r.Add(bucket, float64(value*weight), weight)
}

// Statistic returns the quotient. share says that it cannot leave the range from 0 to 1.
func (r *Ratio) Statistic(share bool) Statistic {
	s := Statistic{Share: share}
	var above, below float64
	for b := range Buckets {
		above += r.above[b]
		below += r.below[b]
		if r.below[b] != 0 {
			s.used++
		}
	}
	if below == 0 {
		return Undefined()
	}
	s.Value = above / below
	for b := range Buckets {
		s.influence[b] = (r.above[b] - float64(s.Value*r.below[b])) / below
	}
	return s
}
