// Package nearest finds the vectors that have the largest products with a query. It scans 8-bit copies of them, and rescores in
// float32 every vector that the error of quantization could lift among the best. So the result is exact.
package nearest

import (
	"math"
	"slices"
	"sort"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Index is a set of vectors. It is safe for concurrent use.
type Index struct {
	width   int
	vectors []float32
	// codes are the vectors divided by the scales of their dimensions, of which there is an even number.
	codes  []int8
	scales []float32
	// slack is the most that quantization and rounding change a product with a query of length 1.
	slack float64
}

// With these largest codes, products of up to 1,024 dimensions fit 32 bits.
const codeMax, queryMax = 127, 16383

// chunk is how many vectors all queries scan while they are in the nearest cache.
const chunk = 8 * kernel.CodeBlock

// New indexes finite vectors, which must not change afterwards.
func New(vectors []float32, width int) *Index {
	x := &Index{width: width, vectors: vectors, scales: slices.Repeat([]float32{1e-20}, width+width%2)}
	for v := range slices.Chunk(vectors, width) {
		for d, f := range v {
			if s := float32(math.Abs(float64(f))) / codeMax; s > x.scales[d] {
				x.scales[d] = s
			}
		}
	}
	x.codes = make([]int8, (x.Len()+chunk-1)/chunk*chunk*len(x.scales))
	lost := make([]float32, width)
	for i := range x.Len() {
		to := x.codes[(i-i%kernel.CodeBlock)*len(x.scales)+i%kernel.CodeBlock*2:]
		for d, f := range x.Vector(i) {
			code := float32(math.RoundToEven(float64(f / x.scales[d])))
			to[(d&^1)*kernel.CodeBlock+d&1], lost[d] = int8(code), f-float32(code*x.scales[d])
		}
		x.slack = max(x.slack, length(lost)+length(x.Vector(i))/5000)
	}
	return x
}

func length(v []float32) float64 { return math.Sqrt(float64(kernel.SumSquares(v))) }

// Len is the number of vectors.
func (x *Index) Len() int { return len(x.vectors) / x.width }

// Vector returns one of them.
func (x *Index) Vector(i int) []float32 { return x.vectors[i*x.width:][:x.width] }

// Hit is a vector's number and its product with the query.
type Hit struct {
	Item  int
	Score float32
}

// Query is a vector to search for. Allows is asked only about vectors that may be among the best.
type Query struct {
	Vector []float32
	Allows func(item int) bool
}

// search is a Query under way.
type search struct {
	Query
	codes []int16
	// A product of codes, times unit, is within margin of the exact one. So those below least need no rescoring.
	unit, margin, least float64
}

func (x *Index) begin(q Query) search {
	s := search{Query: q, codes: make([]int16, len(x.scales)), unit: math.SmallestNonzeroFloat32, least: math.Inf(-1)}
	for d, f := range q.Vector {
		s.unit = max(s.unit, math.Abs(float64(f*x.scales[d]))/queryMax)
	}
	for d, f := range q.Vector {
		s.codes[d] = int16(math.RoundToEven(float64(f*x.scales[d]) / s.unit))
	}
	s.margin = float64(length(q.Vector)*x.slack) + float64(s.unit*float64(codeMax*x.width)/2)
	return s
}

// Search returns up to k hits for each query, the best first. Of equal ones, the earlier vector wins.
func (x *Index) Search(queries []Query, k int) [][]Hit {
	searches, best := make([]search, len(queries)), make([][]Hit, len(queries))
	for i, q := range queries {
		searches[i] = x.begin(q)
	}
	var products [chunk]int32
	for first, n := 0, x.Len(); first < n; first += chunk {
		codes := x.codes[first*len(x.scales):][:chunk*len(x.scales)]
		for q := range searches {
			s := &searches[q]
			if float64(kernel.DotCodes(products[:], codes, s.codes)) < s.least {
				continue
			}
			for i, p := range products[:min(chunk, n-first)] {
				if float64(p) >= s.least && s.Allows(first+i) {
					best[q] = s.offer(best[q], Hit{first + i, kernel.Dot(s.Vector, x.Vector(first+i))}, k)
				}
			}
		}
	}
	return best
}

func (s *search) offer(best []Hit, h Hit, k int) []Hit {
	best = slices.Insert(best, sort.Search(len(best), func(i int) bool { return best[i].Score < h.Score }), h)
	if len(best) < k {
		return best
	}
	s.least = (float64(best[k-1].Score) - s.margin) / s.unit
	return best[:k]
}
