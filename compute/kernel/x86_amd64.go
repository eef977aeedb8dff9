package kernel

// decimalsVector is HashDecimals for n values, at least one. It is called only where hasPath(AVX512) holds.
//
//go:noescape
func decimalsVector(dst *uint64, state uint64, values *byte, n int) int

// expVector512 takes a positive multiple of 16. It is called only where hasPath(AVX512) holds.
//
//go:noescape
func expVector512(dst, x *float32, n int, sigmoid bool)

// wordsVector takes a positive multiple of 4.
//
//go:noescape
func wordsVector(dst *uint64, stream, first uint64, n int)

// sumBagsVector and spreadBagsVector take the columns of at least one bag that mask has a bit of. They need AVX-512.
//
//go:noescape
func sumBagsVector(x *float32, width int, rows *float32, stride int, index, offsets *int32, weights *float32, bags, mask int)

//go:noescape
func spreadBagsVector(x *float32, width int, rows *float32, stride int, index, offsets *int32, weights *float32, bags, mask int)

// sumBagsPair and spreadBagsPair are the same with AVX2, for 8 to 16 columns.
//
//go:noescape
func sumBagsPair(x *float32, width int, rows *float32, stride int, index, offsets *int32, weights *float32, bags, columns int)

//go:noescape
func spreadBagsPair(x *float32, width int, rows *float32, stride int, index, offsets *int32, weights *float32, bags, columns int)

// axpyRowsVector takes at least one row.
//
//go:noescape
func axpyRowsVector(dst *float32, dstStride int, dstIndex *int32, src *float32, srcStride int, srcIndex *int32, n, width int, weights *float32)

// drop512 is Drop for a positive multiple of 128 elements that begin with a word. It and the kernels below need AVX-512.
//
//go:noescape
func drop512(y, x *float32, stream, word uint64, n int, threshold uint32, keep float32)

// activationGrad512 takes a positive multiple of 16.
//
//go:noescape
func activationGrad512(dx, dy, y *float32, scale float32, n int)

// addReLURows512 takes at least one row of a positive multiple of 16 numbers.
//
//go:noescape
func addReLURows512(dst, x *float32, rows, stride, n int)

// sumPairs512 takes at least one sample of width numbers, with 1 to 16 dimensions.
//
//go:noescape
func sumPairs512(y, sums, x *float32, n, dim, width int)

// sumPairsGrad512 takes the same. dims has the numbers from 0 to 16, modulo dim.
//
//go:noescape
func sumPairsGrad512(dy, sums, x *float32, n, dim, width int, dx *float32, dims *[Line + 1]uint32, add bool)

// sumFields256 adds up the fields of one sample of width numbers, with 8 to 16 dimensions.
//
//go:noescape
func sumFields256(sum, x *float32, dim, width int)

// fieldsGrad256 is SumPairsGrad for one such sample.
//
//go:noescape
func fieldsGrad256(sum, x *float32, dim, width int, dx *float32, dy float32, add bool)

// dotsVector takes at least four rows of at least one number.
//
//go:noescape
func dotsVector(dst, v, x *float32, n, width int)
