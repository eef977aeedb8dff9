package blend

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Example has the candidates of a held-out event, and the position of its item among them.
type Example struct {
	Candidates []Candidate
	Right      int
	Weight     float64
}

// ridge pulls the weights toward those that the fit begins with.
const ridge = 1.0

// fitting finds weights that stay near a prior, and never fall below those of least.
type fitting struct {
	prior, least Weights
	// With fewer than trusted examples, the weights move only part of the way from prior.
	trusted int
}

// leastOf returns the lower bounds of the weights in a situation. guest has the weights of live counts that users are to follow.
//
// More users never harm an item in a guest's list, through its trends, or through live counts. A user's list follows those at least
// as much as guest says. The fit alone would not see to that, because the held-out events of a steady log have no item that rises.
func leastOf(situation int, guest Weights) (least Weights) {
	if situation&^withLive == asGuest {
		return least
	}
	for i := range least {
		least[i] = float32(math.Inf(-1))
	}
	clear(least[trend:storedTotal])
	if situation&withCart != 0 { // what goes with a cart depends little on the hour
		guest = Weights{}
	}
	if situation&withLive != 0 {
		copy(least[total:latest+1], guest[total:])
		copy(least[trend:storedTotal], guest[trend:])
		least[shortRecent] = 0
	}
	return least
}

// followed returns the weights of guests × (first-time choices among the examples / all examples). Habits do not follow what rises.
func followed(guest Weights, examples []Example) Weights {
	firstTimes := 0
	for _, e := range examples {
		if e.Candidates[e.Right].Inputs[seen] == 0 {
			firstTimes++
		}
	}
	kernel.Scale(float32(firstTimes)/float32(max(len(examples), 1)), guest[:])
	return guest
}

// raised returns weights within the bounds. What a live count gains is taken from a stored one, so that the scores stay about
// the same until an item rises.
func raised(w, least Weights) Weights {
	for i := range w {
		if w[i] >= least[i] {
			continue
		}
		gain := least[i] - w[i]
		w[i] = least[i]
		switch i {
		case total:
			w[storedTotal] -= gain
		case latest:
			w[storedLatest] -= gain
		default:
			w[storedRecent] -= gain
		}
	}
	return w
}

// fit maximizes the likelihood of a softmax over each example's candidates, by Newton's method from w on.
func (f fitting) fit(examples []Example, w Weights) Weights {
	loss, step := f.newton(examples, w)
	for rate, tries := 1.0, 0; tries < 20; tries++ {
		next := w
		for i := range next {
			next[i] -= float32(rate * step[i])
		}
		lower, further := f.newton(examples, next)
		if !(lower <= loss) {
			if lower-loss < 1e-6*loss { // only rounding is left
				break
			}
			rate /= 4
			continue
		}
		w = next
		if loss-lower <= 1e-4*loss {
			break
		}
		loss, step, rate = lower, further, 1
	}
	for i := range w {
		w[i] = f.prior[i] + float32((w[i]-f.prior[i])*min(1, float32(len(examples))/float32(f.trusted)))
	}
	return w
}

// newton returns the loss at w, and what to subtract from w.
func (f fitting) newton(examples []Example, w Weights) (loss float64, step [inputs]float64) {
	prior := f.prior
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
	return loss, f.solve(&curvature, &step, &w)
}

// sweeps is how often solve visits each weight at most. Inputs are alike, so it needs many.
const sweeps = 2000

// solve returns the best step within the bounds for a quadratic loss, by coordinate descent. a has the lower triangle of its curvature.
func (f fitting) solve(a *[inputs][inputs]float64, gradient *[inputs]float64, w *Weights) (step [inputs]float64) {
	for range sweeps {
		before := step
		for i := range inputs {
			rest := gradient[i]
			for j := range inputs {
				rest -= float64(a[max(i, j)][min(i, j)] * step[j])
			}
			step[i] += rest / a[i][i]
			step[i] = min(step[i], float64(w[i])-float64(f.least[i]))
		}
		if slices.EqualFunc(before[:], step[:], func(a, b float64) bool { return math.Abs(a-b) < 1e-7 }) {
			break
		}
	}
	return step
}
