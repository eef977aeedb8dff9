package optim

import (
	"fmt"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"unsafe"

	"github.com/fathom-train/fathom/compute/kernel"
)

// blockConfigs have every setting that Rows reads.
func blockConfigs() []Config {
	all := []Config{
		{Name: LAMB, Coupled: true, TrustFloor: 1, TrustMax: 0.1, LookAhead: 2, Schedule: Linear, DecaySteps: 9000, AverageSteps: 50, AverageStops: 3},
		{Name: LAMB, TrustFloor: 0.5, TrustMin: 0.1, TrustMax: 0.3, WarmupSteps: 20},
		{Name: LAMB, Coupled: true, SumGradients: true},
		{Name: LAMB, Coupled: true, RowWise: true, LookAhead: 1, AverageSteps: 7},
		{Name: Adam, AverageSteps: 9, Beta2: 0.9},
		{Name: Adam, RowWise: true, Beta1: 0.1},
		{Name: AdamW, Schedule: Cosine, DecaySteps: 9000},
	}
	for i := range all {
		c := &all[i]
		c.Version, c.EveryRow, c.LearningRate, c.WeightDecay = 2, true, 0.01, 0.001
		*c = c.WithDefaults()
	}
	return all
}

// oneColumn is a table with one column, and with the optimizer that updates a single row of it.
type oneColumn struct {
	*Rows
	single Optimizer
}

func newOneColumn(t testing.TB, c Config, width int) oneColumn {
	o, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	return oneColumn{NewRows([]RowColumn{{Config: c, Slots: width, Width: width}}, width, width+o.Slots(width)), o}
}

func falling(step uint64) float32 { return 1 / float32(1+step/3000) }

func meanFalling(last, to uint64) float32 {
	var sum float32
	for step := last + 1; step <= to; step++ {
		sum += falling(step)
	}
	return sum / float32(to-last)
}

func (o oneColumn) update(row, g []float32, last uint64, s Step) {
	b := o.Block(meanFalling)
	defer b.Release()
	b.AddUpdate(row, g, last, 1, s.Count)
	b.Update([]Step{{T: s.T, Rate: s.Rate, Trust: s.Trust}})
}

func (o oneColumn) read(row []float32, last, step uint64) []float32 {
	b := o.Block(meanFalling)
	defer b.Release()
	row = slices.Clone(row)
	b.AddRead(row, row, last)
	b.Read(step)
	return row
}

func scaledNormals(r *rand.Rand, n int, scale float64) (x []float32) {
	for range n {
		x = append(x, float32(scale*r.NormFloat64()))
	}
	return x
}

// distance is the norm of a-b.
func distance(a, b []float32) float64 {
	var sum float64
	for i := range a {
		sum += math.Pow(float64(a[i]-b[i]), 2)
	}
	return math.Sqrt(sum)
}

func length(a []float32) float64 { return distance(a, make([]float32, len(a))) }

// Update is checked against PyTorch and the papers (golden_test.go).
func TestBlocksUpdateAsSingleRowsDo(t *testing.T) {
	for _, c := range blockConfigs() {
		c.AverageSteps, c.AverageStops = 0, 0
		for _, width := range []int{1, 10} {
			o, r := newOneColumn(t, c, width), rand.New(rand.NewPCG(1, 2))
			got := append(scaledNormals(r, width, 0.1), make([]float32, o.single.Slots(width))...)
			for step := uint64(1); step <= 60; step++ {
				g, s := scaledNormals(r, width, 0.01), Step{T: step, Rate: 0.5, Count: r.Uint32N(3)}
				if step%5 == 0 {
					s.Trust = 0.75
				}
				before, want := slices.Clone(got), slices.Clone(got)
				o.single.Update(want[:width], want[width:], g, s)
				o.update(got, g, step-1, s)
				if distance(got, want) > 1e-3*distance(before, want) {
					t.Fatalf("%+v: step %d gives %v, want %v", c, step, got, want)
				}
			}
		}
	}
}

