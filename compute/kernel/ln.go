package kernel

import "math"

// Ln returns the natural logarithm of x > 0 with the precision of a float64, after
// FreeBSD's e_log.c, within 1 ulp; for a float32 that of Log is enough. With x = 2^k * (1+f),
// 1+f in [sqrt(1/2), sqrt(2)), and s = f/(2+f), it is the sum of k*ln(2) and
// log(1+s) - log(1-s), whose polynomial is good to 2^-58.45. Unlike math.Log it is never
// replaced by assembly, so that the result has the same bits on every machine.
func Ln(x float64) float64 {
	const (
		ln2High = 6.93147180369123816490e-01
		ln2Low  = 1.90821492927058770002e-10
		l1      = 6.666666666666735130e-01
		l2      = 3.999999999940941908e-01
		l3      = 2.857142874366239149e-01
		l4      = 2.222219843214978396e-01
		l5      = 1.818357216161805012e-01
		l6      = 1.531383769920937332e-01
		l7      = 1.479819860511658591e-01
	)
	m, exponent := aroundOne(x)
	f, k := m-1, float64(exponent)
	s := f / (2 + f)
	s2 := float64(s * s)
	s4 := float64(s2 * s2)
	odd := float64(s2 * (l1 + float64(s4*(l3+float64(s4*(l5+float64(s4*l7)))))))
	even := float64(s4 * (l2 + float64(s4*(l4+float64(s4*l6)))))
	half := float64(0.5 * float64(f*f))
	return float64(k*ln2High) - ((half - (float64(s*(half+(odd+even))) + float64(k*ln2Low))) - f)
}

// aroundOne returns the m in [sqrt(1/2), sqrt(2)) and the exponent for which x = m * 2^exponent.
func aroundOne(x float64) (m float64, exponent int) {
	if x >= 0x1p-1022 && x <= math.MaxFloat64 { // without the branch below, which is unpredictable
		e := int64(math.Float64bits(x)-math.Float64bits(math.Sqrt2/2)) >> 52
		return math.Float64frombits(math.Float64bits(x) - uint64(e)<<52), int(e)
	}
	if m, exponent = math.Frexp(x); m < math.Sqrt2/2 {
		return 2 * m, exponent - 1
	}
	return m, exponent
}
