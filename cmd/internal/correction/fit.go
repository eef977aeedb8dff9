package correction

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
)

// The weights of the effects have a normal prior. Each deviates from priorMean by itself, with the others of its field, and with all.
const (
	priorMean     = 0.6
	ownVariance   = 0.1
	fieldVariance = 0.1
	allVariance   = 0.05
)

// Newton's method ends after stepsMax steps, or when a step gains less than gainMin nats. It halves a step at most halvingsMax times.
const (
	stepsMax    = 8
	gainMin     = 0.5
	halvingsMax = 12
)

// regression is a logistic one on top of given logits.
type regression struct {
	// columns has each feature of all records.
	columns        [][]float32
	logits, truths []float32
}

// fit returns the weights. They are scaled by the probability that the features help at all, so where nothing drifts they are near 0.
func (r *regression) fit() []float32 {
	weights := make([]float64, len(r.columns))
	prior := priorPrecision(len(weights))
	loss := r.loss(weights, prior)
	var root matrix
	for range stepsMax {
		hessian, descent := r.derivatives(weights, prior)
		root = hessian.cholesky()
		before := loss
		weights, loss = r.search(weights, root.solve(descent), loss, prior)
		if before-loss < gainMin {
			break
		}
	}
	// This is the logarithm of the Bayes factor against the frozen model, by Laplace's approximation.
	evidence := logLoss(r.logits, r.truths) - loss - root.logDiagonal() + prior.cholesky().logDiagonal()
	scaled := narrow(weights)
	if evidence < evidenceMin {
		clear(scaled)
	}
	kernel.Scale(kernel.Sigmoid(float32(evidence)), scaled)
	return scaled
}

// evidenceMin is the logarithm of the Bayes factor below which scores stay exactly as they are.
const evidenceMin = -7

// search halves a step until it lowers the loss, and returns where it leads.
func (r *regression) search(from, step []float64, loss float64, prior matrix) ([]float64, float64) {
	to := make([]float64, len(from))
	for halvings := range halvingsMax {
		for i := range to {
			to[i] = from[i] + step[i]/float64(int(1)<<halvings)
		}
		if lower := r.loss(to, prior); lower < loss {
			return to, lower
		}
	}
	return from, loss
}

// shifted returns some logits with the weighted features added.
func (r *regression) shifted(logits, weights []float32) []float32 {
	logits = slices.Clone(logits)
	for i, column := range r.columns {
		kernel.Axpy(weights[i], column, logits)
	}
	return logits
}

// loss is the negative logarithm of the posterior, but for a constant.
func (r *regression) loss(weights []float64, prior matrix) float64 {
	loss := logLoss(r.shifted(r.logits, narrow(weights)), r.truths)
	for i, pull := range pulls(weights, prior) {
		loss += float64(pull * (weights[i] - priorMean) / 2)
	}
	return loss
}

// derivatives returns the lower half of the Hessian of the loss, and the negative gradient.
func (r *regression) derivatives(weights []float64, prior matrix) (hessian matrix, descent []float64) {
	residuals := r.shifted(r.logits, narrow(weights))
	kernel.SigmoidSlice(residuals, residuals)
	curvatures := make([]float32, len(residuals))
	for i, p := range residuals {
		residuals[i] = r.truths[i] - p
		curvatures[i] = p * (1 - p)
	}
	weighted := make([]float32, len(residuals))
	for i, pull := range pulls(weights, prior) {
		descent = append(descent, float64(kernel.Dot(r.columns[i], residuals))-pull)
		kernel.Mul(weighted, r.columns[i], curvatures)
		row := slices.Clone(prior[i][:i+1])
		for k := range row {
			row[k] += float64(kernel.Dot(weighted, r.columns[k]))
		}
		hessian = append(hessian, row)
	}
	return hessian, descent
}

// logLoss returns the sum over some records.
func logLoss(logits, truths []float32) (sum float64) {
	for i, x := range logits {
		if truths[i] == 1 {
			x = -x
		}
		sum += float64(max(x, 0) + kernel.Log1p(kernel.Exp(min(x, -x))))
	}
	return sum
}

// pulls returns the gradient of the prior's part of the loss.
func pulls(weights []float64, prior matrix) []float64 {
	all := make([]float64, len(weights))
	for i, row := range prior {
		for k, precision := range row {
			all[i] += float64(precision * (weights[k] - priorMean))
		}
	}
	return all
}

// priorPrecision returns the inverse of the covariance of n weights, by the formula of Sherman and Morrison.
func priorPrecision(n int) (m matrix) {
	const ofField = ownVariance + parts*fieldVariance
	shared := allVariance / (ofField * (ofField + float64(float64(n)*allVariance)))
	for i := range n {
		row := slices.Repeat([]float64{-shared}, n)
		for p := range parts {
			row[i-i%parts+p] -= fieldVariance / (ownVariance * ofField)
		}
		row[i] += 1 / ownVariance
		m = append(m, row)
	}
	return m
}

func narrow(all []float64) (narrowed []float32) {
	for _, x := range all {
		narrowed = append(narrowed, float32(x))
	}
	return narrowed
}

// matrix has the rows of a square matrix, or of its lower half.
type matrix [][]float64

// cholesky returns the lower triangular root of a positive definite matrix.
func (m matrix) cholesky() (root matrix) {
	for i := range m {
		row := slices.Clone(m[i][:i+1])
		root = append(root, row)
		for k := range row {
			for j := range k {
				row[k] -= float64(row[j] * root[k][j])
			}
			if k < i {
				row[k] /= root[k][k]
			}
		}
		row[i] = math.Sqrt(max(row[i], 1e-6)) // the sums of float32 may have cost the matrix its definiteness
	}
	return root
}

// solve divides a vector by the matrix whose root this is.
func (m matrix) solve(by []float64) []float64 {
	x := slices.Clone(by)
	for i := range x {
		for k := range i {
			x[i] -= float64(m[i][k] * x[k])
		}
		x[i] /= m[i][i]
	}
	for i := range slices.Backward(x) {
		for k := i + 1; k < len(x); k++ {
			x[i] -= float64(m[k][i] * x[k])
		}
		x[i] /= m[i][i]
	}
	return x
}

// logDiagonal is half the logarithm of the determinant of the matrix whose root this is.
func (m matrix) logDiagonal() (sum float64) {
	for i, row := range m {
		sum += kernel.Ln(row[i])
	}
	return sum
}
