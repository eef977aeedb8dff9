// Package nearest finds the vectors that have the largest products with a query. It scans 8-bit copies of them, and rescores in
// float32 every vector that the error of quantization could lift among the best. So the result is exact.
package nearest

import (
	"math"
	"slices"
	"sort"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/worker/internal/huge"
)

// Index is a set of vectors. It is safe for concurrent use.
type Index struct {
	width   int
	vectors []float32
	// codes are the vectors divided by the scales of their dimensions, plus codeMax. The scales are padded to a multiple of 4.
	codes  []uint8
	scales []float32
	// slack is the most that quantization and rounding change a product with a query of length 1.
	slack float64
	// longest is the largest length of the codes of a vector, without codeMax added.
	longest float64
}

const codeMax = 127

// roundsToWhole is so large that a sum with it has no bits for a fraction.
const roundsToWhole = 3 << 22

// chunk is how many vectors all queries scan while they are in the nearest cache.
const chunk = 8 * kernel.CodeBlock

// New indexes finite vectors, which must not change afterwards.
func New(vectors []float32, width int) *Index {
	x := &Index{width: width, vectors: vectors, scales: slices.Repeat([]float32{1e-20}, (width+3)&^3)}
	largest := make([]uint32, width) // as bits, which are in the order of positive numbers
	for v := range slices.Chunk(vectors, width) {
		for d, f := range v {
			largest[d] = max(largest[d], math.Float32bits(f)&^(1<<31))
		}
	}
	inverses := make([]float32, width)
	for d, bits := range largest {
		x.scales[d] = max(x.scales[d], math.Float32frombits(bits)/codeMax)
		inverses[d] = 1 / x.scales[d]
	}
	x.codes = huge.Make[uint8]((x.Len() + chunk - 1) / chunk * chunk * len(x.scales))
	x.encode(inverses)
	return x
}

// encode sets the codes, and the bounds of their errors.
func (x *Index) encode(inverses []float32) {
	up, down := slices.Repeat([]float32{roundsToWhole}, x.width), slices.Repeat([]float32{-roundsToWhole}, x.width)
	codes, lost := make([]float32, len(x.scales)), make([]float32, x.width)
	own := codes[:x.width]
	for i := range x.Len() {
		v := x.Vector(i)
		kernel.Mul(own, v, inverses)
		kernel.Add(own, up)
		to := x.codes[(i-i%kernel.CodeBlock)*len(x.scales)+i%kernel.CodeBlock*4:]
		for d := 0; d < len(codes); d += 4 {
			four := (*[4]float32)(codes[d:])
			*(*[4]uint8)(to[d*kernel.CodeBlock:]) = [4]uint8{codeOf(four[0]), codeOf(four[1]), codeOf(four[2]), codeOf(four[3])}
		}
		kernel.Add(own, down)
		kernel.Mul(lost, own, x.scales[:x.width])
		kernel.Axpy(-1, v, lost)
		x.longest = max(x.longest, length(own))
		x.slack = max(x.slack, length(lost)+length(v)/5000)
	}
}

// codeOf takes a sum with roundsToWhole, whose lowest bits are the rounded number.
func codeOf(sum float32) uint8 { return uint8(math.Float32bits(sum)) + codeMax }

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

// Query is a vector to search for, among a set of vectors or all. Allows is asked only about those that may be among the best,
// and may be nil too.
type Query struct {
	Vector []float32
	Among  Set
	Allows func(item int) bool
}

// Admits reports whether a vector may be found.
func (q *Query) Admits(i int) bool {
	return (q.Among == nil || q.Among.Has(i)) && (q.Allows == nil || q.Allows(i))
}

// sparse is how many codes are scanned in the time that one exact product takes.
const sparse = 25

// search is a Query under way.
type search struct {
	Query
	codes []int8
	// The exact product is at most that of the codes times unit, plus margin. So those below least need no rescoring.
	unit, margin, least float64
}

func (x *Index) begin(q Query) search {
	s := search{Query: q, codes: make([]int8, len(x.scales)), unit: math.SmallestNonzeroFloat32, least: math.Inf(-1)}
	for d, f := range q.Vector {
		s.unit = max(s.unit, math.Abs(float64(f*x.scales[d]))/kernel.QueryCodeMax)
	}
	var lost, added float64 // the squared errors of the query's codes, and what codeMax adds to every product
	for d, f := range q.Vector {
		exact := float64(f*x.scales[d]) / s.unit
		code := math.RoundToEven(exact)
		s.codes[d], lost, added = int8(code), lost+float64((exact-code)*(exact-code)), added+float64(code*codeMax)
	}
	s.margin = float64(length(q.Vector)*x.slack) + float64(s.unit*(float64(math.Sqrt(lost)*x.longest)-added))
	return s
}

// Search returns up to k hits for each query, the best first. Of equal ones, the earlier vector wins.
func (x *Index) Search(queries []Query, k int) [][]Hit {
	searches, best := make([]search, len(queries)), make([][]Hit, len(queries))
	var scanning []int
	for i, q := range queries {
		searches[i] = x.begin(q)
		if q.Among == nil || sparse*q.Among.Len() > x.Len() {
			scanning = append(scanning, i)
			continue
		}
		for item := range q.Among.All() {
			if h := (Hit{item, kernel.Dot(q.Vector, x.Vector(item))}); (len(best[i]) < k || h.Score > best[i][k-1].Score) && q.Admits(item) {
				best[i] = searches[i].offer(best[i], h, k)
			}
		}
	}
	var products [chunk]int32
	for first, n := 0, x.Len(); first < n && len(scanning) > 0; first += chunk {
		codes := x.codes[first*len(x.scales):][:chunk*len(x.scales)]
		for _, q := range scanning {
			s := &searches[q]
			if float64(kernel.DotCodes(products[:], codes, s.codes)) < s.least {
				continue
			}
			for i, p := range products[:min(chunk, n-first)] {
				if float64(p) >= s.least && s.Admits(first+i) {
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
