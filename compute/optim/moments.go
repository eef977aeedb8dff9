package optim

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/fathom-train/fathom/compute/kernel"
)

var (
	lambDefinition = definition{
		name: LAMB, about: "Adam with layer-wise learning rates, for large batches", layerwise: true,
		settings: "every_row row_wise look_ahead beta1 beta2 epsilon weight_decay granularity convention coupled sum_gradients trust_floor trust_min trust_max exclude_vectors",
		defaults: Config{LearningRate: 1e-3, Beta1: 0.9, Beta2: 0.999, Epsilon: 1e-6, Convention: TFA, Granularity: Row},
		build:    withMoments,
	}
	adamDefinition = definition{
		name:     Adam,
		settings: "every_row row_wise look_ahead beta1 beta2 epsilon weight_decay",
		defaults: Config{LearningRate: 1e-3, Beta1: 0.9, Beta2: 0.999, Epsilon: 1e-8},
		build:    withMoments,
	}
	adamWDefinition = definition{
		name: AdamW, about: "Adam with decoupled weight decay",
		settings: "every_row row_wise look_ahead beta1 beta2 epsilon weight_decay",
		defaults: Config{LearningRate: 1e-3, Beta1: 0.9, Beta2: 0.999, Epsilon: 1e-8, WeightDecay: 1e-2},
		build:    withMoments,
	}
)

// moments is Adam (Kingma and Ba, 2015, Alg. 1, with weight decay as an L2 term
// of the gradient), AdamW (Loshchilov and Hutter, 2019) and LAMB (You et al.,
// 2020, Alg. 2, with the bias correction and epsilon of TensorFlow Addons). Slot
// 0 is the first moment m, slot 1 the second moment v; both follow the direction
// u documented at kernel.Moments:
//
//	adam, adamw: w -= learning_rate * u
//	lamb: w -= learning_rate * r * u,  r = max(|w|, trust_floor) / |u|
//
// r is clipped to [trust_min, trust_max]; it is 1 when either norm is 0, and
// with Apex's convention when nothing decays. The norms are over one layer: that
// is one call, unless the step brings a ratio along.
type moments struct {
	c Config
	// steps are the factors of the last steps, by number. Nearly all calls of a
	// process are for one step, or lead a row through the last ones, and a miss
	// only costs computing them again.
	steps [stepsKept]atomic.Pointer[stepFactors]
	pages [pagesKept]atomic.Pointer[stepPage]
	// constant has the factors that all steps share.
	constant stepFactors
	// directions holds *[]float32 for the layers too long for the stack.
	directions sync.Pool
}

// stepFactors is what an update needs to know of its step. The order of the
// fields up to t is known to the vector code.
type stepFactors struct {
	kernel.Moments
	rate        float32      // learning rate
	floor       float32      // least weight norm
	least, most float32      // bounds of the trust ratio; most is infinite when there is none
	layerwise   uint32       // 1: the rate is times the trust ratio
	at          Step         // the count is left out
	ahead       *stepFactors // for updates that look ahead
	// usual is the norm up to which a direction has the greatest trust ratio whatever the weights are, thanks to the floor.
	usual float32
}

// magnitude returns the bits of a number without its sign. They are ordered as the numbers are, with NaN last.
func magnitude(x float32) uint32 { return math.Float32bits(x) & math.MaxInt32 }

// vanishing is the magnitude of 2^-75, the greatest number whose square is rounded to 0. Weight decay takes unused rows there.
const vanishing = (127 - 75) << 23

// stepPage has the factors that depend only on the number of a step. A new row of a lazy table needs those of all steps.
type stepPage struct {
	first uint64
	steps [pageSteps]struct{ correct1, correct2, schedule float32 }
}

const pageSteps, pagesKept = 128, 128

// stepsKept is of how many steps the factors are kept.
const stepsKept = 512

// shortLayer is the longest layer whose direction is kept on the stack.
const shortLayer = 64

func newMoments(c Config) *moments {
	o := &moments{c: c, constant: c.constantFactors()}
	o.directions.New = func() any { return new([]float32) }
	return o
}