// The closed form is an approximation. It must stay near the replay for what training makes of a row: bursts of gradients
// and gaps of all lengths.
func TestAGapEndsNearItsReplay(t *testing.T) {
	const width, last = 10, 2000
	for _, c := range []Config{
		{Name: LAMB, Coupled: true, TrustFloor: 1, TrustMax: 0.1, LearningRate: 0.15, WeightDecay: 1e-4},
		{Name: LAMB, Coupled: true, TrustFloor: 1, TrustMax: 0.1, LearningRate: 0.15, WeightDecay: 1e-4, RowWise: true},
		{Name: Adam, LearningRate: 0.01, WeightDecay: 1e-4, Schedule: Linear, DecaySteps: 8000},
		{Name: Adam, LearningRate: 0.01},
		{Name: AdamW, LearningRate: 0.01, WeightDecay: 0.1},
	} {
		c.Version, c.EveryRow = 2, true
		o, r := newOneColumn(t, c.WithDefaults(), width), rand.New(rand.NewPCG(1, 2))
		row := append(scaledNormals(r, width, 0.3), make([]float32, o.single.Slots(width))...)
		for step := uint64(last - 200); step <= last; step++ {
			o.single.Update(row[:width], row[width:], scaledNormals(r, width, 0.001), At(step))
		}
		want := slices.Clone(row)
		for step := uint64(last + 1); step <= last+4000; step++ {
			o.single.Update(want[:width], want[width:], make([]float32, width), Step{T: step, Rate: falling(step), Count: 1})
			got, moved := o.read(row, last, step), distance(row[:width], want[:width])
			bound := 0.15
			if c.Name == AdamW { // its decay is exponential, and has exp(-2) left where the closed form reaches zero
				bound = 0.17
			}
			if step == last+1 {
				bound = 0.01
			}
			if off := distance(got[:width], want[:width]); off > bound*moved {
				t.Fatalf("%+v: a gap of %d steps moves the weights by %.3g, and the closed form is off by %.3g", c, step-last, moved, off)
			}
		}
	}
}

// With the default weight decay, the replay makes a rare row forget a record before the next epoch brings it again. The
// row's information is then all in the average. Both must hold for the closed form, or models overfit sooner.
func TestARareRowForgetsItsRecordAndKeepsItsAverage(t *testing.T) {
	const width, epoch, steps = 10, 80, 1600
	c := Config{Name: LAMB, Version: 2, EveryRow: true, Coupled: true, TrustFloor: 1, TrustMax: 0.1, LearningRate: 0.15,
		WeightDecay: 1e-3, AverageSteps: steps}.WithDefaults()
	o, r := newOneColumn(t, c, width), rand.New(rand.NewPCG(1, 2))
	got, want, last := make([]float32, 4*width), make([]float32, 4*width), uint64(0)
	g := scaledNormals(r, width, 1e-3)
	for step := uint64(1); step <= steps; step++ {
		s := Step{T: step, Rate: 1, Count: 1}
		if step%epoch != epoch/2 {
			o.single.Update(want[:width], want[width:], make([]float32, width), s)
			continue
		}
		if left, most := length(o.read(got, last, step-1)[:width]), length(want[:width]); left > most {
			t.Errorf("before step %d the weights have the norm %.3g, and after the replay %.3g", step, left, most)
		}
		o.single.Update(want[:width], want[width:], g, s)
		o.update(got, g, last, s)
		last = step
	}
	if average := o.read(got, last, steps)[:width]; distance(average, want[:width]) > 0.15*length(want[:width]) {
		t.Errorf("the average is %v, and that of the replay %v", average, want[:width])
	}
}

