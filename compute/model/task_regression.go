package model

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/onnx"
)

// Regression is the type of a task whose labels are numbers.
const Regression = "regression"

// The values of Task.Loss. The last two are for labels that are not negative, and predict by an exponential.
const (
	Squared = "squared"
	Poisson = "poisson"
	Tweedie = "tweedie"
)

var regressionTask = taskType{name: Regression, metrics: []string{eval.RMSE, eval.MAE}, build: newDeviance}

// deviance is half the Tweedie deviance. Its power is 0 for the squared error, 1 for Poisson's, or between 1 and 2. Labels
// are measured in a unit that is fitted, so that neither learning rates nor the weights of tasks depend on their scale.
type deviance struct {
	power           float64
	mean, deviation float32
}

// exponentMax bounds the logarithm of a prediction over the mean label, so that a bad step cannot overflow.
const exponentMax = 20

func newDeviance(t Task) (objective, error) {
	d := deviance{float64(t.Power), t.Mean, cmp.Or(t.Deviation, 1)}
	switch {
	case t.Loss != Squared && t.Loss != Poisson && t.Loss != Tweedie:
		return nil, fmt.Errorf("loss: %q is none of %s, %s, %s", t.Loss, Squared, Poisson, Tweedie)
	case t.Loss != Tweedie && t.Power != 0:
		return nil, errors.New("power: only the loss tweedie has one")
	case t.Loss == Tweedie && !(t.Power > 1 && t.Power < 2):
		return nil, fmt.Errorf("power: %v is not above 1 and below 2", t.Power)
	case t.Loss == Poisson:
		d.power = 1
	}
	if d.power > 0 && d.mean <= 0 {
		d.mean = 1
	}
	return d, nil
}

// scaled returns a label or a prediction in the unit of the loss.
func (d deviance) scaled(y float32) float64 {
	if d.power == 0 {
		return (float64(y) - float64(d.mean)) / float64(d.deviation)
	}
	return float64(y) / float64(d.mean)
}

func (deviance) size() int { return 1 }

func (d deviance) predict(p, z []float32) {
	if d.power == 0 {
		p[0] = float32(d.deviation*z[0]) + d.mean
	} else {
		p[0] = d.mean * kernel.Exp(min(max(z[0], -exponentMax), exponentMax))
	}
}

func (d deviance) graph(g *onnx.Graph, z onnx.Value) onnx.Value {
	if d.power == 0 {
		return g.Do("Add", g.Do("Mul", z, g.Scalar(d.deviation)), g.Scalar(d.mean))
	}
	return g.Do("Mul", g.Do("Exp", g.Do("Min", g.Do("Max", z, g.Scalar(-exponentMax)), g.Scalar(exponentMax))), g.Scalar(d.mean))
}

// likelihood is the part of the negative log-likelihood of y that depends on the prediction mu. It is linear in y.
func (d deviance) likelihood(mu, y float64) float64 {
	switch {
	case d.power == 0:
		return float64(mu * (float64(mu/2) - y))
	case mu == 0: // and so is y
		return 0
	case d.power == 1:
		return mu - float64(y*kernel.Ln(mu))
	}
	return float64(kernel.Pow(mu, 1-d.power) * (mu/(2-d.power) - y/(1-d.power)))
}

func (d deviance) loss(p []float32, label float32) float64 {
	y := d.scaled(label)
	return d.likelihood(d.scaled(p[0]), y) - d.likelihood(y, y)
}

func (d deviance) gradient(dz, p []float32, y float32) {
	mu := d.scaled(p[0])
	if dz[0] = float32(mu - d.scaled(y)); d.power > 1 {
		dz[0] *= float32(kernel.Pow(mu, 1-d.power))
	}
}

func (d deviance) curvature(dz, p []float32, _ float64) {
	if dz[0] = 1; d.power > 0 {
		dz[0] = float32(kernel.Pow(d.scaled(p[0]), (2-d.power)/2))
	}
}

// ranked gives a regression an AUC: how well it tells the labels above the mean of the training split from the others.
func (d deviance) ranked(p []float32, y float32) (score, label float32) {
	if y > d.mean {
		label = 1
	}
	x := (float64(p[0]) - float64(d.mean)) / float64(d.deviation)
	return float32((1 + x/(1+math.Abs(x))) / 2), label
}

// The sums of a regression.
const (
	sumLoss = iota
	sumLabels
	sumPredictions
	sumErrors
	sumSquaredErrors
	sumPerfect // likelihood of perfect predictions
	sumNoise   // the variance of the sum of the weighted errors
	regressionSums
)

func (deviance) sums() int { return regressionSums }

func (d deviance) tally(sums []float64, p []float32, y float32, weight float64) {
	e := float64(p[0]) - float64(y)
	for i, x := range [regressionSums]float64{sumLoss: d.loss(p, y), sumLabels: float64(y), sumPredictions: float64(p[0]), sumErrors: math.Abs(e),
		sumSquaredErrors: e * e, sumNoise: weight * e * e, sumPerfect: d.likelihood(d.scaled(y), d.scaled(y))} {
		sums[i] += float64(weight * x)
	}
}

func (d deviance) finish(r *eval.Result) {
	mean := func(sum int) float64 { return r.Sums[sum] / r.Weight }
	r.LogLoss, r.MeanLabel, r.MeanScore, r.Reliability = mean(sumLoss), mean(sumLabels), mean(sumPredictions), nil
	values := map[string]float64{eval.RMSE: math.Sqrt(mean(sumSquaredErrors)), eval.MAE: mean(sumErrors)}
	maps.Copy(values, r.Values) // the NDCG
	r.Values = values
	constant := d.scaled(float32(r.MeanLabel))
	r.BaseLoss = d.likelihood(constant, constant) - mean(sumPerfect)
}

// calibrate moves the mean prediction to the mean label, as far as sampling error does not explain their difference.
func (d deviance) calibrate(c *eval.Collector, r eval.Result) (slope, offset float64) {
	if c.KeepsMean() {
		return 1, 0
	}
	gap := r.MeanLabel - r.MeanScore
	noise := r.Sums[sumNoise] / r.Weight / r.Weight
	deviation := float64(d.deviation)
	if d.power == 0 {
		return 1, eval.Shrink(gap, noise) / deviation
	}
	// A small sample that lacks the rare large amounts has both a low mean and little noise. Training has seen them.
	noise = max(noise, deviation*deviation/float64(r.Samples))
	return 1, kernel.Ln(1 + eval.Shrink(gap, noise)/r.MeanScore)
}
