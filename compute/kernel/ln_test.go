package kernel

import (
	"math"
	"testing"

	"github.com/fathom-train/fathom/compute/random"
)

// Ln is compared with math, which is within 1 ulp itself.
func TestLn(t *testing.T) {
	t.Parallel()
	check := func(x float64) {
		want := math.Log(x)
		if got := Ln(x); math.Abs(got-want) > 2*math.Abs(math.Nextafter(want, math.Inf(1))-want) {
			t.Errorf("log(%v) = %v, want %v", x, got, want)
		}
	}
	for i := range uint64(20_000) {
		check(math.Exp(600 * (2*random.Unit64(random.Word(3, i)) - 1)))
		check(random.Unit64(random.Word(4, i)))
	}
	for _, x := range []float64{1, 0.5, math.Sqrt2, math.Sqrt2 / 2, math.Nextafter(1, 0), math.Nextafter(1, 2), 0x1p-1022, math.MaxFloat64} {
		check(x)
	}
}

// Package math is within 1 ulp itself.
func TestExp64AndPowAgreeWithMath(t *testing.T) {
	for i := range 20_000 {
		x := 600 * math.Sin(float64(i))
		if got, want := Exp64(x), math.Exp(x); math.Abs(got-want) > 2*(math.Nextafter(want, math.Inf(1))-want) {
			t.Fatalf("Exp64(%v) = %v, want %v", x, got, want)
		}
		if got, want := Pow(float64(1+i), x/20), math.Pow(float64(1+i), x/20); math.Abs(got-want) > 1e-12*want {
			t.Fatalf("Pow(%d, %v) = %v, want %v", 1+i, x/20, got, want)
		}
	}
	if Pow(1e9, -64) != 0 || Pow(7, 0) != 1 || Pow(1, 3) != 1 {
		t.Errorf("1e9^-64 = %v, 7^0 = %v, 1^3 = %v", Pow(1e9, -64), Pow(7, 0), Pow(1, 3))
	}
}

func TestAroundOneIsExact(t *testing.T) {
	const least = float64(math.Sqrt2 / 2)
	for e := -1070; e <= 1024; e++ {
		for _, fraction := range []float64{0.5, math.Nextafter(least, 0), least, math.Nextafter(1, 0)} {
			x := math.Ldexp(fraction, e)
			if m, exponent := aroundOne(x); m < least || m >= 2*least || math.Ldexp(m, exponent) != x {
				t.Fatalf("%v is split into %v and %d", x, m, exponent)
			}
		}
	}
}
