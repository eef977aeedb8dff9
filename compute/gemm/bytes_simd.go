//go:build amd64 || arm64

package gemm

func (k byteKernel) multiply(t *byteTiles) {
	switch k {
	case dotBytes:
		multiplyDot(t)
	case plainBytes:
		multiplyPlain(t)
	default:
		t.multiplyPortable()
	}
}

func (k byteKernel) measure(r *rounding) {
	if k == portableBytes {
		r.measurePortable()
	} else if r.first < r.end {
		measureVector(r)
	}
}

func (k byteKernel) round(r *rounding) {
	if k == portableBytes {
		r.roundPortable()
	} else if r.first < r.end {
		roundBytesVector(r, r.rows.stripBytes(), r.columns.stripBytes())
	}
}

//go:noescape
func multiplyDot(t *byteTiles)

//go:noescape
func multiplyPlain(t *byteTiles)

//go:noescape
func measureVector(r *rounding)

//go:noescape
func roundBytesVector(r *rounding, rowStrip, columnStrip int)
