package bench

import (
	"context"
	"fmt"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/compute/random"
)

// Lengths of the kernels' slices: three of the first fit into a first-level
// cache, one of the second is more than most last-level caches.
const (
	kernelCached = 2048
	kernelMemory = 16 << 20
	kernelQuick  = 1 << 16
)

// vectors are the operands of one goroutine.
type vectors struct{ x, y, z, w, u []float32 }

func newVectors(n int, stream uint64) vectors {
	fill := func(s uint64) []float32 {
		v := make([]float32, n)
		for i := range v {
			v[i] = random.Unit(random.Word(stream+s, uint64(i))) - 0.5
		}
		return v
	}
	return vectors{fill(1), fill(2), fill(3), fill(4), fill(5)}
}

// kernels lists the kernels bound by memory, with the bytes of an element that are
// read or written, each once, and then the functions bound by arithmetic. A sum goes to w, which no other goroutine has.
var kernels = []struct {
	name  string
	bytes float64 // 0: bound by arithmetic
	run   func(v *vectors)
}{
	{"Dot", 8, func(v *vectors) { v.w[0] = kernel.Dot(v.x, v.y) }},
	{"Sum", 4, func(v *vectors) { v.w[0] = kernel.Sum(v.x) }},
	{"SumSquares", 4, func(v *vectors) { v.w[0] = kernel.SumSquares(v.x) }},
	{"Axpy", 12, func(v *vectors) { kernel.Axpy(1e-6, v.x, v.y) }},
	{"Scale", 8, func(v *vectors) { kernel.Scale(-1, v.x) }},
	{"Add", 12, func(v *vectors) { kernel.Add(v.y, v.x) }},
	{"Mul", 12, func(v *vectors) { kernel.Mul(v.z, v.x, v.y) }},
	{"AddBias", 8, func(v *vectors) {
		const m = 512
		kernel.AddBias(v.y, len(v.y)/m, m, v.x[:m])
	}},
	{"ReLUGrad", 12, func(v *vectors) { kernel.ReLUGrad(v.z, v.x, v.y) }},
	{"ReLU", 8, func(v *vectors) { kernel.ReLU(v.z, v.x) }}, // z is not negative now, as the second moment below must be
	{"Moments.Direction", 28, func(v *vectors) { lambFactors.Direction(v.u, v.w, v.x, v.z, v.y) }},

	{"Exp", 0, each(kernel.Exp)},
	{"Log", 0, each(func(x float32) float32 { return kernel.Log(x + 1) })},
	{"Log1p", 0, each(kernel.Log1p)},
	{"Sigmoid", 0, each(kernel.Sigmoid)},
	{"SigmoidSlice", 0, func(v *vectors) { kernel.SigmoidSlice(v.z, v.x) }},
}

// lambFactors are those of LAMB's thousandth step.
var lambFactors = kernel.Moments{Beta1: 0.9, Rest1: 0.1, Beta2: 0.999, Rest2: 0.001, Correct1: 1, Correct2: 1.582, Epsilon: 1e-6}

func each(f func(float32) float32) func(*vectors) {
	return func(v *vectors) {
		for i, x := range v.x {
			v.z[i] = f(x)
		}
	}
}

// benchKernels measures the element-wise kernels and the reductions, with
// operands in the first-level cache and, of those bound by it, in memory. With
// several threads every one has operands of its own.
func benchKernels(ctx context.Context, b *bencher) error {
	lengths := []int{kernelCached, kernelMemory}
	if b.Quick {
		lengths[1] = kernelQuick
	}
	for _, threads := range b.Threads {
		for _, n := range lengths {
			own := make([]vectors, threads)
			parallel.For(threads, threads, func(_, i int) { own[i] = newVectors(n, uint64(i)*16) })
			for _, k := range kernels {
				elements := float64(n) * float64(threads)
				c := benchCase{name: fmt.Sprintf("%s n=%d", k.name, n), threads: threads, each: true, unit: "GB/s", work: k.bytes * elements / 1e9}
				if k.bytes == 0 {
					if n != kernelCached {
						continue
					}
					c.unit, c.work, c.perItem = "ns/element", elements, true
				}
				err := b.measure(ctx, c, func(thread, _ int) error { k.run(&own[thread]); return nil })
				if err != nil {
					return err
				}
			}
		}
	}
	return nil
}
