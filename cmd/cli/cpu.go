package cli

import (
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/proto/fault"
)

// checkCPU refuses an unknown FATHOM_CPU instead of computing on another path than the one asked for.
func checkCPU() error {
	if _, err := kernel.CPU(); err != nil {
		return fault.Input(err)
	}
	return nil
}

// beginComputing is checkCPU for a command whose time goes into the kernels. It also warns if these are slow.
func (a *app) beginComputing() error {
	err := checkCPU()
	if err == nil {
		a.warn(slowCPU())
	}
	return err
}

// slowCPU says why the portable code is in use, or nothing if it is not.
func slowCPU() string {
	if kernel.SIMD() {
		return ""
	}
	why := "this processor has neither AVX2 with FMA nor NEON (a virtual machine may hide them)"
	if len(kernel.Paths()) > 1 {
		why = "FATHOM_CPU is portable"
	}
	return "computing without SIMD instructions, which gives the same results but is many times slower, because " + why
}
