package budget

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
)

// fitting finds the forms of a table as k-means finds centers: each form is fitted on its rows, and then each row takes
// the form that costs it least, in loss and in bits, or is dropped.
type fitting struct {
	*vectors
	frame *frame
	price float64
	// rowBits is what a row takes beside its codes.
	rowBits  float64
	fallback []float32
	// origin has the components of the fallback, and offsets those of the sampled rows relative to it.
	origin  []float32
	offsets [][]float32
	forms   [][]artifact.Component
	// chosen is the form of each sampled row.
	chosen []int
	// allCosts is the memory of choose.
	allCosts []float64
}

const fittingRounds = 3

func (v *vectors) fitForms(frame *frame, price float64) (p *plan) {
	f := &fitting{vectors: v, frame: frame, price: price, rowBits: leastFingerprint + keyOverhead + formGuess,
		offsets: zerosLike(frame.sample), chosen: make([]int, len(v.sample))}
	f.setFallback()
	for i, s := range v.sample { // rows begin together whose weight and size are alike within a bit
		size := f.errorIn(nil, f.offsets[i], nil)
		if f.chosen[i] = octave(float32(s.weight))/2<<8 | octave(float32(size))/3; s.weight*size < price*f.rowBits {
			f.chosen[i] = dropped
		}
	}
	for round := range fittingRounds {
		if round > 0 {
			f.rowBits = p.fingerprint() + keyOverhead + formGuess
		}
		f.setFallback()
		members := map[int][]int{}
		for i, form := range f.chosen {
			members[form] = append(members[form], i)
		}
		delete(members, dropped)
		f.forms = nil
		var all []int
		for _, form := range slices.Sorted(maps.Keys(members)) {
			f.forms, all = append(f.forms, f.fitForm(members[form])), append(all, members[form]...)
		}
		if round == 0 && len(members) > 1 { // a small table may have bits for one form only
			f.forms = append(f.forms, f.fitForm(all))
		}
		f.choose()
		p = f.summary()
	}
	return p
}

// setFallback makes the fallback the mean of what it stands for: the dropped rows, and what unknown values have read.
func (f *fitting) setFallback() {
	total := f.unknown + float64(1e-3*f.price) // so that rows of next to no weight do not decide what new values read
	f.fallback = slices.Clone(f.absent)
	for i, s := range f.sample {
		if f.chosen[i] == dropped {
			weight := float64(s.copies() * s.weight)
			total += weight
			kernel.Scale(float32(1-weight/total), f.fallback)
			kernel.Axpy(float32(weight/total), s.row, f.fallback)
		}
	}
	f.fallback = emptyPlan(f.fallback).Fallback
	f.origin = f.frame.components(f.origin, f.fallback)
	for i, z := range f.frame.sample {
		copy(f.offsets[i], z)
		kernel.Axpy(-1, f.origin, f.offsets[i])
	}
}

// nearest returns the code of a component that is nearest to x, and its squared error.
func nearest(c artifact.Component, x float32) (code uint16, squared float64) {
	if c.Bits > 0 {
		// The bits of positive numbers have their order, and compare several times as fast.
		bits := int32(math.Float32bits((x-c.Low)/c.Step + 0.5))
		top := int32(math.Float32bits(float32(int(1)<<(c.Bits&31) - 1)))
		code = uint16(math.Float32frombits(uint32(min(max(bits, 0), top))))
	}
	return code, square(float64(x - c.Low - float32(float32(code)*c.Step)))
}

// errorIn is the loss of a row of weight 1 in a form. It writes the row's codes, unless they are nil.
func (f *fitting) errorIn(form []artifact.Component, z []float32, codes []uint16) (sum float64) {
	for k, c := range form {
		code, squared := nearest(c, z[k])
		if sum += float64(f.frame.scales[k] * squared); codes != nil {
			codes[k] = code
		}
	}
	for k := len(form); k < len(z); k++ {
		sum += float64(f.frame.scales[k] * square(float64(z[k])))
	}
	return sum
}

// componentBits is what a component takes in the header.
func componentBits(c artifact.Component) int { return 20 + 16*min(c.Bits, 1) }

func formBits(form []artifact.Component) (bits int) {
	for _, c := range form {
		bits += componentBits(c)
	}
	return bits + 4
}

