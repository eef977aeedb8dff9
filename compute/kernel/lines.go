package kernel

import "unsafe"

// Line is the number of floats in a cache line.
const Line = 16

// Lines are rows that consist of a vector and a scalar, such as an embedding and a first-order weight. Each vector is
// padded to Line numbers. Unlike other kernels, those of Lines do not make NaNs canonical.
type Lines struct {
	Vectors, Scalars []float32
	// Width is how many numbers of a vector count.
	Width int
}

// Marked are weighted lists of rows, none of which is empty. A word is twice the number of a row, plus 1 if it begins a
// list. The lengths of lists vary by chance, and this form needs no branch on them.
type Marked struct {
	Words   []uint32
	Weights []float32
}

// Sums has a vector and a scalar for each list. The vectors lie Stride numbers apart.
type Sums struct {
	Vectors, Scalars []float32
	Stride           int
}

// linesCall has the arguments of the vector code, which takes whole lines. It stops before list number `lists`, or at a
// row that does not exist, and returns the number of words that it has done.
type linesCall struct {
	vectors, scalars       *float32
	sumVectors, sumScalars *float32
	words                  *uint32
	weights                *float32
	rows, lists, n, stride int
}

// call has no lists if the vector code cannot take any.
func (l Lines) call(s Sums, m Marked) linesCall {
	check("Lines", len(l.Vectors), Line*len(l.Scalars))
	check("Marked", len(m.Weights), len(m.Words))
	if !SIMD() || len(m.Words) == 0 || m.Words[0]&1 == 0 || len(s.Vectors) < Line {
		return linesCall{}
	}
	return linesCall{
		vectors: &l.Vectors[0], scalars: &l.Scalars[0], rows: len(l.Scalars),
		sumVectors: &s.Vectors[0], sumScalars: &s.Scalars[0], stride: s.Stride,
		words: &m.Words[0], weights: &m.Weights[0], n: len(m.Words),
		lists: min(len(s.Scalars), (len(s.Vectors)-Line)/s.Stride+1),
	}
}

// Sum sets s to the sums of the lists, added in their order. It may overwrite the numbers between the vectors of s.
func (l Lines) Sum(s Sums, m Marked) {
	c := l.call(s, m)
	o := 0
	if c.lists > 0 {
		o = sumLinesVector(&c, wide())
	}
	for list := c.lists - 1; o < len(m.Words); o++ {
		row := int(m.Words[o] >> 1)
		begins := m.Words[o]&1 == 1
		if begins {
			list++
		}
		addTimes(s.Vectors[list*s.Stride:], l.Vectors[row*Line:][:l.Width], m.Weights[o], begins)
		addTimes(s.Scalars[list:], l.Scalars[row:row+1:len(l.Scalars)], m.Weights[o], begins)
	}
}

// Spread is the backward pass of Sum: it adds s, times the weights, to the rows of the lists. It may change their padding.
func (l Lines) Spread(s Sums, m Marked) {
	c := l.call(s, m)
	o := 0
	if c.lists > 0 {
		o = spreadLinesVector(&c, wide())
	}
	for list := c.lists - 1; o < len(m.Words); o++ {
		row := int(m.Words[o] >> 1)
		list += int(m.Words[o] & 1)
		addTimes(l.Vectors[row*Line:], s.Vectors[list*s.Stride:][:l.Width], m.Weights[o], false)
		addTimes(l.Scalars[row:], s.Scalars[list:list+1:len(s.Scalars)], m.Weights[o], false)
	}
}

// addTimes adds weight times src to the start of dst, or overwrites that.
func addTimes(dst, src []float32, weight float32, overwrite bool) {
	for j, v := range src {
		if overwrite {
			dst[j] = float32(weight * v)
		} else {
			dst[j] += float32(weight * v)
		}
	}
}

// Strided are rows of Stride numbers each, with the places of a vector and a scalar in them. Scalar is -1 if there is none.
type Strided struct {
	Rows                   []float32
	Stride, Vector, Scalar int
}

// Load copies rows into the lines from the first on. It leaves their padding as it is.
func (l Lines) Load(first int, from Strided) {
	n := len(from.Rows) / from.Stride
	copyStrided(l.Vectors[first*Line:], Line, from.Rows[from.Vector:], from.Stride, n, l.Width)
	if from.Scalar >= 0 {
		copyStrided(l.Scalars[first:], 1, from.Rows[from.Scalar:], from.Stride, n, 1)
	}
}

// Store is the inverse of Load.
func (l Lines) Store(first int, to Strided) {
	n := len(to.Rows) / to.Stride
	copyStrided(to.Rows[to.Vector:], to.Stride, l.Vectors[first*Line:], Line, n, l.Width)
	if to.Scalar >= 0 {
		copyStrided(to.Rows[to.Scalar:], to.Stride, l.Scalars[first:], 1, n, 1)
	}
}

// copyStrided copies n rows of up to Line numbers. A call of copy for each would take several times as long.
func copyStrided(dst []float32, dstStride int, src []float32, srcStride, n, width int) {
	if n == 0 {
		return
	}
	to := unsafe.Pointer(&dst[: (n-1)*dstStride+width : len(dst)][0])
	from := unsafe.Pointer(&src[: (n-1)*srcStride+width : len(src)][0])
	switch {
	case width >= 8:
		copyEnds[[8]float32](to, dstStride, from, srcStride, n, width-8)
	case width >= 4:
		copyEnds[[4]float32](to, dstStride, from, srcStride, n, width-4)
	case width >= 2:
		copyEnds[[2]float32](to, dstStride, from, srcStride, n, width-2)
	default:
		copyEnds[float32](to, dstStride, from, srcStride, n, 0)
	}
}

// copyEnds copies a T from the start of each row, and another from so many numbers further on.
func copyEnds[T any](dst unsafe.Pointer, dstStride int, src unsafe.Pointer, srcStride, n, further int) {
	for i := range n {
		to, from := unsafe.Add(dst, 4*i*dstStride), unsafe.Add(src, 4*i*srcStride)
		first, second := *(*T)(from), *(*T)(unsafe.Add(from, 4*further))
		*(*T)(to) = first
		*(*T)(unsafe.Add(to, 4*further)) = second
	}
}
