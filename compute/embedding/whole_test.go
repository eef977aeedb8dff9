package embedding

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

var wholes = []string{Int8, Int4, Int3, Int2, Int1}

// drawRow draws a row of any size and magnitude.
func drawRow(t *rapid.T) []float32 {
	magnitude := math.Ldexp(1, rapid.IntRange(-30, 20).Draw(t, "exponent"))
	row := make([]float32, rapid.IntRange(1, 70).Draw(t, "width"))
	for i := range row {
		row[i] = float32(magnitude * rapid.Float64Range(-1, 1).Draw(t, "weight"))
	}
	return row
}

// TestRowsOfWholeNumbers: what is rounded stays as it is when it is rounded again, or written and read,
// so that a worker, an artifact and a server have the same weights.
func TestRowsOfWholeNumbers(t *testing.T) {
	t.Parallel()
	for _, precision := range wholes {
		rapid.Check(t, func(t *rapid.T) {
			row := drawRow(t)
			Round(precision, row)
			again := slices.Clone(row)
			Round(precision, again)
			if !same(again, row) {
				t.Fatalf("%s: %v is rounded again to %v", precision, row, again)
			}
			code := Encode(precision, nil, row)
			if int64(len(code)) != RowBytes(precision, len(row)) {
				t.Fatalf("%s: %d weights take %d bytes, want %d", precision, len(row), len(code), RowBytes(precision, len(row)))
			}
			Decode(precision, again, code)
			if !same(again, row) {
				t.Fatalf("%s: %v is read as %v", precision, row, again)
			}
		})
	}
}

func same(a, b []float32) bool {
	return slices.EqualFunc(a, b, func(x, y float32) bool { return math.Float32bits(x) == math.Float32bits(y) || x != x && y != y })
}

// TestWholeNumbersKeepTheRow: the share of the squared weights that is lost, for weights of a normal
// distribution. The best uniform steps for it lose 0.0000 (8 bits), 0.0115 (4), 0.0374 (3), 0.1188 (2) and
// 0.3634 (1): Max,
// "Quantizing for minimum distortion" (1960), table II. The scale of a row has steps of up to an
// eighth, and its largest weight decides where the search for it begins.
func TestWholeNumbersKeepTheRow(t *testing.T) {
	t.Parallel()
	most := map[string]float64{Int8: 0.0001, Int4: 0.0115, Int3: 0.0374, Int2: 0.13, Int1: 0.3634}
	for precision, most := range most {
		r := rand.New(rand.NewPCG(1, 2))
		lost, all := 0.0, 0.0
		for range 2000 {
			row := make([]float32, 64)
			for i := range row {
				row[i] = float32(r.NormFloat64() / 100)
			}
			rounded := slices.Clone(row)
			Round(precision, rounded)
			for i, v := range row {
				d := float64(v - rounded[i])
				lost, all = lost+d*d, all+float64(v)*float64(v)
			}
		}
		if lost/all > most {
			t.Errorf("%s loses %.5f of the squares, want at most %v", precision, lost/all, most)
		}
	}
}

// TestRowsThatShow: zeros stay, and what is no number, or too large, shows in the whole row.
func TestRowsThatShow(t *testing.T) {
	t.Parallel()
	nan, inf := float32(math.NaN()), float32(math.Inf(1))
	for _, precision := range wholes {
		for _, c := range []struct{ row, want []float32 }{
			{[]float32{0, float32(math.Copysign(0, -1)), 0}, []float32{0, 0, 0}},
			{[]float32{1, nan, 1}, []float32{nan, nan, nan}},
			{[]float32{1, -inf, 1}, []float32{nan, nan, nan}},
			{[]float32{1, 1e9, 1}, []float32{nan, nan, nan}},
		} {
			row := slices.Clone(c.row)
			Round(precision, row)
			read := make([]float32, len(row))
			Decode(precision, read, Encode(precision, nil, row))
			if !same(row, c.want) || !same(read, c.want) {
				t.Errorf("%s: %v becomes %v, and is read as %v", precision, c.row, row, read)
			}
		}
	}
}