// The average of a row that is updated now and then is close to the weighted mean of the weights that readers have seen.
func TestTheAverageCrossesGaps(t *testing.T) {
	const width, steps = 4, 600
	c := Config{Name: Adam, Version: 2, EveryRow: true, LearningRate: 0.002, WeightDecay: 1e-3, AverageSteps: steps}.WithDefaults()
	o, r := newOneColumn(t, c, width), rand.New(rand.NewPCG(1, 2))
	c.AverageSteps = 0
	plain := newOneColumn(t, c, width)
	row := append(scaledNormals(r, width, 1), make([]float32, 3*width)...)
	own, want, last := slices.Clone(row[:3*width]), make([]float32, width), uint64(0)
	for step := uint64(1); step <= steps; step++ {
		if r.IntN(20) == 0 {
			g := scaledNormals(r, width, 0.01)
			o.update(row, g, last, At(step))
			plain.update(own, g, last, At(step))
			last = step
		}
		share := (math.Pow(float64(step), 3) - math.Pow(float64(step-1), 3)) / math.Pow(steps, 3)
		kernel.Axpy(float32(share), plain.read(own, last, step)[:width], want)
	}
	if got := o.read(row, last, steps)[:width]; distance(got, want) > 0.01*length(want) {
		t.Errorf("at the stop the weights are %v, and their mean is %v", got, want)
	}
	if got, want := o.read(row, last, steps+1)[:width], plain.read(own, last, steps+1)[:width]; !slices.Equal(got, want) {
		t.Errorf("after the stop the weights are %v, want %v", got, want)
	}
}

// blockRun updates and reads rows of two columns in blocks of some size, and returns all that was written.
func blockRun(t *testing.T, c Config, width, size int, next func() float32) (written []float32) {
	linear, o := c, mustNew(t, c)
	linear.WeightDecay /= 10
	numbers := 1 + width + o.Slots(1) + o.Slots(width) + 1
	rows := NewRows([]RowColumn{
		{Config: linear, Weights: 0, Slots: 1 + width, Width: 1},
		{Config: c, Weights: 1, Slots: 1 + width + o.Slots(1), Width: width, Frozen: true},
	}, 1+width, numbers)
	const count, step = 48, 5001
	var all []guarded
	read, update := rows.Block(meanFalling), rows.Block(meanFalling)
	for i := range count {
		row, g, weights := newGuarded(numbers, i%7, next), newGuarded(1+width, i%5, next), newGuarded(1+width, i%3, next)
		row.in[numbers-1] = float32(i % 9 / 8)
		all = append(all, row, g, weights)
		last := uint64(step - 1 - i*i*i%step)
		read.AddRead(weights.in, row.in, last)
		update.AddUpdate(row.in, g.in, last, 1/float32(1+i%3), uint32(i%4))
		if (i+1)%size == 0 {
			read.Read(step - 1)
			update.Update([]Step{{T: step, Rate: 0.5}, {T: step, Rate: 0.25}})
		}
	}
	for _, g := range all {
		written = append(written, g.whole...)
	}
	return written
}

func TestBlocksHaveTheSameBitsOnEveryPathAndInAnyCompany(t *testing.T) {
	for _, c := range blockConfigs() {
		for _, width := range []int{1, 2, 3, 10, 33} {
			for _, numbers := range []func(*rand.Rand) func() float32{awkward, ordinary} {
				var want []float32
				for _, path := range kernel.Paths() {
					restore, err := kernel.SetPath(path)
					if err != nil {
						t.Fatal(err)
					}
					for _, size := range []int{1, 6, BlockRows} {
						got := blockRun(t, c, width, size, numbers(rand.New(rand.NewPCG(3, 4))))
						if want == nil {
							want = got
						}
						if !slices.EqualFunc(got, want, sameBits) {
							t.Errorf("%+v: rows of width %d in blocks of %d have other bits with %s", c, width, size, path)
						}
					}
					restore()
				}
			}
		}
	}
}

