package app

import (
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/proto/fault"
)

// CheckCPU refuses an unknown FATHOM_CPU instead of computing on another path than the one asked for.
func CheckCPU() error {
	if _, err := kernel.CPU(); err != nil {
		return fault.Input(err)
	}
	return nil
}

// BeginComputing is CheckCPU for a command whose time goes into the kernels. It also warns if these are slow.
func (a *App) BeginComputing() error {
	err := CheckCPU()
	if err == nil {
		a.Warn(SlowCPU())
	}
	return err
}

// SlowCPU says why the portable code is in use, or nothing if it is not.
func SlowCPU() string {
	if kernel.SIMD() {
		return ""
	}
	why := "this processor has neither AVX2 with FMA nor NEON (a virtual machine may hide them)"
	if len(kernel.Paths()) > 1 {
		why = "FATHOM_CPU is portable"
	}
	return "computing without SIMD instructions, which gives the same results but is many times slower, because " + why
}
