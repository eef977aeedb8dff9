package layer

// tanhGrad turns the gradient g of y = tanh(x) into that of x, in place.
func tanhGrad(g, y []float32) {
	for i, v := range y {
		g[i] *= 1 - float32(v*v)
	}
}
