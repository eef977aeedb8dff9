package layer

// Tower is the hidden layers of an MLP without its last one, for models that
// combine them with something else. There is at least one hidden layer. Backward
// takes dy [n, Width], which it uses as scratch.
type Tower struct{ *MLP }

// NewTower makes the layers for inputs of the given width.
func NewTower(in int, hidden []int, dropout float32, batchNorm bool) *Tower {
	m := NewMLP(in, hidden, 1, dropout, batchNorm)
	m.linear = m.linear[:len(hidden)]
	return &Tower{m}
}

// Forward returns y [n, width of the last hidden layer] of x [n, in], valid
// until the next Forward.
func (t *Tower) Forward(p [][]float32, x []float32, n int, train bool, stream uint64) []float32 {
	t.MLP.Forward(p, nil, x, n, train, stream)
	return t.hidden[len(t.hidden)-1]
}

// Width is that of the last hidden layer.
func (t *Tower) Width() int { return t.linear[len(t.linear)-1].Out }
