//go:build !amd64

package kernel

// These kernels exist only for x86, so none of them is reached.

const noVector = "compute/kernel: BUG: no vector code"

func decimalsVector(dst *uint64, state uint64, values *byte, n int) int { panic(noVector) }
func expVector512(dst, x *float32, n int, sigmoid bool)                 { panic(noVector) }
func wordsVector(dst *uint64, stream, first uint64, n int)              { panic(noVector) }

func sumBagsVector(x *float32, width int, rows *float32, stride int, index, offsets *int32, weights *float32, bags, mask int) {
	panic(noVector)
}

func spreadBagsVector(x *float32, width int, rows *float32, stride int, index, offsets *int32, weights *float32, bags, mask int) {
	panic(noVector)
}

func sumBagsPair(x *float32, width int, rows *float32, stride int, index, offsets *int32, weights *float32, bags, columns int) {
	panic(noVector)
}

func spreadBagsPair(x *float32, width int, rows *float32, stride int, index, offsets *int32, weights *float32, bags, columns int) {
	panic(noVector)
}

func axpyRowsVector(dst *float32, dstStride int, dstIndex *int32, src *float32, srcStride int, srcIndex *int32, n, width int, weights *float32) {
	panic(noVector)
}

func drop512(y, x *float32, stream, word uint64, n int, threshold uint32, keep float32) {
	panic(noVector)
}

func activationGrad512(dx, dy, y *float32, scale float32, n int) { panic(noVector) }

func addReLURows512(dst, x *float32, rows, stride, n int) { panic(noVector) }

func sumPairs512(y, sums, x *float32, n, dim, width int) { panic(noVector) }

func sumPairsGrad512(dy, sums, x *float32, n, dim, width int, dx *float32, dims *[Line + 1]uint32, add bool) {
	panic(noVector)
}

func sumFields256(sum, x *float32, dim, width int) { panic(noVector) }

func fieldsGrad256(sum, x *float32, dim, width int, dx *float32, dy float32, add bool) {
	panic(noVector)
}

func dotsVector(dst, v, x *float32, n, width int) { panic(noVector) }
