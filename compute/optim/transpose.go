package optim

import "github.com/fathom-train/fathom/compute/kernel"

// transposed is how many numbers of each row the vector code moves at a time.
const transposed = 4

// loadLanes transposes the first len(dst) numbers of the rows.
func loadLanes(dst []perRow, rows *[BlockRows][]float32) {
	if kernel.SIMD() && len(dst) >= transposed {
		loadVector(&dst[0], rows, len(dst))
		return
	}
	for i, row := range rows {
		for j := range dst {
			dst[j][i] = row[j]
		}
	}
}

// storeLanes is the inverse of loadLanes.
func storeLanes(rows *[BlockRows][]float32, src []perRow) {
	if kernel.SIMD() && len(src) >= transposed {
		storeVector(&src[0], rows, len(src))
		return
	}
	for i, row := range rows {
		for j := range src {
			row[j] = src[j][i]
		}
	}
}
