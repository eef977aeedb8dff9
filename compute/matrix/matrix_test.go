package matrix

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
)

// TestAsNumpyHasIt compares singular values and rotations with those in testdata, of numpy.
func TestAsNumpyHasIt(t *testing.T) {
	text, err := os.ReadFile("testdata/golden.json")
	if err != nil {
		t.Fatal(err)
	}
	var cases []struct{ M, Singular, Rotation []float64 }
	if err := json.Unmarshal(text, &cases); err != nil {
		t.Fatal(err)
	}
	for _, c := range cases {
		m := Square{len(c.Singular), c.M}
		values := Singular(m)
		slices.SortFunc(values, func(a, b float64) int { return int(math.Copysign(1, b-a)) })
		near(t, "singular values", values, c.Singular)
		if c.Rotation != nil {
			near(t, "rotation", Rotation(m).V, c.Rotation)
		}
	}
}

func near(t *testing.T, what string, got, want []float64) {
	t.Helper()
	for i := range want {
		if math.Abs(got[i]-want[i]) > 1e-7 {
			t.Errorf("%s of %d: %v, want %v", what, len(want), got, want)
			return
		}
	}
}

// TestRotationOfFewVectors: what the vectors say nothing of still has to be a rotation.
func TestRotationOfFewVectors(t *testing.T) {
	m := NewSquare(3)
	m.AddOuter(1, []float32{0, 1, 0}, []float32{1, 0, 0}) // a = r b
	r := Rotation(m)
	got := make([]float32, 3)
	r.Apply(got, []float32{2, 0, 0})
	if math.Abs(float64(got[1])-2) > 1e-6 {
		t.Errorf("turned to %v, want [0 2 0]", got)
	}
	for i := range 3 {
		if l := norm(r.Row(i)); math.Abs(l-1) > 1e-6 {
			t.Errorf("row %d has the length %v, want 1", i, l)
		}
	}
}

// TestPairingIsTheBest tries all pairings.
func TestPairingIsTheBest(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for n := 1; n <= 6; n++ {
		m := NewSquare(n)
		for i := range m.V {
			m.V[i] = r.NormFloat64()
		}
		sum := func(columns []int) (s float64) {
			for i, j := range columns {
				s += m.Row(i)[j]
			}
			return s
		}
		best := math.Inf(-1)
		var try func(columns []int)
		try = func(columns []int) {
			if len(columns) == n {
				best = max(best, sum(columns))
				return
			}
			for j := range n {
				if !slices.Contains(columns, j) {
					try(append(columns, j))
				}
			}
		}
		try(nil)
		if got := sum(Pairing(m)); math.Abs(got-best) > 1e-9 {
			t.Errorf("%d rows: %v, the best is %v", n, got, best)
		}
	}
}
