package model

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/compute/random"
)

// Head turns the logits of a network into predictions, losses and metrics. Logits are [n, sum of the tasks' sizes],
// predictions [n, Width] and labels [n, tasks], with NaN for a missing one. It is safe for concurrent use.
type Head struct {
	// Outputs has one for each task, and then the conditional probability of each task that has Task.Given.
	Outputs []Output
	// Width is the number of predictions for a record.
	Width int
	// Plain says that the job names no tasks. It has one binary label, and its metrics are not listed by task.
	Plain bool

	// Logits is the number of logits for a record. For retrieval, the caller sets it to that of the network.
	Logits int
	// Retrieval is the only task if it has that type, and otherwise nil. Loss, Curvature and Calibrated are not for it.
	Retrieval *Task
	// Imputes says that Loss replaces a missing label of a task that has Task.Given by its expected value.
	Imputes bool

	tasks []headTask
	// negativeRate is that of Calibrate.
	negativeRate float32
}

// Output is a named part of the predictions for a record.
type Output struct {
	Name, Type string
	// At is where its Size numbers begin.
	At, Size int
	// Classes name these numbers in a multiclass task.
	Classes []string
	// Weight is that of its task, and 0 for a conditional probability.
	Weight float32

	task int
}

// Of returns the output's part of the predictions for one record.
func (o *Output) Of(predictions []float32) []float32 { return predictions[o.At : o.At+o.Size] }

// headTask is a task that is ready to compute. Its logits are at the same place as the output with its number.
type headTask struct {
	objective
	pointwise
	Task
	// given is the number of the task of Task.Given, or -1. own is the output that its own logits give.
	given, own int
	// The calibrated logit is slope*logit + shift.
	slope, shift float32
}

// Prediction is the name of the only output of a job without tasks.
const Prediction = "prediction"

// NewHead checks tasks with their defaults filled in. An error begins with the setting that is at fault.
func NewHead(tasks []Task) (*Head, error) {
	h := &Head{Plain: len(tasks) == 0, negativeRate: 1}
	if h.Plain {
		tasks = []Task{Task{Name: Prediction}.WithDefaults()}
	}
	if len(tasks) > TasksMax {
		return nil, fmt.Errorf("tasks: there are %d, and at most %d are possible", len(tasks), TasksMax)
	}
	for i, t := range tasks {
		if err := h.addTask(t); err != nil {
			return nil, fmt.Errorf("tasks[%d]: %w", i, err)
		}
	}
	if h.Logits = h.Width; h.Retrieval != nil && len(tasks) > 1 {
		return nil, errors.New("tasks: a retrieval task trains on positives alone, so it must be the only one; train a ranking model for the others")
	}
	for i, t := range tasks {
		if t.Given == "" {
			continue
		}
		h.tasks[i].own = len(h.Outputs)
		if err := h.addOutput(Output{Name: t.Name + "_given_" + t.Given, Type: Binary, Size: 1, task: i}); err != nil {
			return nil, fmt.Errorf("tasks[%d]: %w", i, err)
		}
	}
	return h, nil
}

func (h *Head) addTask(t Task) error {
	o, err := t.objective()
	if err != nil {
		return err
	}
	task := headTask{objective: o, Task: t, given: h.Named(t.Given), own: len(h.tasks), slope: cmp.Or(t.Slope, 1), shift: t.Offset}
	if task.pointwise, _ = o.(pointwise); t.Type == Retrieval {
		h.Retrieval = &t
	}
	if t.Given != "" && (task.given < 0 || h.tasks[task.given].Type != Binary) {
		return fmt.Errorf("given: %q is none of the binary tasks above this one", t.Given)
	}
	if t.Type == Binary && t.Deviation > 0 { // an untrained network predicts the base rate
		rate := float64(t.Mean)
		if task.given >= 0 {
			rate /= max(float64(h.tasks[task.given].Mean), leastProbability)
		}
		rate = min(max(rate, 1e-5), 1-1e-5)
		task.shift += float32(task.slope * float32(kernel.Ln(rate/(1-rate))))
	}
	h.tasks = append(h.tasks, task)
	return h.addOutput(Output{Name: t.Name, Type: t.Type, Size: o.size(), Classes: t.Classes, Weight: t.Weight, task: task.own})
}