// fitForm returns the form that costs some sampled rows least.
func (f *fitting) fitForm(members []int) (form []artifact.Component) {
	values, weights, rows := make([]float32, len(members)), make([]float64, len(members)), 0.0
	for i, at := range members {
		s := f.sample[at]
		weights[i], rows = s.copies()*s.weight, rows+s.copies()
	}
	keep, gain, most := 0, 0.0, 0.0
	for k, scale := range f.frame.scales {
		for i, at := range members {
			values[i] = f.offsets[at][k]
		}
		c, saved := fitComponent(values, weights, rows, f.price/scale)
		if form, gain = append(form, c), gain+float64(scale*saved); gain > most {
			keep, most = k+1, gain
		}
	}
	return form[:keep]
}

// gaussianRange is how many standard deviations the best evenly spaced levels of a normal distribution reach to either
// side, by their bits (Max, 1960).
var gaussianRange = [...]float64{0, 0.80, 1.49, 2.05, 2.51, 2.92, 3.28, 3.61, 3.92}

// fitComponent returns the cheapest way to store weighted values that stand for so many rows, and what it saves over storing 0.
func fitComponent(values []float32, weights []float64, rows, price float64) (best artifact.Component, saved float64) {
	total, sum, squares := 1e-300, 0.0, 0.0
	for i, x := range values {
		total, sum, squares = total+weights[i], sum+float64(weights[i]*float64(x)), squares+float64(weights[i]*square(float64(x)))
	}
	mean, least := sum/total, math.Inf(1)
	spread := max(0, squares-float64(mean*sum))
	try := func(bits int, low, high float64) {
		c := levels(bits, low, high)
		cost := float64(price * (float64(rows*float64(c.Bits)) + float64(componentBits(c))))
		for i, x := range values {
			_, squared := nearest(c, x)
			cost += float64(weights[i] * squared)
		}
		if cost < least {
			best, least = c, cost
		}
	}
	try(0, mean, mean)
	if spread > price*rows {
		low, high := float64(slices.Min(values)), float64(slices.Max(values))
		about := int(min(log2(spread/(price*rows))/2, artifact.ComponentBitsMax-2)) // a bit leaves a quarter of the error
		for bits := max(1, about); bits <= about+2; bits++ {
			reach := float64(math.Sqrt(spread/total) * gaussianRange[min(bits, len(gaussianRange)-1)])
			try(bits, max(low, mean-reach), min(high, mean+reach))
			try(bits, low, high)
		}
	}
	return best, squares - least
}

// levels spaces the codes of so many bits evenly between two numbers.
func levels(bits int, low, high float64) artifact.Component {
	c := artifact.Component{Low: significant(float32(low), bf16Bits)}
	if step := significant(float32((high-float64(c.Low))/float64(max(1, int(1)<<bits-1))), bf16Bits); bits > 0 && step > 0 {
		c.Bits, c.Step = bits, step
	}
	return c
}

// keepingCosts returns what the bits of a row cost in each form.
func (f *fitting) keepingCosts() (costs []float64) {
	for _, form := range f.forms {
		costs = append(costs, f.price*(f.rowBits+float64(codeBits(form))))
	}
	return costs
}

// costs appends what a row costs when it is dropped, and then in each form.
func (f *fitting) costs(dst, keeping []float64, z []float32, weight float64) []float64 {
	without := weight * f.errorIn(nil, z, nil)
	dst = append(dst, without)
	for i, cost := range keeping {
		if cost < without {
			cost += float64(weight * f.errorIn(f.forms[i], z, nil))
		}
		dst = append(dst, cost)
	}
	return dst
}

// cheapest returns the form of the least of costs, and the next higher cost.
func cheapest(costs []float64) (form int, second float64) {
	at := 0
	second = math.Inf(1)
	for i := 1; i < len(costs); i++ {
		if c := costs[i]; c < costs[at] {
			at, second = i, costs[at]
		} else if c < second {
			second = c
		}
	}
	return at - 1, second
}

