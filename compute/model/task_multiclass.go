package model

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/onnx"
)

// Multiclass is the type of a task whose label is one of several classes. Labels are their places in Task.Classes.
const Multiclass = "multiclass"

// ClassesMax bounds the classes of a task.
const ClassesMax = 1000

var multiclassTask = taskType{name: Multiclass, metrics: []string{eval.Accuracy}, build: newSoftmax}

// softmax is the cross entropy of a softmax.
type softmax struct {
	classes int
	slope   float64
	// prior is added to the calibrated logits. It is empty for a task without shares.
	prior, shares []float32
}

func newSoftmax(t Task) (objective, error) {
	if n := len(t.Classes); n < 2 || n > ClassesMax {
		return nil, fmt.Errorf("classes: list the 2 to %d labels of the task, not %d; fathom init finds them", ClassesMax, n)
	}
	s := softmax{classes: len(t.Classes), slope: float64(cmp.Or(t.Slope, 1)), shares: t.Shares}
	for _, share := range t.Shares {
		s.prior = append(s.prior, float32(s.slope*kernel.Ln(float64(share))))
	}
	return s, nil
}

func (s softmax) size() int { return s.classes }

func (s softmax) predict(p, z []float32) {
	copy(p, z)
	kernel.Add(p[:len(s.prior)], s.prior)
	kernel.SoftmaxRows(p, len(p))
}

func (s softmax) graph(g *onnx.Graph, z onnx.Value) onnx.Value {
	if len(s.prior) > 0 {
		z = g.Do("Add", z, onnx.Numbers(g, s.prior, len(s.prior)))
	}
	return g.With("Softmax", onnx.Attrs{"axis": 1}, z)
}

func (softmax) loss(p []float32, y float32) float64 {
	return -kernel.Ln(max(float64(p[int(y)]), leastProbability))
}

func (softmax) gradient(dz, p []float32, y float32) {
	copy(dz, p)
	dz[int(y)]--
}

// curvature is the gradient for a label that is drawn from the predictions.
func (s softmax) curvature(dz, p []float32, u float64) {
	class := 0
	for u -= float64(p[0]); u > 0 && class+1 < len(p); u -= float64(p[class]) {
		class++
	}
	s.gradient(dz, p, float32(class))
}

// ranked is the probability of the likeliest class, and whether that is right. So the mean label is the accuracy.
func (softmax) ranked(p []float32, y float32) (score, label float32) {
	if score = slices.Max(p); slices.Index(p, score) == int(y) {
		label = 1
	}
	return score, label
}

// slopes are the inverse temperatures that a calibration chooses from. The first one changes nothing.
var slopes = [...]float32{1, 0.5, 0.6, 0.7, 0.8, 0.9, 1.1, 1.25, 1.5, 2}

// sums are the loss at each of the slopes, and then for each class the weight and the AUC of its records.
func (s softmax) sums() int { return len(slopes) + 2*s.classes }

func (s softmax) tally(sums []float64, p []float32, y float32, weight float64) {
	var totals [len(slopes)]float64
	for _, q := range p {
		z := kernel.Log(max(q, leastProbability))
		for i := 1; i < len(slopes); i++ {
			totals[i] += float64(kernel.Exp(slopes[i] * z))
		}
	}
	totals[0] = 1
	loss := s.loss(p, y)
	for i, slope := range slopes {
		sums[i] += float64(weight * (float64(float64(slope)*loss) + kernel.Ln(totals[i])))
	}
	class := sums[len(slopes)+2*int(y):]
	class[0], class[1] = class[0]+weight, class[1]+float64(weight*s.auc(p, y))
}

// auc is the share of the wrong classes that rank below the right one. Classes rank by their probability over their share,
// or a dominant one would always come first.
func (s softmax) auc(p []float32, y float32) float64 {
	lift := func(class int) float32 { return p[class] / weightAt(s.shares, class) }
	halves := -1 // the class ties with itself
	for class := range p {
		halves += 1 + cmp.Compare(lift(int(y)), lift(class))
	}
	return float64(halves) / float64(2*(len(p)-1))
}

// finish gives every class the same part in the AUC, so that a constant prediction has 1/2.
func (softmax) finish(r *eval.Result) {
	r.LogLoss, r.BaseLoss, r.Values = r.Sums[0]/r.Weight, 0, map[string]float64{eval.Accuracy: r.MeanLabel}
	var aucs, classes float64
	for class := range slices.Chunk(r.Sums[len(slopes):], 2) {
		if share := class[0] / r.Weight; share > 0 {
			r.BaseLoss -= float64(share * kernel.Ln(share))
			aucs, classes = aucs+class[1]/class[0], classes+1
		}
	}
	r.AUC, r.HasAUC, r.GAUC, r.GroupedSamples = aucs/max(classes, 1), true, 0, 0
}

// calibrate is temperature scaling. A slope must gain more than fitting one number to noise does (Akaike's criterion), and
// enough to outweigh an inherited one.
func (s softmax) calibrate(c *eval.Collector, r eval.Result) (slope, offset float64) {
	if c.KeepsSlope() {
		return 1, 0
	}
	unit := r.Weight / r.Effective
	slope, least := 1, r.Sums[0]-unit
	for i, other := range slopes {
		loss := r.Sums[i] + float64(unit*c.SlopePenalty(float64(other)))
		if total := s.slope * float64(other); loss < least && total >= eval.SlopeMin && total <= eval.SlopeMax {
			slope, least = float64(other), loss
		}
	}
	return slope, 0
}
