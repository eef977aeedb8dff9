package kernel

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
