package job

import (
	"slices"

	"github.com/fathom-train/fathom/compute/model"
)

// Retrieval returns the task of that type, or nil.
func (d Data) Retrieval() *Task {
	if len(d.Tasks) == 0 || d.Tasks[0].Type != model.Retrieval {
		return nil
	}
	return &d.Tasks[0]
}

// AsPairs returns data of which every record is scored by itself. A retrieval task then has neither labels nor a catalog.
func (d Data) AsPairs() Data {
	if d.Retrieval() != nil {
		d = d.apart()
		d.Catalog, d.Tasks[0].Column, d.Tasks[0].PositiveLabel = nil, "", ""
	}
	return d
}

// ofItem reports whether a field or a dense input describes the item of a retrieval task.
func (d Data) ofItem(name string) bool {
	return d.Retrieval() != nil && slices.Contains(d.Retrieval().Item, name)
}

// ItemID returns the number of the field that identifies the item of a retrieval task.
func (d Data) ItemID() int { return fieldNamed(d.Fields, d.Retrieval().Item[0]) }

// SeenItems returns the numbers of the fields whose values are not recommended again: the sequences of item ids.
func (d Data) SeenItems() []int {
	if d.Retrieval().Repeats {
		return nil
	}
	return d.ItemSequences()
}

// ItemSequences is SeenItems, whether the task allows repeats or not.
func (d Data) ItemSequences() (fields []int) {
	for i, f := range d.Fields {
		if f.Sequence != "" && f.KeyName() == d.Fields[d.ItemID()].KeyName() {
			fields = append(fields, i)
		}
	}
	return fields
}

// TowerColumns lists the columns that the item's tower reads, or the user's.
func (d Data) TowerColumns(item bool) (columns []string) {
	add := func(name, column string) {
		if d.ofItem(name) == item && column != "" && !slices.Contains(columns, column) {
			columns = append(columns, column)
		}
	}
	for _, f := range d.Fields {
		if f.ScoringValue == "" {
			add(f.Name, f.Column)
			add(f.Name, f.Until)
		}
	}
	for _, in := range d.Dense {
		add(in.Name, in.Column)
	}
	return columns
}

func (c *checker) retrieval(j *Job) {
	const path = "spec.data.tasks[0].item"
	d := &j.Spec.Data
	if (d.Retrieval() != nil) != (len(d.Catalog) > 0) && d.Events == nil {
		c.fault("spec.data.catalog", "a task of type retrieval, and no other, needs a file with one record for each item")
	}
	if d.Retrieval() == nil || len(d.Fields) > fieldsMax {
		return
	}
	for i, name := range d.Retrieval().Item {
		if f := fieldNamed(d.Fields, name); f < 0 && (i == 0 || denseNamed(d.Dense, name) < 0) {
			c.noField(path, d, Field{}, name)
		} else if f >= 0 && d.Fields[f].Sequence != "" {
			c.fault(path, "%s is a sequence, which only the user can have", name)
		} else if i == 0 && !d.Fields[f].identifies() {
			c.fault(path, "the first one is the item's id, so %s must be a plain categorical field", name)
		}
	}
	item := d.TowerColumns(true)
	for _, column := range d.TowerColumns(false) {
		if slices.Contains(item, column) {
			c.fault(path, "the user's tower would read column %q of the item, and so see the answer: list all fields that read it", column)
		}
	}
	for i, f := range d.Fields {
		if slices.ContainsFunc(f.Cross, func(name string) bool { return d.ofItem(name) != d.ofItem(f.Name) }) {
			c.fault(at("spec.data.fields", i)+".cross", "the towers meet only at the end, so a cross and all its members must belong to the same one")
		}
	}
	if j.Spec.Calibration.Method == CalibrationPlatt {
		c.fault("spec.calibration.method", "a retrieval model gives similarities, not probabilities: remove it")
	}
	if t := j.Spec.Train; t.BatchSize < leastNegatives*t.Lanes {
		c.fault("spec.train.lanes", "a record's negatives are the items of its lane, which needs at least %d records: lower it, or raise batch_size", leastNegatives)
	}
	if !d.HasSequences() {
		c.plainSearch(j, "retrieval")
	}
}

const leastNegatives = 8

func (f Field) identifies() bool {
	return f.Type == "categorical" && !f.Crossed() && f.Statistic == "" && f.Part == "" && f.Separator == ""
}

// retrievalLane is the size of a lane, which must be large because it supplies the negatives.
const retrievalLane = 1024

var retrievalRules = map[string]rule{
	"spec.data.catalog":             means("The files with one record for each item that can be recommended. A [retrieval](retrieval.md) task ranks them all when it is evaluated."),
	"spec.data.tasks[].item":        means("The fields and dense inputs that describe the item, its id first (`retrieval`). All others describe the user."),
	"spec.data.tasks[].k":           means("The k of recall@k and NDCG@k (`retrieval`).").in(0, 100_000).byDefault("`10`"),
	"spec.data.tasks[].temperature": means("What the cosine similarities are divided by in the softmax (`retrieval`).").in(0, 100).byDefault("`0.1`"),
	"spec.data.tasks[].uncorrected": means("Turns off the correction for the popularity of in-batch negatives (`retrieval`)."),
	"spec.data.tasks[].repeats":     means("Allows recommending the items of the user's history (`retrieval`)."),
	"spec.model.tower_hidden":       means("The hidden layer sizes of each tower (`two_tower`).").byDefault("none: a tower adds up its vectors"),
}
