package schema

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/fathom-train/fathom/compute/model"
)

// gradesMax is how many different numbers a label may have to be taken for a rating, whose upper half is positive.
const gradesMax = 2*classesMax + 1

// typeOf returns the type of task for a label. kind is what --type says of its column.
func (c *column) typeOf(kind, positive string) (string, error) {
	switch different := c.different; {
	case kind != "" && (positive != "" || kind != typeNumeric && kind != typeCategorical):
		return "", fmt.Errorf("--type names the label %q, which can only be numeric (regression) or categorical (multiclass), without --positive-label", c.name)
	case kind == typeNumeric && !c.numeric():
		return "", fmt.Errorf("--type: the label %q has the value %.40q, which is no number", c.name, c.notNumber())
	case positive != "" || kind == "" && c.called(outcomes) && c.mostlyZero():
	case kind == typeNumeric || kind == "" && c.numeric() && different > gradesMax && !c.classCodes():
		return model.Regression, nil
	case different > model.ClassesMax || c.unique():
		return "", fmt.Errorf("the label %q has %d different texts (%s), which are too many classes: name the positive one with --positive-label, or another column with --label",
			c.name, different, c.examples())
	case kind == typeCategorical || c.occurrences("None") > 0 || different > 2 && (!c.numeric() || c.classCodes()):
		return model.Multiclass, nil
	}
	return model.Binary, nil
}

// classCodes reports whether whole numbers name classes. The column's name may say so. Under a neutral name such as target,
// they do if they run from 0 without a gap: ratings begin at 1, and counts are mostly 0.
func (c *column) classCodes() bool {
	encoded := c.min == 0 && int(c.max) < min(c.different, gradesMax) && !c.mostlyZero() && c.called(labelNames)
	return c.whole && c.different <= model.ClassesMax && (encoded || c.hint() == idHint || c.hint() == noHint && c.named(classWords...))
}

var classWords = []string{"class", "species", "variety", "kind", "digit", "cluster", "segment", "genre", "topic"}

func (l *label) regression() bool { return l.task.Type == model.Regression }

func (l *label) multiclass() bool { return l.task.Type == model.Multiclass }

// asTask completes a label that is not binary.
func (l *label) asTask() *label {
	if l.multiclass() {
		l.task.Classes = slices.SortedStableFunc(slices.Values(l.values()), l.order)
	} else if l.min == 0 && 10*l.noughts > l.present {
		l.task.Loss = model.Tweedie
	}
	return l
}

// hasTasks reports whether the job needs more than one binary label.
func (d *Draft) hasTasks() bool {
	return len(d.labels) > 1 || d.label != nil && d.label.task.Type != model.Binary
}

func (d *Draft) isLabel(c *column) bool {
	return slices.ContainsFunc(d.labels, func(l *label) bool { return l.column == c })
}

var notInTaskName = regexp.MustCompile(`[^\w-]+`)

// nameTasks gives each label a name that a task may have.
func (d *Draft) nameTasks() {
	for _, l := range d.labels {
		name := notInTaskName.ReplaceAllString(l.name, "_")
		if name == "" || name[0] <= '9' {
			name = "task_" + name
		}
		if l.task.Name = name[:min(len(name), 56)]; l.task.Name != l.name {
			l.task.Name, l.task.Column = d.freeName(l.task.Name), l.name
		}
		if l.task.PositiveLabel = l.positive; l.task.Type == model.Binary && l.positive == "" && l.min < 0 {
			l.task.PositiveLabel = "> 0"
		}
	}
}

func (d *Draft) writeTasks(w *writer) {
	w.line(2, "tasks:")
	for _, l := range d.labels {
		t := l.task
		m := mapping{"name: " + quote(t.Name)}
		m.set("column", t.Column)
		m.set("type", t.Type)
		m.set("loss", t.Loss)
		m.set("positive_label", t.PositiveLabel)
		if len(d.labels) > 1 && t.Loss == model.Tweedie {
			m = append(m, fmt.Sprintf("weight: %.2g", 1/l.dispersion()))
		}
		m.set("classes", t.Classes)
		w.line(3, fmt.Sprintf("- {%s}  # found %s", m, l.why))
	}
}

// dispersion is how much noisier the gradients of an amount are than those of a binary label. Without a weight that makes up for
// it, the amount would drown the other tasks.
func (l *label) dispersion() float64 {
	var sum, squares float64
	for _, t := range l.distinct {
		if t != "" {
			x := number(t)
			sum += float64(float64(l.occurrences(t)) * x)
			squares += float64(float64(l.occurrences(t)) * x * x)
		}
	}
	return max(1, float64(float64(l.present)*squares/sum/sum)-1)
}

// modelName is the model that is proposed.
func (d *Draft) modelName() string {
	if len(d.labels) > 1 || d.hasTasks() && d.label.task.Type == model.Multiclass {
		return model.SharedBottom
	}
	if d.shallow {
		return "lr"
	}
	histories := count(d.fields, func(f field) bool { return f.Sequence != "" })
	if d.unpaired || histories > 0 && d.used()-histories < 2 {
		return "wide_deep" // DeepFM without its factorization machine, which has no useful pair here
	}
	return "deepfm"
}

// summary says what was guessed about a label.
func (l *label) summary() []string {
	what := "label " + quote(l.name) + ", found " + l.why
	if l.grades {
		return []string{fmt.Sprintf("%s: ordered grades from %.0f to %.0f; --positive-label makes it binary", what, l.min, l.max)}
	}
	switch l.task.Type {
	case model.Regression:
		return []string{fmt.Sprintf("%s: a regression from %.6g to %.6g; --positive-label makes it binary", what, l.min, l.max)}
	case model.Multiclass:
		return []string{fmt.Sprintf("%s: %d classes (%s); --positive-label makes it binary", what, len(l.task.Classes), l.examples())}
	}
	if l.positive != "" {
		what += "; positive is " + quote(l.positive)
	}
	lines := []string{fmt.Sprintf("%s (%.3g%% of the records)", what, 100*l.share)}
	if l.filled {
		lines = append(lines, fmt.Sprintf("the records without a value in %s are its negatives", quote(l.name)))
	}
	if l.guessed {
		lines = append(lines, "which labels are positive is a guess; --positive-label names others")
	}
	if l.guessed && l.different > 2 {
		lines = append(lines, fmt.Sprintf("to predict the number itself, add --type %s=numeric; for classes, =categorical", quote(l.name)))
	}
	return lines
}
