package kernel

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func drawnFloats(r *rand.Rand, n int) []float32 {
	x := make([]float32, n)
	for i := range x {
		x[i] = float32(r.NormFloat64() * float64(r.IntN(4))) // with zeros of both signs
	}
	return x
}

// drawnLists returns rows, room for sums, and lists of one to three rows with their offsets.
func drawnLists(rows, lists, width int) (Lines, Sums, Marked, []int) {
	r := rand.New(rand.NewPCG(uint64(lists), uint64(width)))
	var m Marked
	offsets := []int{0}
	for i := range lists {
		for range 1 + r.IntN(3) {
			m.Words = append(m.Words, 2*uint32(r.IntN(rows)))
		}
		m.Words[offsets[i]]++
		offsets = append(offsets, len(m.Words))
	}
	m.Weights = drawnFloats(r, len(m.Words))
	l := Lines{drawnFloats(r, rows*Line), drawnFloats(r, rows), width}
	return l, Sums{drawnFloats(r, lists*width), drawnFloats(r, lists), width}, m, offsets
}

func TestLinesHaveTheBitsOfSingleRows(t *testing.T) {
	for _, path := range Paths() {
		restore, err := SetPath(path)
		if err != nil {
			t.Fatal(err)
		}
		for width := 1; width <= Line; width++ {
			for _, lists := range []int{1, 2, 17, 100} {
				compareLines(t, lists, width)
			}
		}
		restore()
	}
}

func compareLines(t *testing.T, lists, width int) {
	const rows = 9
	l, grads, m, offsets := drawnLists(rows, lists, width)
	rowOf := func(i int) []float32 { return append(slices.Clone(l.Vectors[i*Line:][:width]), l.Scalars[i]) }
	sumOf := func(s Sums, i int) []float32 { return append(slices.Clone(s.Vectors[i*width:][:width]), s.Scalars[i]) }
	expect := func(what string, got, want []float32) {
		if !slices.EqualFunc(got, want, func(a, b float32) bool { return math.Float32bits(a) == math.Float32bits(b) }) {
			t.Errorf("%s, %d lists of width %d: %s is %v, want %v", Path(), lists, width, what, got, want)
		}
	}
	room := make([]float32, lists*width+Line)
	sums := Sums{room[:lists*width], make([]float32, lists), width}
	l.Sum(sums, m)
	expect("what lies behind the sums", room[lists*width:], make([]float32, Line))
	var spread [rows][]float32
	for i := range spread {
		spread[i] = rowOf(i)
	}
	for i := range lists {
		want := rowOf(int(m.Words[offsets[i]] / 2))
		Scale(m.Weights[offsets[i]], want)
		for o := offsets[i]; o < offsets[i+1]; o++ {
			Axpy(m.Weights[o], sumOf(grads, i), spread[m.Words[o]/2])
			if o > offsets[i] {
				Axpy(m.Weights[o], rowOf(int(m.Words[o]/2)), want)
			}
		}
		expect("a sum", sumOf(sums, i), want)
	}
	l.Spread(grads, m)
	for i, want := range spread {
		expect("a row", rowOf(i), want)
	}
}

func TestLinesRefuseARowThatIsNotThere(t *testing.T) {
	for _, pass := range []func(Lines, Sums, Marked){Lines.Sum, Lines.Spread} {
		l, s, m, _ := drawnLists(9, 20, 10)
		m.Words[5] = 2 * 9
		func() {
			defer func() {
				if recover() == nil {
					t.Error("row 9 of 9 was taken")
				}
			}()
			pass(l, s, m)
		}()
	}
}

func BenchmarkLines(b *testing.B) {
	for name, pass := range map[string]func(Lines, Sums, Marked){"sum": Lines.Sum, "spread": Lines.Spread} {
		b.Run(name, func(b *testing.B) {
			l, s, m, _ := drawnLists(3000, 252*39, 10)
			for b.Loop() {
				pass(l, s, m)
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*len(m.Words)), "ns/row")
		})
	}
}