// constantFactors returns the factors that all steps share.
func (c *Config) constantFactors() (f stepFactors) {
	f.Beta1, f.Rest1 = c.Beta1, float32(1-float64(c.Beta1))
	if c.SumGradients {
		f.Rest1 = 1
	}
	f.Beta2, f.Rest2, f.Epsilon = c.Beta2, float32(1-float64(c.Beta2)), c.Epsilon
	f.floor, f.least, f.most = c.TrustFloor, c.TrustMin, float32(math.Inf(1))
	if c.TrustMax > 0 {
		f.most = c.TrustMax
	}
	if c.adapts() {
		f.layerwise, f.usual = 1, min(0.99*f.floor/f.most, 1e12) // whose square is finite
	}
	switch {
	case c.Name == CowClip: // decays before it clips
	case c.couples():
		f.Coupled = c.WeightDecay
	default:
		f.Decay = c.WeightDecay
	}
	return f
}

// couples reports whether the weight decay is a term of the gradient.
func (c *Config) couples() bool { return c.Name != AdamW && (c.Name != LAMB || c.Coupled) }

// Slots is 2 per weight: the moments m and v.
func (o *moments) Slots(n int) int { return 2 * n }

// Update implements Optimizer.
func (o *moments) Update(w, slots, g []float32, s Step) {
	n := len(w)
	checkLengths(n, 2*n, slots, g)
	if n == 0 {
		return
	}
	var next [16]float32
	switch f := o.plainFactors(s); {
	case !o.looksAhead(s):
		o.update(f, w, slots, g)
	case n <= len(next):
		f.shortMoment(next[:n], w, slots, g)
		o.update(f.ahead, w, slots, g)
		copy(slots, next[:n])
	default:
		long := o.nextMoment(w, slots[:n], g, s)
		o.update(f.ahead, w, slots, g)
		o.storeMoment(slots[:n], long)
	}
}

// update is Update with known factors.
func (o *moments) update(f *stepFactors, w, slots, g []float32) {
	n := len(w)
	if n > 1 && n <= shortLayer && kernel.SIMD() {
		updateRow(&w[0], &slots[0], &slots[n], &g[0], n, f)
		return
	}
	if n == 1 { // the linear weight of a row: most layers of some models
		o.applyOne(f, &w[0], &slots[0], &slots[1], &g[0])
		return
	}
	if n <= shortLayer {
		var u [shortLayer]float32
		o.apply(f, w, slots[:n], slots[n:], g, u[:n])
		return
	}
	p := o.directions.Get().(*[]float32)
	*p = slices.Grow((*p)[:0], n)
	o.apply(f, w, slots[:n], slots[n:], g, (*p)[:n])
	o.directions.Put(p)
}

// apply is Update with room u for the direction.
func (o *moments) apply(f *stepFactors, w, m, v, g, u []float32) {
	f.Direction(u, w, m, v, g)
	o.move(f, w, u)
}

// move takes a layer along its direction.
func (o *moments) move(f *stepFactors, w, u []float32) {
	rate := f.rate
	if f.layerwise != 0 {
		rate *= o.trust(kernel.SumSquares(w), kernel.SumSquares(u))
	}
	kernel.Axpy(-rate, u, w)
}

// applyOne is apply for one weight: the operations of package kernel without
// its calls. The square of one number is the sum of squares.
func (o *moments) applyOne(f *stepFactors, w, m, v, g *float32) {
	grad := *g + float32(f.Coupled**w)
	first := kernel.Canonical(float32(f.Beta1**m) + float32(f.Rest1*grad))
	second := kernel.Canonical(float32(f.Beta2**v) + float32(f.Rest2*float32(grad*grad)))
	u := kernel.Canonical(float32(first*f.Correct1)/(sqrt(float32(second*f.Correct2))+f.Epsilon) + float32(f.Decay**w))
	rate := f.rate
	if size := magnitude(u); size > vanishing && size < magnitude(f.usual) {
		rate *= f.most
	} else if f.layerwise != 0 {
		rate *= o.trust(float32(*w**w), float32(u*u))
	}
	*m, *v = first, second
	*w = kernel.Canonical(*w + float32(-rate*u))
}

// trust returns the trust ratio of a layer from the squares of its norms.
func (o *moments) trust(weight2, direction2 float32) float32 {
	return o.c.trust(sqrt(weight2), sqrt(direction2))
}

