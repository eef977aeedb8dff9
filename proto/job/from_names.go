package job

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
)

// A warm start matches fields, dense inputs, tasks and classes by name.

// sortLike gives a list the order of an earlier one, with the new elements last. place returns -1 for those.
func sortLike[T any](list []T, place func(T) int) {
	slices.SortStableFunc(list, func(a, b T) int { return cmp.Compare(uint(place(a)), uint(place(b))) })
}

// LabelTasks returns the tasks, or the one that the label of a job without tasks stands for.
func (d Data) LabelTasks() []Task {
	if len(d.Tasks) > 0 {
		return d.Tasks
	}
	return []Task{Task{Name: model.Prediction, Column: cmp.Or(d.Label, "label"), PositiveLabel: d.PositiveLabel}.WithDefaults()}
}

// keepTasks puts the tasks into the earlier order where the model depends on it: statistics count the first task's labels, and
// the gates of PLE list the experts of all tasks.
func (j *Job) keepTasks(before *Job) error {
	d, was := &j.Spec.Data, &before.Spec.Data
	kept := func(statistic string) int {
		return slices.IndexFunc(d.Fields, func(f Field) bool {
			return f.Statistic == statistic && slices.ContainsFunc(was.Fields, func(old Field) bool { return old.counter() == f.counter() })
		})
	}
	old, target := was.LabelTasks(), kept(StatisticTarget)
	place := func(t Task) int {
		if i := taskNamed(old, t.Name); i >= 0 {
			return i
		}
		return slices.IndexFunc(old, func(o Task) bool { return o.Column == t.Column && taskNamed(d.Tasks, o.Name) < 0 }) // renamed
	}
	if target >= 0 || kept(StatisticCount) >= 0 || j.Spec.Model.Levels > 1 {
		sortLike(d.Tasks, place)
	}
	if first := d.LabelTasks()[0]; target >= 0 && (place(first) != 0 || first.Type != old[0].Type) {
		return fmt.Errorf("spec.data.tasks: the target statistic of field %s has counted the %s labels in column %q, and the job no longer has that task: "+
			"keep the task, remove the fields with statistics, or train from scratch", d.Fields[target].Name, old[0].Type, old[0].Column)
	}
	if target < 0 || d.countedLabels() != nil || slices.Equal(d.LabelTasks()[0].Classes, old[0].Classes) {
		return nil
	}
	// Under the older rules, the statistic counts whether the place of a class is above the mean place.
	t, n := &d.Tasks[0], len(old[0].Classes)
	if len(t.Classes) < n || !slices.Equal(t.Classes[:n], old[0].Classes) {
		return fmt.Errorf("spec.data.tasks: the target statistic of field %s was counted by an earlier version of fathom, and depends on the order of the classes of task %s: "+
			"list them as before with new ones last, or train from scratch", d.Fields[target].Name, t.Name)
	}
	t.Mean, t.Deviation = old[0].Mean, old[0].Deviation
	t.Shares = completeShares(t.Shares, slices.Repeat([]float32{1 / float32(len(t.Classes))}, len(t.Classes)))
	return nil
}

// axes names the weights of the job's network and of an earlier one.
func (j *Job) axes(before *Job) (now, old model.Axes, err error) {
	was, err := before.Network()
	if err != nil {
		return now, old, err
	}
	is, err := j.Network()
	if err != nil {
		return now, old, err
	}
	return model.AxesOf(is, j.Spec.Data.Tasks, j.silentFields(before)...), model.AxesOf(was, before.Spec.Data.Tasks), nil
}

// silentFields lists the fields that the earlier job lacks, unless they begin with trained rows or with vectors.
func (j *Job) silentFields(before *Job) (names []string) {
	old := before.Spec.Data.ResolvedFields()
	fields := j.Spec.Data.ResolvedFields()
	for _, f := range fields {
		owner := fields[fieldNamed(fields, cmp.Or(f.Share, f.Name))]
		if fieldNamed(old, f.Name) < 0 && fieldNamed(old, owner.Name) < 0 && owner.Vectors == nil && j.Spec.Embedding.Method != embedding.Unified {
			names = append(names, f.Name)
		}
	}
	return names
}

// Moves returns, by name, the tensors of an earlier job that must be rearranged for this one's fields, dense inputs and classes.
func (j *Job) Moves(before *Job) (map[string]model.Move, error) {
	now, old, err := j.axes(before)
	if err != nil {
		return nil, err
	}
	for i, t := range j.Spec.Data.Tasks {
		was := before.Spec.Data.Tasks
		if k := taskNamed(was, t.Name); k >= 0 && slices.Contains(now.Unmatched, t.Name) && !slices.Equal(was[k].Classes, t.Classes) {
			return nil, fmt.Errorf("%s.classes: they differ from the earlier model's, and can be matched by name only if the task's logits are the outputs "+
				"of linear or mlp blocks: list the classes as before, or train from scratch", at("spec.data.tasks", i))
		}
	}
	return now.Moves(old), nil
}

// counters adds a statistic that keeps none of its counts, as when the classes become too many for a table each.
func (c *changes) counters(name string, l lineage, old, now int) {
	lost := false
	for _, was := range l.old.StatisticsOf(old) {
		for _, is := range l.now.StatisticsOf(now) {
			if lost = l.old.Counters[was].Name != l.now.Counters[is].Name; !lost {
				return
			}
		}
	}
	if lost {
		c.add("the statistic of field "+name+" is counted in other tables", "its counts start over")
	}
}

// dense adds what differs in the dense inputs.
func (c *changes) dense(old, now []DenseInput) {
	for _, in := range now {
		if k := denseNamed(old, in.Name); k < 0 || old[k].Size != in.Size {
			c.add("dense input "+in.Name+" is new", notLearned)
		} else {
			c.element("dense input "+in.Name, "spec.data.dense", Data{Dense: old[k : k+1]}, Data{Dense: []DenseInput{in}}, func(setting string) bool {
				return in.Deviation == 0 && fitted(setting)
			})
		}
	}
	for _, in := range old {
		if k := denseNamed(now, in.Name); k < 0 || now[k].Size != in.Size {
			c.add("dense input "+in.Name+" is removed", forgotten)
		}
	}
}

// tasks adds what differs in the tasks and their classes.
func (c *changes) tasks(old, now []Task) {
	const unpredicted = "the model no longer predicts it"
	for _, t := range now {
		k := taskNamed(old, t.Name)
		if k < 0 {
			c.add("task "+t.Name+" is new", notLearned)
			continue
		}
		c.element("task "+t.Name, "spec.data.tasks", Data{Tasks: old[k : k+1]}, Data{Tasks: []Task{t}}, func(setting string) bool {
			return t.Deviation == 0 && fitted(setting)
		})
		for _, class := range slices.Concat(t.Classes, old[k].Classes) {
			if name := fmt.Sprintf("class %q of task %s", clip(class), t.Name); !slices.Contains(old[k].Classes, class) {
				c.add(name+" is new", notLearned)
			} else if !slices.Contains(t.Classes, class) {
				c.add(name+" is removed", unpredicted)
			}
		}
	}
	for _, t := range old {
		if taskNamed(now, t.Name) < 0 {
			c.add("task "+t.Name+" is removed", unpredicted)
		}
	}
}
