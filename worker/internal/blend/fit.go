package blend

import (
	"github.com/fathom-train/fathom/compute/kernel"
)

// Example has the candidates of a held-out event, and the position of its item among them.
type Example struct {
	Candidates []Candidate
	Right      int
	Weight     float64
}

const inputs = len(Weights{})

// ridge pulls the weights toward those that the fit begins with.
const ridge = 1.0

// Fit maximizes the likelihood of a softmax over each example's candidates, by Newton's method. With fewer than trusted examples,
// the weights move only part of the way from prior.
func Fit(examples []Example, prior Weights, trusted int) Weights {
	w := prior
	loss, step := newton(examples, w, prior)
	for rate, tries := 1.0, 0; tries < 20; tries++ {
		next := w
		for i := range next {
			next[i] -= float32(rate * step[i])
		}
		lower, further := newton(examples, next, prior)
		if !(lower <= loss) {
			rate /= 4
			continue
		}
		if w = next; loss-lower < 1e-4*loss {
			break
		}
		loss, step, rate = lower, further, 1
	}
	for i := range w {
		w[i] = prior[i] + float32((w[i]-prior[i])*min(1, float32(len(examples))/float32(trusted)))
	}
	return w
}

// newton returns the loss at w, and the gradient divided by the curvature.
func newton(examples []Example, w, prior Weights) (loss float64, step [inputs]float64) {
	var curvature [inputs][inputs]float64 // the lower triangle
	for i := range inputs {
		step[i], curvature[i][i] = float64(ridge*float64(w[i]-prior[i])), ridge
		loss += float64(step[i] * float64(w[i]-prior[i]) / 2)
	}
	var shares []float32
	for _, e := range examples {
		shares = shares[:0]
		for k := range e.Candidates {
			shares = append(shares, e.Candidates[k].score(&w))
		}
		kernel.SoftmaxRows(shares, len(shares))
		loss -= float64(e.Weight * float64(kernel.Log(max(shares[e.Right], 1e-30))))
		var mean, x [inputs]float64
		for k, p := range shares {
			for i, input := range &e.Candidates[k].Inputs {
				if x[i] = float64(input - e.Candidates[e.Right].Inputs[i]); x[i] == 0 {
					continue
				}
				weighted := float64(e.Weight * float64(p) * x[i])
				mean[i] += weighted
				for j := range i + 1 {
					curvature[i][j] += float64(weighted * x[j])
				}
			}
		}
		for i := range inputs {
			step[i] += mean[i]
			for j := range i + 1 {
				curvature[i][j] -= float64(mean[i]*mean[j]) / e.Weight
			}
		}
	}
	solve(&curvature, &step)
	return loss, step
}

// solve replaces b by the solution of a positive definite system, of which a has the lower triangle.
func solve(a *[inputs][inputs]float64, b *[inputs]float64) {
	for i := inputs - 1; i > 0; i-- {
		for j := range i {
			factor := a[i][j] / a[i][i]
			b[j] -= float64(factor * b[i])
			for k := range j + 1 {
				a[j][k] -= float64(factor * a[i][k])
			}
		}
	}
	for i := range inputs {
		for j := range i {
			b[i] -= float64(a[i][j] * b[j])
		}
		b[i] /= a[i][i]
	}
}
