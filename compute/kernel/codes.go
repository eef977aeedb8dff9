package kernel

import (
	"fmt"
	"slices"
)

// CodeBlock is how many quantized vectors are stored together. A block has the first two numbers of each of its vectors, then the
// next two, and so on.
const CodeBlock = 16

// DotCodes overwrites dst with the products of q and whole blocks of quantized vectors, and returns the largest. q has an even
// length, and no product may overflow.
func DotCodes(dst []int32, codes []int8, q []int16) int32 {
	if len(dst) == 0 || len(dst)%CodeBlock != 0 || len(q) == 0 || len(q)%2 != 0 || len(codes) != len(dst)*len(q) {
		panic(fmt.Sprintf("compute/kernel: BUG: %d codes for %d vectors of %d", len(codes), len(dst), len(q)))
	}
	if SIMD() {
		return dotCodesVector(&dst[0], &codes[0], &q[0], len(q)/2, len(dst)/CodeBlock)
	}
	clear(dst)
	for block := range slices.Chunk(dst, CodeBlock) {
		for d := 0; d < len(q); d, codes = d+2, codes[2*CodeBlock:] {
			for i := range block {
				block[i] += int32(q[d])*int32(codes[2*i]) + int32(q[d+1])*int32(codes[2*i+1])
			}
		}
	}
	return slices.Max(dst)
}
