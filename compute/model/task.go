package model

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/onnx"
)

// Task is one thing that a model predicts, as a job file gives it.
type Task struct {
	// Name is that of its predictions and metrics, and Column has its labels.
	Name   string `json:"name"`
	Column string `json:"column,omitempty"`
	Type   string `json:"type,omitempty"`
	// Weight multiplies its loss in training, and weighs it in the means of the metrics.
	Weight float32 `json:"weight,omitempty"`

	// PositiveLabel says which labels of a binary task are 1.
	PositiveLabel string `json:"positive_label,omitempty"`
	// Given names an earlier binary task without which this one cannot happen. The network then computes the
	// conditional probability, and the loss is that of the product of the two (ESMM).
	Given string `json:"given,omitempty"`
	// Loss is that of a regression, and Power the parameter of Tweedie's.
	Loss  string  `json:"loss,omitempty"`
	Power float32 `json:"power,omitempty"`
	// Classes lists the labels of a multiclass task.
	Classes []string `json:"classes,omitempty"`

	// Item lists the fields and dense inputs of a retrieval task's item, its id first.
	Item []string `json:"item,omitempty"`
	// K is how many of the best items its metrics look at.
	K int `json:"k,omitempty"`
	// Temperature divides its logits, and Uncorrected turns off their correction for popularity.
	Temperature float32 `json:"temperature,omitempty"`
	Uncorrected bool    `json:"uncorrected,omitempty"`
	// Repeats allows items that are in the user's history.
	Repeats bool `json:"repeats,omitempty"`

	// Mean and Deviation are those of the training labels. Deviation is 0 until they are fitted.
	Mean      float32 `json:"mean,omitempty"`
	Deviation float32 `json:"deviation,omitempty"`
	// Shares are those of the classes in the training labels. Their logarithms are added to the logits.
	Shares []float32 `json:"shares,omitempty"`
	// Slope and Offset calibrate the logits. Slope is 0 until they are fitted.
	Slope  float32 `json:"slope,omitempty"`
	Offset float32 `json:"offset,omitempty"`
}

// TasksMax bounds the tasks of a model.
const TasksMax = 16

// taskTypes lists the types of tasks, the default first. A new one is a file that defines it, and a line here.
var taskTypes = []taskType{binaryTask, regressionTask, multiclassTask, retrievalTask}

// taskType is a kind of task.
type taskType struct {
	name string
	// metrics names what its objective puts into eval.Result.Values.
	metrics []string
	// build checks the settings of a task, which has its defaults. An error begins with the setting at fault.
	build func(t Task) (objective, error)
}

// objective measures a task. p are the predictions for one record, and y is its label.
type objective interface {
	// size is the number of predictions.
	size() int
	loss(p []float32, y float32) float64
	// ranked turns a record into the score in [0, 1] and the label of 0 or 1 that an eval.Accumulator takes.
	ranked(p []float32, y float32) (score, label float32)
	// tally adds a record to so many sums, from which finish completes the metrics.
	sums() int
	tally(sums []float64, p []float32, y float32, weight float64)
	finish(r *eval.Result)
}

// pointwise is what the objective of every task but retrieval implements too. z are the calibrated logits of one record.
type pointwise interface {
	predict(p, z []float32)
	// graph describes predict for z [n, size].
	graph(g *onnx.Graph, z onnx.Value) onnx.Value
	// gradient overwrites dz with that of the loss.
	gradient(dz, p []float32, y float32)
	// curvature overwrites dz with a vector whose outer product is the Hessian of the loss, on average over a uniform u.
	curvature(dz, p []float32, u float64)
	// calibrate returns the map of z that fits the evaluated records better.
	calibrate(c *eval.Collector, r eval.Result) (slope, offset float64)
}

// TaskTypes lists the values of Task.Type.
func TaskTypes() (names []string) {
	for _, t := range taskTypes {
		names = append(names, t.name)
	}
	return names
}

// WithDefaults fills in what was left out.
func (t Task) WithDefaults() Task {
	if t.Type, t.Weight = cmp.Or(t.Type, Binary), cmp.Or(t.Weight, 1); t.Type == Retrieval {
		t.K, t.Temperature = cmp.Or(t.K, 10), cmp.Or(t.Temperature, 0.1)
		return t // without a column, all records are positives
	}
	t.Column = cmp.Or(t.Column, t.Name)
	if t.Type == Regression {
		t.Loss = cmp.Or(t.Loss, Squared)
	}
	if t.Loss == Tweedie {
		t.Power = cmp.Or(t.Power, 1.5)
	}
	return t
}

// HasMetric reports whether the task is measured by one of eval.Metrics.
func (t Task) HasMetric(name string) bool {
	if ordered := t.Type == Binary || t.Type == Regression; name == eval.GAUC || name == eval.NDCG && ordered {
		return ordered
	}
	i := slices.IndexFunc(taskTypes, func(of taskType) bool { return slices.Contains(of.metrics, name) })
	return i < 0 || taskTypes[i].name == t.Type
}

// Binarized returns the label of 0 or 1 that stands for a label where only two are possible, as in the target statistics
// of older models: whether it is above the mean. A missing label stays NaN.
func (t *Task) Binarized(y float32) float32 {
	switch {
	case t.Type == Binary || t.Type == Retrieval || y != y:
		return y
	case y > t.Mean:
		return 1
	}
	return 0
}

var taskName = regexp.MustCompile(`^[A-Za-z_][\w-]{0,63}$`)

func (t Task) objective() (objective, error) {
	i := slices.Index(TaskTypes(), t.Type)
	switch {
	case !taskName.MatchString(t.Name):
		return nil, fmt.Errorf("name: %q cannot name a task; use up to 64 letters, digits, _ and - with a letter first, and set column to the name in the files", t.Name)
	case i < 0:
		return nil, fmt.Errorf("type: %q is none of %s", t.Type, strings.Join(TaskTypes(), ", "))
	case t.Type != Binary && (t.PositiveLabel != "" && (t.Type != Retrieval || t.Column == "") || t.Given != ""):
		return nil, errors.New("positive_label, given: only a task of type binary has this setting")
	case t.Type != Regression && (t.Loss != "" || t.Power != 0):
		return nil, errors.New("loss, power: only a task of type regression has this setting")
	case t.Type != Multiclass && len(t.Classes) > 0:
		return nil, errors.New("classes: only a task of type multiclass has this setting")
	case t.Type != Retrieval && (len(t.Item) > 0 || t.K != 0 || t.Temperature != 0 || t.Uncorrected || t.Repeats):
		return nil, errors.New("item, k, temperature, uncorrected, repeats: only a task of type retrieval has this setting")
	case len(t.Shares) > 0 && (len(t.Shares) != len(t.Classes) || slices.Min(t.Shares) <= 0):
		return nil, errors.New("shares: fathom fills this in; leave it out")
	case t.Deviation < 0 || t.Deviation == 0 && t.Mean != 0 || t.Slope < 0 || t.Slope == 0 && t.Offset != 0:
		return nil, errors.New("mean, deviation, slope, offset: fathom fills this in; leave it out")
	}
	return taskTypes[i].build(t)
}
