package embedding

import "math"

// Magnitudes counts how large the weights of rows are, by dimension, to find the scales that lose least.
type Magnitudes struct {
	// counts are by the exponent and the first classBits bits of the fraction.
	counts [][]float64
}

const classBits = 5

// Add counts a row, whose errors weigh so much.
func (m *Magnitudes) Add(row []float32, weight float64) {
	for len(m.counts) < len(row) {
		m.counts = append(m.counts, make([]float64, 256<<classBits))
	}
	for d, v := range row {
		m.counts[d][math.Float32bits(magnitude(v))>>(23-classBits)] += weight
	}
}

// Scales returns those with the least weighted sum of squared errors in a precision that SharesScales: one for every
// dimension, or one for all.
func (m *Magnitudes) Scales(precision string, byDimension bool) []float32 {
	w, _ := wholeOf(precision)
	f := scaled{bits: w.bits}
	if !byDimension || len(m.counts) == 0 {
		all := make([]float64, 256<<classBits)
		for _, counts := range m.counts {
			for class, n := range counts {
				all[class] += n
			}
		}
		return []float32{f.best(all)}
	}
	each := make([]float32, len(m.counts))
	for d, counts := range m.counts {
		each[d] = f.best(counts)
	}
	return each
}

// best tries all scales.
func (f scaled) best(counts []float64) float32 {
	var losses [255]float64
	for class, n := range counts[:255<<classBits] { // the finite ones
		if n == 0 {
			continue
		}
		v := math.Float32frombits(uint32(2*class+1) << (22 - classBits))
		for i := 1; i < len(losses); i++ {
			d := float64(v - f.weight(f.code(v, scales[i]), scales[i]))
			losses[i] += float64(n * float64(d*d))
		}
	}
	best := 1
	for i := 2; i < len(losses); i++ {
		if losses[i] < losses[best] {
			best = i
		}
	}
	return scales[best]
}