// trust returns the trust ratio from the norms of weights and direction.
func (c *Config) trust(weight, direction float32) float32 {
	weight = max(weight, c.TrustFloor)
	if !(weight > 0 && direction > 0) {
		return 1
	}
	return c.bounded(weight / direction)
}

// bounded clips a trust ratio.
func (c *Config) bounded(ratio float32) float32 {
	ratio = max(ratio, c.TrustMin)
	if c.TrustMax > 0 {
		ratio = min(ratio, c.TrustMax)
	}
	return ratio
}

// Ratio implements Layerwise.
func (o *moments) Ratio(weight2, direction2 float64) float32 {
	if !o.c.adapts() {
		return 1
	}
	return o.c.trust(float32(math.Sqrt(weight2)), float32(math.Sqrt(direction2)))
}

// adapts reports whether the rate is times a trust ratio.
func (c *Config) adapts() bool {
	return c.Name == LAMB && (c.Convention != Apex || c.WeightDecay != 0)
}

// Norms implements Layerwise.
func (o *moments) Norms(w, slots, g []float32, s Step) (weight2, direction2 float32) {
	n := len(w)
	checkLengths(n, 2*n, slots, g)
	f := o.factors(s)
	p := o.directions.Get().(*[]float32)
	*p = slices.Grow((*p)[:0], 3*n)
	// The moments are those after the step, so they are made in a copy.
	u, m, v := (*p)[:n], (*p)[n:2*n], (*p)[2*n:3*n]
	copy(m, slots[:n])
	copy(v, slots[n:])
	f.Direction(u, w, m, v, g)
	weight2, direction2 = kernel.SumSquares(w), kernel.SumSquares(u)
	o.directions.Put(p)
	return weight2, direction2
}

// factors returns the factors of an update.
func (o *moments) factors(s Step) *stepFactors {
	if o.looksAhead(s) {
		return o.plainFactors(s).ahead
	}
	return o.plainFactors(s)
}

// plainFactors returns those of a step, whatever its count.
func (o *moments) plainFactors(s Step) *stepFactors {
	t := s.T
	s.Count = 0
	kept := &o.steps[t%stepsKept]
	if f := kept.Load(); f != nil && f.at == s {
		return f
	}
	if t == 0 {
		panic("compute/optim: BUG: update at step 0, steps are counted from 1")
	}
	f := new(stepFactors)
	*f = o.constant
	f.at = s
	if o.setStep(f, t, s.Rate); s.Trust != 0 {
		f.rate, f.layerwise, f.usual = f.rate*s.Trust, 0, 0
	}
	if o.c.LookAhead > 0 {
		f.ahead = f.lookingAhead(o.c.LookAhead)
	}
	kept.Store(f)
	return f
}

// setStep sets the bias corrections and the learning rate of step t, whose Rate is given.
func (o *moments) setStep(f *stepFactors, t uint64, rate float32) {
	kept, first := &o.pages[(t-1)/pageSteps%pagesKept], t-(t-1)%pageSteps
	page := kept.Load()
	if page == nil || page.first != first {
		page = &stepPage{first: first}
		for i := range page.steps {
			s, t := &page.steps[i], first+uint64(i)
			s.correct1 = float32(1 / (1 - power(float64(o.c.Beta1), t)))
			s.correct2 = float32(1 / (1 - power(float64(o.c.Beta2), t)))
			s.schedule = o.c.factor(t)
		}
		kept.Store(page)
	}
	s := &page.steps[t-first]
	f.Correct1, f.Correct2, f.rate = s.correct1, s.correct2, float32(float32(o.c.LearningRate*rate)*s.schedule)
}

// power returns base^n by repeated squaring: the same products in the same
// order everywhere, which math.Pow does not promise.
func power(base float64, n uint64) float64 {
	result := 1.0
	for ; n > 0; n >>= 1 {
		if n&1 != 0 {
			result = float64(result * base)
		}
		base = float64(base * base)
	}
	return result
}

// sqrt is the correctly rounded float32 square root.
func sqrt(x float32) float32 { return float32(math.Sqrt(float64(x))) }

// checkLengths panics unless slots and g fit a layer of n weights.
func checkLengths(n, want int, slots, g []float32) {
	if len(g) != n || len(slots) != want {
		panic(fmt.Sprintf("compute/optim: BUG: update of %d weights with %d slots and a gradient of %d, want %d slots",
			n, len(slots), len(g), want))
	}
}