func (h *Head) addOutput(o Output) error {
	if h.Named(o.Name) >= 0 {
		return fmt.Errorf("name: two outputs would be called %s; rename a task", o.Name)
	}
	o.At, h.Width = h.Width, h.Width+o.Size
	h.Outputs = append(h.Outputs, o)
	return nil
}

// ForLabel returns a Head whose predictions include the calibration of a job's single label, and undo its negative sampling.
// Named tasks have their own calibrations and train with weighted negatives, so they stay as they are.
func (h Head) ForLabel(slope, offset, negativeRate float32) *Head {
	if h.Plain {
		h.tasks = slices.Clone(h.tasks)
		h.tasks[0].slope, h.tasks[0].shift, h.negativeRate = cmp.Or(slope, 1), offset, negativeRate
	}
	return &h
}

// Named returns the number of an output, or -1.
func (h *Head) Named(name string) int {
	return slices.IndexFunc(h.Outputs, func(o Output) bool { return o.Name == name })
}

// Columns names each of the Width predictions, for a table. That of a class is the task's name, an equals sign and the class.
func (h *Head) Columns() (names []string) {
	for _, o := range h.Outputs {
		if len(o.Classes) == 0 {
			names = append(names, o.Name)
		}
		for _, class := range o.Classes {
			names = append(names, o.Name+"="+class)
		}
	}
	return names
}

// Tasks returns the outputs that have a label each.
func (h *Head) Tasks() []Output { return h.Outputs[:len(h.tasks)] }

// Predict returns the predictions of logits, in the memory of dst.
func (h *Head) Predict(dst, logits []float32) []float32 {
	n := len(logits) / h.Logits
	dst = layer.Grow(dst, n*h.Width)
	if t := &h.tasks[0]; len(h.tasks) == 1 && t.Type == Binary { // the same bits as below, with vector instructions
		for i, logit := range logits {
			dst[i] = float32(t.slope*logit) + t.shift
		}
		kernel.SigmoidSlice(dst, dst)
		Calibrate(dst, h.negativeRate)
		return dst
	}
	for i := range n {
		z, p := row(logits, i, h.Logits), row(dst, i, h.Width)
		if h.Retrieval != nil {
			p[0] = kernel.Dot(z[:len(z)/2], z[len(z)/2:])
			continue
		}
		for k := range h.tasks {
			t, o := &h.tasks[k], &h.Outputs[k]
			own := h.Outputs[t.own].Of(p)
			for c, logit := range o.Of(z) {
				own[c] = float32(t.slope*logit) + t.shift
			}
			if t.predict(own, own); t.given >= 0 {
				p[o.At] = own[0] * p[h.Outputs[t.given].At]
			}
		}
	}
	Calibrate(dst, h.negativeRate)
	return dst
}

// Graph describes Predict. It returns each output as [n, Size], and for retrieval the vectors of the user and of the item behind it.
func (h *Head) Graph(g *onnx.Graph, logits onnx.Value) []onnx.Value {
	if d := h.Logits / 2; h.Retrieval != nil {
		user, item := g.Pick(logits, 1, places(0, d)), g.Pick(logits, 1, places(d, d))
		return []onnx.Value{g.RowSum(g.Do("Mul", user, item)), user, item}
	}
	outputs := make([]onnx.Value, len(h.Outputs))
	for k, t := range h.tasks {
		z := g.Pick(logits, 1, places(h.Outputs[k].At, t.size()))
		if outputs[t.own] = t.graph(g, g.Do("Add", g.Do("Mul", z, g.Scalar(t.slope)), g.Scalar(t.shift))); t.given >= 0 {
			outputs[k] = g.Do("Mul", outputs[t.own], outputs[t.given])
		}
	}
	if h.negativeRate != 1 {
		kept := g.Do("Mul", outputs[0], g.Scalar(h.negativeRate))
		outputs[0] = g.Do("Div", kept, g.Do("Add", kept, g.Do("Sub", g.Scalar(1), outputs[0])))
	}
	return outputs
}

