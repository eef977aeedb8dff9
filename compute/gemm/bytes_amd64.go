package gemm

import (
	"golang.org/x/sys/cpu"

	"github.com/fathom-train/fathom/compute/kernel"
)

func fastestByteKernel() byteKernel {
	switch {
	case wide() && cpu.X86.HasAVX512VNNI:
		return dotBytes
	case kernel.SIMD():
		return plainBytes
	}
	return portableBytes
}
