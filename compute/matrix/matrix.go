// Package matrix has what is done with small matrices when models are looked into: singular values, the best rotation,
// and the best pairing. All are float64, row by row.
package matrix

import (
	"cmp"
	"math"
	"slices"
)

// Square is a matrix of N x N elements.
type Square struct {
	N int
	V []float64
}

// NewSquare returns a matrix of zeros.
func NewSquare(n int) Square { return Square{n, make([]float64, n*n)} }

// Row returns a row, to be read or written.
func (m Square) Row(i int) []float64 { return m.V[i*m.N : (i+1)*m.N] }

// AddOuter adds scale times the product of the column a and the row b.
func (m Square) AddOuter(scale float64, a, b []float32) {
	for i, x := range a {
		if x == 0 {
			continue
		}
		s, row := scale*float64(x), m.Row(i)
		for j, y := range b {
			row[j] += float64(s * float64(y))
		}
	}
}

// Apply writes the product of the matrix and a column to dst, which is another one.
func (m Square) Apply(dst, x []float32) {
	for i := range dst {
		dst[i] = float32(dot(m.Row(i), x))
	}
}

func dot(a []float64, b []float32) (sum float64) {
	for i, x := range a {
		sum += float64(x * float64(b[i]))
	}
	return sum
}

// decompose finds orthogonal rows: the rows of w are those of v times m, v is orthogonal, and the length of each row of w
// is a singular value (one-sided Jacobi; Hestenes, 1958).
func decompose(m Square) (w, v Square) {
	n := m.N
	w, v = NewSquare(n), NewSquare(n)
	copy(w.V, m.V)
	for i := range n {
		v.Row(i)[i] = 1
	}
	const sweeps, exact = 60, 1e-14
	for range sweeps {
		still := true
		for p := range n {
			for q := p + 1; q < n; q++ {
				a, b := w.Row(p), w.Row(q)
				var aa, bb, ab float64
				for i, x := range a {
					aa, bb, ab = aa+float64(x*x), bb+float64(b[i]*b[i]), ab+float64(x*b[i])
				}
				if math.Abs(ab) <= exact*math.Sqrt(aa*bb) {
					continue
				}
				still = false
				zeta := (bb - aa) / (2 * ab)
				t := math.Copysign(1/(math.Abs(zeta)+math.Sqrt(1+float64(zeta*zeta))), zeta)
				c := 1 / math.Sqrt(1+float64(t*t))
				turn(a, b, c, c*t)
				turn(v.Row(p), v.Row(q), c, c*t)
			}
		}
		if still {
			break
		}
	}
	return w, v
}

func turn(a, b []float64, c, s float64) {
	for i, x := range a {
		y := b[i]
		a[i], b[i] = float64(c*x)-float64(s*y), float64(s*x)+float64(c*y)
	}
}

// Singular returns the singular values; of a covariance they are the variances along its axes.
func Singular(m Square) []float64 {
	w, _ := decompose(m)
	values := make([]float64, m.N)
	for i := range values {
		values[i] = norm(w.Row(i))
	}
	return values
}

// Eigen returns the eigenvalues of a covariance, the largest first, and its eigenvectors as rows.
func Eigen(m Square) (values []float64, vectors Square) {
	w, v := decompose(m)
	order := make([]int, m.N)
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(norm(w.Row(b)), norm(w.Row(a))) })
	vectors.N = m.N
	for _, i := range order {
		values, vectors.V = append(values, norm(w.Row(i))), append(vectors.V, v.Row(i)...)
	}
	return values, vectors
}

func norm(row []float64) float64 {
	sum := 0.0
	for _, x := range row {
		sum += float64(x * x)
	}
	return math.Sqrt(sum)
}

// Rotation returns the orthogonal r with the smallest sum of |r b - a|^2 (Schönemann, 1966), given the sum of the
// products of the columns a and the rows b. Directions that nothing is known of stay as they are.
func Rotation(products Square) Square {
	n := products.N
	m := NewSquare(n)
	copy(m.V, products.V)
	size := cmp.Or(norm(m.V), 1)
	for i := range n {
		m.Row(i)[i] += float64(1e-9 * size)
	}
	// v m = s u with orthogonal rows u, so m = v' s u, and the rotation is v' u.
	w, v := decompose(m)
	r := NewSquare(n)
	for k := range n {
		u := w.Row(k)
		length := norm(u)
		if length == 0 {
			continue
		}
		for i, x := range v.Row(k) {
			for j, y := range u {
				r.V[i*n+j] += x * y / length
			}
		}
	}
	return r
}