// ordinary returns positive numbers of the sizes that training has. They take no floating-point function of the platform.
func ordinary(r *rand.Rand) func() float32 {
	return func() float32 { return float32(1+r.IntN(1000)) / float32(uint64(1000)<<r.IntN(30)) }
}

// The bits are part of the format: checkpoints and the logs of running jobs go on with them.
func TestBlocksKeepTheirBits(t *testing.T) {
	sum := crc32.NewIEEE()
	for _, c := range blockConfigs() {
		written := blockRun(t, c, 10, BlockRows, ordinary(rand.New(rand.NewPCG(3, 4))))
		sum.Write(unsafe.Slice((*byte)(unsafe.Pointer(&written[0])), 4*len(written)))
	}
	if got, want := sum.Sum32(), uint32(0x8fd997d8); got != want {
		t.Errorf("the checksum is %#x, want %#x", got, want)
	}
}

func TestFrozenRowsStayInABlock(t *testing.T) {
	c := blockConfigs()[0]
	rows := NewRows([]RowColumn{{Config: c, Slots: 2, Width: 2, Frozen: true}}, 2, 9)
	frozen, free := []float32{1e-20, 2, 0, 0, 0, 0, 0, 0, 1}, []float32{1, 2, 0, 0, 0, 0, 0, 0, 0}
	b := rows.Block(meanFalling)
	b.AddUpdate(frozen, []float32{1, 1}, 3, 1, 1)
	b.AddUpdate(free, []float32{1, 1}, 3, 1, 1)
	b.Update([]Step{At(50)})
	if want := []float32{1e-20, 2, 0, 0, 0, 0, 0, 0, 1}; !slices.Equal(frozen, want) || free[0] == 1 {
		t.Errorf("the frozen row is %v, and the other one %v", frozen, free)
	}
}

func subnormals(x []float32) (n int) {
	for _, v := range x {
		if v != 0 && magnitude(v) < 1<<23 {
			n++
		}
	}
	return n
}

// A weight that gets one gradient and then none, as that of a dead hidden unit, decays for good in version 1.
func TestVersion2LeavesNoSubnormalNumber(t *testing.T) {
	for _, c := range []Config{
		{Name: LAMB, Coupled: true, TrustFloor: 1, TrustMax: 0.1, WeightDecay: 0.01, LearningRate: 0.1, AverageSteps: 100},
		{Name: Adam, Beta2: 0.9},
		{Name: SGD, Momentum: 0.9},
		{Name: CowClip, Beta2: 0.9},
		{Name: EMA},
	} {
		seen := map[int64]int{}
		for _, c.Version = range []int64{1, 2} {
			o := mustNew(t, c)
			row, g := make([]float32, 9+o.Slots(9)), slices.Repeat([]float32{0.01}, 9)
			for step := uint64(1); step <= 3000; step++ {
				o.Update(row[:9], row[9:], g, At(step))
				clear(g)
				seen[c.Version] += subnormals(row)
			}
		}
		if seen[1] == 0 || seen[2] > 0 {
			t.Errorf("%s: version 1 has stored %d subnormal numbers, and version 2 %d", c.Name, seen[1], seen[2])
		}
	}
}

// BenchmarkBlocks updates rows of the default job that lie in the nearest cache.
func BenchmarkBlocks(b *testing.B) {
	for _, width := range []int{10, 64} {
		b.Run(fmt.Sprint(width), func(b *testing.B) {
			o, r := newOneColumn(b, blockConfigs()[0], width), rand.New(rand.NewPCG(1, 2))
			rows, g := make([]float32, BlockRows*4*width), scaledNormals(r, width, 0.001)
			block := o.Block(meanFalling)
			for b.Loop() {
				for i := range BlockRows {
					block.AddUpdate(rows[i*4*width:][:4*width], g, uint64(999-i*i), 1, 1)
				}
				block.Update([]Step{At(1001)})
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*BlockRows), "ns/row")
		})
	}
}
