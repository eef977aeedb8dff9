package job

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/fathom-train/fathom/compute/model"
)

// Task is one thing that the model predicts.
type Task = model.Task

// Head returns what turns the network's logits into predictions and metrics. The job must be valid.
func (j *Job) Head() *model.Head {
	h, err := model.NewHead(j.Spec.Data.Tasks)
	if err == nil && h.Retrieval != nil {
		var net model.Model
		if net, err = j.Network(); err == nil {
			h.Logits = model.Logits(net)
		}
	}
	if err != nil {
		panic(fmt.Sprintf("job: BUG: the tasks were not validated: %v", err))
	}
	h.Imputes = j.Spec.Data.Rules >= RulesRecords
	return h
}

// LabelColumns lists the columns that have labels.
func (d Data) LabelColumns() (columns []string) {
	for _, t := range d.LabelTasks() {
		if column := t.WithDefaults().Column; column != "" {
			columns = append(columns, column)
		}
	}
	return columns
}

// allBinary reports whether every label is 0 or 1.
func (d Data) allBinary() bool {
	return !slices.ContainsFunc(d.Tasks, func(t Task) bool { return t.WithDefaults().Type != model.Binary })
}

func taskNamed(tasks []Task, name string) int {
	return slices.IndexFunc(tasks, func(t Task) bool { return t.Name == name })
}

// hasMetric reports whether a validation has the monitored metric.
func (d Data) hasMetric(m Monitor) bool {
	return slices.ContainsFunc(d.LabelTasks(), func(t Task) bool { return cmp.Or(m.Task, t.Name) == t.Name && t.HasMetric(m.Metric) })
}

func (c *checker) tasks(j *Job) {
	d, t := &j.Spec.Data, &j.Spec.Train
	if m := t.Monitor; m.Task != "" && taskNamed(d.Tasks, m.Task) < 0 {
		c.fault("spec.train.monitor.task", "there is no task %q in spec.data.tasks", short(m.Task))
	} else if !d.hasMetric(m) {
		c.fault("spec.train.monitor.metric", "no monitored task has the metric %s; all have auc and log_loss", m.Metric)
	}
	if len(d.Tasks) == 0 {
		return
	}
	_, err := model.NewHead(d.Tasks)
	c.nested("spec.data", reflect.ValueOf(*d), err)
	if grades := len(d.Tasks) == 1 && d.Tasks[0].Type == model.Regression; !grades || !d.format().Sparse() || d.Rules < RulesNormal {
		c.needsColumns("spec.data.tasks", d) // otherwise its label is the number in front of a line
	}
	for _, other := range []struct {
		given     bool
		path, why string
	}{
		{d.Label != "", "spec.data.label", "each task names its own column"},
		{d.PositiveLabel != "", "spec.data.positive_label", "each task has its own"},
		{t.PositiveWeight != 1, "spec.train.positive_weight", "the tasks have different positives; weigh records with spec.data.weight"},
		{t.BiasInit != nil, "spec.train.bias_init", "every task starts at the mean of its labels"},
		{t.BiasLearningRate != 0, "spec.train.bias_learning_rate", "it is for the bias of one binary label"},
		{j.Spec.Calibration.Slope != 0, "spec.calibration.slope", "each task has its own"},
		{j.Spec.Search != nil && j.Spec.Search.Distillation > 0 && !d.allBinary(), "spec.search.distillation", "it needs all of them to be binary"},
		{d.NegativeRate != 1 && d.Tasks[0].Type != model.Binary, "spec.data.negative_rate", "it samples the negatives of the first one, which is not binary"},
		{d.NegativeRate != 1 && d.InTime(), "spec.data.negative_rate", "with order: time, they would be scored on the sampled records"},
	} {
		if other.given {
			c.fault(other.path, "does not go with spec.data.tasks, because %s", other.why)
		}
	}
	if j.Spec.Model.Name == model.ESMM && len(d.Tasks) > 1 && !slices.ContainsFunc(d.Tasks, func(t Task) bool { return t.Given != "" }) {
		c.fault("spec.data.tasks", "model esmm is for a task that follows from another: say which, as in {name: purchase, given: click}")
	}
}

// needsColumns refuses a setting for data without named columns.
func (c *checker) needsColumns(path string, d *Data) {
	if !d.format().Columns {
		c.fault(path, "needs files with named columns, which format %s does not have", d.Format)
	} else if d.Rules < RulesNormal {
		c.fault(path, "needs spec.data.rules of %d or later, so it cannot be added to a model that was trained with the first ones", RulesNormal)
	}
}

var taskRules = map[string]rule{
	"spec.data.tasks":                  means("What the model predicts, if that is not one binary label. See [tasks](tasks.md).").byDefault("none: the model predicts `label`"),
	"spec.data.tasks[]":                means("One task."),
	"spec.data.tasks[].name":           means("The name of its predictions and metrics: up to 64 letters, digits, `_` and `-`.").mustBeGiven(),
	"spec.data.tasks[].column":         means("The column of its labels. A record without a label is skipped for this task. A `retrieval` task uses only the records whose label is 1.").byDefault("the name; none for `retrieval`"),
	"spec.data.tasks[].type":           means("Whether a label is 0 or 1, a number, or one of several classes, or whether the model finds a user's items ([retrieval](retrieval.md)).").of(model.TaskTypes()...).byDefault("`binary`"),
	"spec.data.tasks[].weight":         means("The factor of its loss in training, and its weight in the means of the metrics.").in(1e-6, 1e6).byDefault("`1`"),
	"spec.data.tasks[].positive_label": means("The label that means 1, or a condition such as `>= 4` (`binary`).").byDefault("labels are 0 and 1"),
	"spec.data.tasks[].given":          means("An earlier task without which this one cannot happen, as a click is for a purchase (`binary`). The two are trained as in ESMM.").byDefault("none"),
	"spec.data.tasks[].loss": means("The loss of a `regression`. `poisson` suits counts, and `tweedie` amounts with many zeros, such as revenue or watch time. Both need labels of at least 0.").
		of("", model.Squared, model.Poisson, model.Tweedie).byDefault("`squared`"),
	"spec.data.tasks[].power":     means("The variance power of the loss `tweedie`, above 1 and below 2.").byDefault("`1.5`"),
	"spec.data.tasks[].classes":   means("The labels of a `multiclass` task, in the order of its predictions. A record with any other label is a bad record."),
	"spec.data.tasks[].mean":      means("The mean of the training labels. Filled in by fathom, and kept when training continues."),
	"spec.data.tasks[].deviation": means("Their standard deviation. Filled in like the mean."),
	"spec.data.tasks[].shares":    means("The share of each class in the training labels, which an untrained model predicts. Filled in like the mean."),
	"spec.data.tasks[].slope":     means("The factor of the task's [calibration](calibration.md). Filled in by fathom."),
	"spec.data.tasks[].offset":    means("The offset of the task's calibration. Filled in by fathom."),
	"spec.train.monitor.task":     means("The task whose metric is monitored.").byDefault("the weighted mean over the tasks that have the metric"),
}
