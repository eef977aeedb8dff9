package kernel

// SumPairs computes a factorization machine for the samples x [n, fields, dim]. It sets sums [n, dim] to the sums over the
// fields, and y [n] to the sums of the dot products of all pairs of fields.
// With AVX-512 and up to 16 dimensions, one call of a kernel takes all samples.
func SumPairs(y, sums, x []float32) {
	dim, width := pairsShape(y, sums, x)
	if wide() && width > 0 && dim <= Line {
		sumPairs512(&y[0], &sums[0], &x[0], len(y), dim, width)
		return
	}
	clear(sums)
	held := inTwoVectors(dim, width)
	for i := range y {
		row := x[i*width:][:width]
		sum := sums[i*dim:][:dim]
		if held {
			sumFields256(&sum[0], &row[0], dim, width)
		} else {
			SumRows(sum, row)
		}
		y[i] = Canonical(0.5 * (SumSquares(sum) - SumSquares(row)))
	}
}

// SumPairsGrad sets dx to the gradient of SumPairs, or adds that to it. room is scratch memory of the size of one sample.
func SumPairsGrad(dx, dy, sums, x, room []float32, add bool) {
	dim, width := pairsShape(dy, sums, x)
	check("SumPairsGrad", len(dx), len(x))
	if wide() && width > 0 && dim <= Line {
		var dims [Line + 1]uint32
		for i := range dims {
			dims[i] = uint32(i % dim)
		}
		sumPairsGrad512(&dy[0], &sums[0], &x[0], len(dy), dim, width, &dx[0], &dims, add)
		return
	}
	if inTwoVectors(dim, width) {
		for i, scale := range dy {
			fieldsGrad256(&sums[i*dim], &x[i*width], dim, width, &dx[i*width], scale, add)
		}
		return
	}
	for i, scale := range dy {
		// Each copy doubles the number of fields that have the sum.
		for at := copy(room, sums[i*dim:][:dim]); at < width; at *= 2 {
			copy(room[at:], room[:at])
		}
		PairsGrad(dx[i*width:][:width], x[i*width:][:width], room, scale, add)
	}
}

// inTwoVectors reports whether AVX2 can keep the sum of a sample's fields in registers.
func inTwoVectors(dim, width int) bool {
	return Path() == AVX2 && width > 0 && dim >= vector && dim <= 2*vector
}

// pairsShape returns how many numbers a field and a sample have.
func pairsShape(y, sums, x []float32) (dim, width int) {
	if len(y) > 0 && len(sums) > 0 {
		dim = len(sums) / len(y)
		width = len(x) / len(sums) * dim
	}
	check("SumPairs", len(sums), len(y)*dim)
	check("SumPairs", len(x), len(y)*width)
	return dim, width
}
