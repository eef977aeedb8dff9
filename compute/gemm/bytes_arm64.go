package gemm

import (
	"golang.org/x/sys/cpu"

	"github.com/fathom-train/fathom/compute/kernel"
)

func fastestByteKernel() byteKernel {
	switch {
	case kernel.SIMD() && cpu.ARM64.HasASIMDDP:
		return dotBytes
	case kernel.SIMD():
		return plainBytes
	}
	return portableBytes
}
