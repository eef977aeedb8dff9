package model

import (
	"math"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/onnx"
)

// Binary is the type of a task whose labels are 0 and 1.
const Binary = "binary"

var binaryTask = taskType{name: Binary, build: func(t Task) (objective, error) { return logistic{float64(t.Slope)}, nil }}

// logistic is the log loss of a sigmoid. eval computes all its metrics.
type logistic struct{ slope float64 }

// leastProbability keeps logarithms finite, as in eval.
const leastProbability = 1e-7

func (logistic) size() int { return 1 }

func (logistic) predict(p, z []float32) { p[0] = kernel.Sigmoid(z[0]) }

func (logistic) graph(g *onnx.Graph, z onnx.Value) onnx.Value { return g.Do("Sigmoid", z) }

func (logistic) loss(p []float32, y float32) float64 {
	right := float64(p[0])
	if y == 0 {
		right = 1 - right
	}
	return -kernel.Ln(max(right, leastProbability))
}

func (logistic) gradient(dz, p []float32, y float32) { dz[0] = p[0] - y }

func (logistic) curvature(dz, p []float32, _ float64) {
	dz[0] = float32(math.Sqrt(float64(p[0] * (1 - p[0]))))
}

func (logistic) ranked(p []float32, y float32) (score, label float32) { return p[0], y }

func (logistic) sums() int { return 0 }

func (logistic) tally([]float64, []float32, float32, float64) {}

func (logistic) finish(*eval.Result) {}

func (l logistic) calibrate(c *eval.Collector, _ eval.Result) (slope, offset float64) {
	slope, offset, _ = c.Platt(l.slope, 0) // with one label it changes nothing
	return slope, offset
}
