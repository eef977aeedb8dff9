package embedding

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// TestRowsThatShareScales: a weight becomes the nearest multiple of its dimension's scale, and is read as it was written.
func TestRowsThatShareScales(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		row, name := drawRow(t), rapid.SampledFrom([]string{Int8, Int4, Int3, Int2}).Draw(t, "precision")
		n := rapid.SampledFrom([]int{1, len(row)}).Draw(t, "scales")
		of := rapid.SliceOfN(rapid.SampledFrom(scales[1:255]), n, n).Draw(t, "of")
		precision, rounded := WithScales(name, of), slices.Clone(row)
		Round(precision, rounded)
		top := map[string]float64{Int8: 127, Int4: 7, Int3: 3, Int2: 1}[name]
		for d, v := range row {
			s := float64(of[d%n])
			if cut := min(max(float64(v), -top*s), top*s); math.Abs(float64(rounded[d])-cut) > 0.5001*s || math.Mod(float64(rounded[d]), s) != 0 {
				t.Fatalf("%s: %v becomes %v with the scale %v", precision, v, rounded[d], s)
			}
		}
		code, read := Encode(precision, nil, rounded), make([]float32, len(row))
		Decode(precision, read, code)
		if !Known(precision, len(row)) || int64(len(code)) != RowBytes(name, len(row))-1 || !same(read, rounded) {
			t.Fatalf("%s: %v is read from %d bytes as %v", precision, rounded, len(code), read)
		}
	})
}

func TestScalesThatCannotBe(t *testing.T) {
	t.Parallel()
	for _, precision := range []string{"int4:", "int4:5", "int4:5a5", "int4:5a5b", "int4:zz", "int4:00", "int4:ff", "int1:5a", "f16:5a", ":5a5a5a"} {
		if Known(precision, 3) {
			t.Errorf("%q is known", precision)
		}
	}
	row := []float32{1, float32(math.Inf(1)), 0}
	Round("int4:a8", row)
	if Decode("int4:a8", row, Encode("int4:a8", nil, row)); !same(row, []float32{1, float32(math.NaN()), 0}) {
		t.Errorf("read as %v", row)
	}
}

// TestScalesLoseLeast: three levels for a normal distribution lie 1.224 deviations apart (Max, "Quantizing for minimum
// distortion", 1960, table II). Rows that weigh nothing do not count.
func TestScalesLoseLeast(t *testing.T) {
	t.Parallel()
	var m Magnitudes
	r, deviations := rand.New(rand.NewPCG(1, 2)), []float64{0.001, 0.3}
	for range 20_000 {
		m.Add([]float32{float32(r.NormFloat64() * deviations[0]), float32(r.NormFloat64() * deviations[1])}, 1)
		m.Add([]float32{5, 5}, 0)
	}
	for d, s := range m.Scales(Int2, true) {
		if ratio := float64(s) / deviations[d] / 1.224; ratio < 0.93 || ratio > 1.07 {
			t.Errorf("dimension %d: scale %v", d, s)
		}
	}
	if all := m.Scales(Int2, false); len(all) != 1 || all[0] != m.Scales(Int2, true)[1] {
		t.Errorf("one for all: %v", all)
	}
}