// Loss returns the sum over the records of the weighted mean of the tasks' losses. It overwrites dLogits with scale times
// the gradient of their weighted sum. weights are those of the records, or empty.
func (h *Head) Loss(dLogits, predictions, labels, weights []float32, scale float32) (sum float64) {
	clear(dLogits)
	var total float64
	for k := range h.tasks {
		t, o := &h.tasks[k], &h.Outputs[k]
		total += float64(t.Weight)
		for i := range len(labels) / len(h.tasks) {
			truth, p, dz := row(labels, i, len(h.tasks)), row(predictions, i, h.Width), row(dLogits, i, h.Logits)
			y, weight := truth[k], t.Weight*weightAt(weights, i)
			if y != y {
				if t.given >= 0 && h.Imputes {
					// Records without a click always count as 0, so skipping this one would bias the task. It gets its expected label.
					chance := h.expected(p, truth, k)
					h.productGradient(dz, p, k, 1, chance*weight*scale)
					h.productGradient(dz, p, k, 0, (1-chance)*weight*scale)
				}
				continue
			}
			if sum += float64(float64(weight) * t.loss(o.Of(p), y)); t.given >= 0 {
				h.productGradient(dz, p, k, y, weight*scale)
				continue
			}
			t.gradient(o.Of(dz), o.Of(p), y)
			kernel.Scale(weight*scale*t.slope, o.Of(dz))
		}
	}
	return sum / total
}

// expected returns the chance that the label of a binary task is 1, given the labels that the record has.
func (h *Head) expected(p, truth []float32, task int) float32 {
	if task < 0 {
		return 1
	}
	if y := truth[task]; y == y {
		return y
	}
	t := &h.tasks[task]
	return float32(p[h.Outputs[t.own].At] * h.expected(p, truth, t.given))
}

// productGradient adds the gradient of the log loss of a product of probabilities to the logits of all its factors.
func (h *Head) productGradient(dz, p []float32, task int, y, scale float32) {
	byLogarithm := float32(-1)
	if product := p[h.Outputs[task].At]; y == 0 {
		byLogarithm = product / max(1-product, leastProbability)
	}
	for k := task; k >= 0; k = h.tasks[k].given {
		t := &h.tasks[k]
		dz[h.Outputs[k].At] += float32(scale * t.slope * byLogarithm * (1 - p[h.Outputs[t.own].At]))
	}
}

// Divergence is Loss with a teacher's logits in the place of labels. It returns the mean of the two Kullback-Leibler divergences
// between the predictions, summed over the records and weighted tasks.
func (h *Head) Divergence(dLogits, logits, teacher, weights []float32) (sum float64) {
	own, taught := h.Predict(nil, logits), h.Predict(nil, teacher)
	for i := range len(logits) / h.Logits {
		for k := range h.tasks {
			t, o, at := &h.tasks[k], &h.Outputs[h.tasks[k].own], i*h.Logits+h.Outputs[k].At
			p, q, dz := o.Of(row(own, i, h.Width)), o.Of(row(taught, i, h.Width)), dLogits[at:at+o.Size]
			for c := range dz {
				if dz[c] = p[c] - q[c]; t.Type == Regression {
					t.gradient(dz, p, q[0])
				}
				dz[c] *= t.slope * t.Weight * weightAt(weights, i)
				sum += float64(dz[c] * (logits[at+c] - teacher[at+c]))
			}
		}
	}
	return sum / 2
}

// Curvature overwrites dLogits with vectors whose outer products are, on average over a random stream, the Hessians of the
// records' losses.
func (h *Head) Curvature(dLogits, predictions []float32, stream uint64) {
	for i := range len(dLogits) / h.Logits {
		p := row(predictions, i, h.Width)
		for k := range h.tasks {
			t, dz := &h.tasks[k], h.Outputs[k].Of(row(dLogits, i, h.Logits))
			word, weight := random.Word(stream, uint64(i*len(h.tasks)+k)), t.Weight
			if t.given >= 0 {
				weight *= p[h.Outputs[t.given].At]
			}
			t.curvature(dz, h.Outputs[t.own].Of(p), random.Unit64(word))
			sign := float32(1 - 2*int(word&1)) // so that the products of different tasks cancel
			kernel.Scale(sign*t.slope*float32(math.Sqrt(float64(weight))), dz)
		}
	}
}
