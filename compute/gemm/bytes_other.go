//go:build !amd64 && !arm64

package gemm

func fastestByteKernel() byteKernel { return portableBytes }

func (byteKernel) multiply(t *byteTiles) { t.multiplyPortable() }
func (byteKernel) measure(r *rounding)   { r.measurePortable() }
func (byteKernel) round(r *rounding)     { r.roundPortable() }