// choose gives every sampled row its form. Forms that do not pay for their place in the header are left without rows, one by one.
func (f *fitting) choose() {
	keeping := f.keepingCosts()
	size := 1 + len(f.forms)
	f.allCosts = slices.Grow(f.allCosts[:0], size*len(f.sample))
	seconds := make([]float64, len(f.sample))
	for i, s := range f.sample {
		f.allCosts = f.costs(f.allCosts, keeping, f.offsets[i], s.weight)
		f.chosen[i], seconds[i] = cheapest(f.allCosts[i*size:])
	}
	for {
		gains := make([]float64, len(f.forms))
		for i, form := range f.chosen {
			if form != dropped {
				lead := seconds[i] - f.allCosts[i*size+1+form]
				gains[form] += float64(f.sample[i].copies() * (lead - float64(f.price*crowding)))
			}
		}
		worst, least := dropped, 0.0
		for form, gain := range gains {
			if net := gain - float64(f.price*float64(formBits(f.forms[form]))); gain != 0 && net < least {
				worst, least = form, net
			}
		}
		if worst == dropped {
			return
		}
		for i, form := range f.chosen {
			if form == dropped { // it stays so, as forms only get dearer
				continue
			}
			costs := f.allCosts[i*size:][:size]
			mattered := costs[1+worst] <= seconds[i]
			costs[1+worst] = math.Inf(1)
			if mattered {
				f.chosen[i], seconds[i] = cheapest(costs)
			}
		}
	}
}

// crowding is about how many bits a form adds to the names of all forms, for each of its rows.
const crowding = 1.0

// summary sorts the forms by their rows, and returns them as a plan.
func (f *fitting) summary() *plan {
	p, rows := emptyPlan(f.fallback), map[int]float64{}
	var kept keptRows
	for i, s := range f.sample {
		loss := s.weight * f.errorIn(nil, f.offsets[i], nil)
		if form := f.chosen[i]; form == dropped {
			kept.missed += float64(s.copies() * s.weight)
		} else {
			rows[form] += s.copies()
			kept.add(s.copies(), loss, s.weight)
			loss = s.weight * f.errorIn(f.forms[form], f.offsets[i], nil)
		}
		p.loss += float64(s.copies() * loss)
	}
	counts, widest := []float64{}, 0
	for _, at := range slices.SortedFunc(maps.Keys(rows), func(a, b int) int { return cmp.Or(cmp.Compare(rows[b], rows[a]), a-b) }) {
		form := f.forms[at]
		p.Forms, counts, widest = append(p.Forms, form), append(counts, rows[at]), max(widest, len(form))
		p.bits += float64(formBits(form)) + float64(rows[at]*float64(codeBits(form)))
	}
	if f.forms = p.Forms; f.frame.basis != nil {
		p.Basis, p.bits = f.frame.basis[:widest], p.bits+float64(16*widest*len(f.fallback))
	}
	p.addKeys(f.price, kept, f.unknown, counts)
	p.rule = func() rule {
		r := vectorRule{f.frame.into, f.frame.scales, f.origin, f.price, f.rowBits, map[int]float64{}}
		for number, c := range f.classes {
			r.Weights[number] = c.weight
		}
		return r
	}
	return p
}

// vectorRule has what a row needs of a fitting that has ended.
type vectorRule struct {
	Into           [][]float32
	Scales         []float64
	Origin         []float32
	Price, RowBits float64
	// Weights has that of a row of each class.
	Weights map[int]float64
}

func (r vectorRule) encoder(forms [][]artifact.Component) encoder {
	f := &fitting{frame: &frame{into: r.Into, scales: r.Scales}, price: r.Price, rowBits: r.RowBits, forms: forms}
	var z []float32
	var costs []float64
	keeping := f.keepingCosts()
	codes := make([]uint16, len(r.Scales))
	return func(k shard.Key, row []float32, frequency float32) encoded {
		weight, known := r.Weights[octave(frequency)]
		if !known { // it is the row that unknown values have read
			return encoded{form: dropped}
		}
		z = f.frame.components(z, row)
		kernel.Axpy(-1, r.Origin, z)
		costs = f.costs(costs[:0], keeping, z, weight)
		form, _ := cheapest(costs)
		if form == dropped {
			return encoded{form: dropped}
		}
		f.errorIn(forms[form], z, codes)
		return encoded{k, form, costs[0], codes[:len(forms[form])]}
	}
}
