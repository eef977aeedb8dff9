package kernel

import (
	"fmt"
	"slices"
)

// CodeBlock is how many quantized vectors are stored together. A block has the first four numbers of each of its vectors, then the
// next four, and so on.
const CodeBlock = 16

// QueryCodeMax keeps the sum of two products within 16 bits, as AVX2 needs.
const QueryCodeMax = 64

// DotCodes overwrites dst with the products of q and whole blocks of quantized vectors, and returns the largest. The length of q
// is a multiple of 4, and its magnitudes are at most QueryCodeMax.
func DotCodes(dst []int32, codes []uint8, q []int8) int32 {
	if len(dst) == 0 || len(dst)%CodeBlock != 0 || len(q) == 0 || len(q)%4 != 0 || len(codes) != len(dst)*len(q) {
		panic(fmt.Sprintf("compute/kernel: BUG: %d codes for %d vectors of %d", len(codes), len(dst), len(q)))
	}
	if SIMD() {
		return dotCodesVector(&dst[0], &codes[0], &q[0], len(q)/4, len(dst)/CodeBlock)
	}
	clear(dst)
	for block := range slices.Chunk(dst, CodeBlock) {
		for d := 0; d < len(q); d, codes = d+4, codes[4*CodeBlock:] {
			for i, c := range codes[:4*CodeBlock] {
				block[i/4] += int32(q[d+i%4]) * int32(c)
			}
		}
	}
	return slices.Max(dst)
}
