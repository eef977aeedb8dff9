//go:build !amd64

package kernel

// These kernels exist only for x86, so none of them is reached.

const noVector = "compute/kernel: BUG: no vector code"

func decimalsVector(dst *uint64, state uint64, values *byte, n int) int { panic(noVector) }
func expVector512(dst, x *float32, n int)                               { panic(noVector) }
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
