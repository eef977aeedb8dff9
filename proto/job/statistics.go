package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/optim"
)

// counter names the table that counts the values of a field with a statistic. Statistics of the same cross
// share one, unless its name would be ambiguous.
func (f Field) counter() string {
	if f.Statistic == "" {
		return ""
	}
	if !f.Crossed() || slices.ContainsFunc(f.Cross, func(name string) bool { return strings.Contains(name, ",") }) {
		return f.Name + ".counts"
	}
	name := strings.Join(f.Cross, ",") + ".cross"
	if f.Bins > 0 {
		name += fmt.Sprint(f.Bins)
	}
	return name
}

// classCountersMax bounds the tables of a target statistic of classes.
const classCountersMax = 16

// countedLabels says how target statistics count the first task's labels. It is nil where they are 0 and 1, or taken as such.
func (d Data) countedLabels() *embedding.Labels {
	if d.Rules < RulesRecords {
		return nil
	}
	t, targets := d.LabelTasks()[0], 0
	if t.Type == model.Regression {
		return &embedding.Labels{Mean: t.Mean, Deviation: cmp.Or(t.Deviation, 1)}
	}
	for _, f := range d.Fields {
		if f.Statistic == embedding.Target {
			targets++
		}
	}
	if t.Type != model.Multiclass {
		return nil
	}
	return &embedding.Labels{Classes: t.Classes, Counters: min(classCountersMax, max(1, embedding.TablesMax/2/max(1, targets)))}
}

// KeyName is the name that the values of the field are hashed with. Fields that share rows or counters have the same.
func (f Field) KeyName() string {
	if f.Crossed() && f.Statistic != "" {
		return f.counter()
	}
	return cmp.Or(f.Share, f.Name)
}

// StoredTables returns all tables of the model by id: those of Tables, and behind them the counters of the
// fields with statistics.
func (j *Job) StoredTables() ([]Table, error) {
	tables, err := j.Tables()
	if err != nil {
		return nil, err
	}
	plan, err := j.Embedding()
	if err != nil {
		return nil, err
	}
	for _, c := range plan.Counters {
		tables = append(tables, Table{ID: uint16(len(tables)), Name: c.Name, Fields: []int{c.Statistics[0].Field}, ExpireSteps: c.ExpireSteps, Precision: embedding.F32,
			Columns: []Column{{Name: embedding.CounterColumn, Width: embedding.CounterWidth, Optimizer: optim.Config{Name: optim.Sum}}}})
	}
	j.notingAges(tables, plan)
	j.giveSketches(tables)
	return tables, nil
}

// keptEncodings returns From.Encodings for a warm start from a job's model.
//
// A few weights say how far the model trusts an encoding, for all its values at once. An update has too few records to tell, and
// they mislead it: the rows of rare ids have just learned the labels that the encoding counts, so it can only cancel those. The
// weights therefore stay as a training from scratch has left them. An encoding that was added since then has none to keep.
func (j *Job) keptEncodings(before *Job) *[]string {
	if !j.FollowsRules() || j.Spec.From.NewLayers {
		return nil
	}
	var kept []string
	for _, f := range j.Spec.Data.Fields {
		k := fieldNamed(before.Spec.Data.Fields, f.Name)
		if f.Statistic != StatisticTarget || k < 0 {
			continue
		}
		was := before.Spec.Data.Fields[k]
		same := was.Statistic == f.Statistic && was.counter() == f.counter()
		if same && (before.Spec.From == nil || before.Spec.From.keepsEncoding(f.Name)) {
			kept = append(kept, f.Name)
		}
	}
	if len(kept) == 0 || !sameTargets(&j.Spec.Data, &before.Spec.Data) {
		return nil
	}
	return &kept
}

// sameTargets reports whether two jobs have the same tasks and classes. Another one would need weights of its own.
func sameTargets(a, b *Data) bool {
	return slices.EqualFunc(a.Tasks, b.Tasks, func(x, y Task) bool { return x.Name == y.Name && slices.Equal(x.Classes, y.Classes) })
}

// keepsEncoding reports whether a field is among the Encodings. f may be nil.
func (f *From) keepsEncoding(field string) bool {
	return f != nil && f.Encodings != nil && slices.Contains(*f.Encodings, field)
}

// UntrainedFields returns the places of the fields whose rows get no gradient: the resting ones, and the kept encodings.
func (j *Job) UntrainedFields() []int {
	places := j.RestingFields()
	for i, f := range j.Spec.Data.ResolvedFields() {
		if j.Spec.From.keepsEncoding(f.Name) {
			places = append(places, i)
		}
	}
	return places
}

// statistics checks the fields that have one.
func (c *checker) statistics(d *Data) {
	for i, f := range d.Fields {
		path := at("spec.data.fields", i)
		if f.Statistic != "" && (f.Share != "" || f.Vectors != nil || f.MinCount != 0 || f.ExpireSteps != 0) {
			c.fault(path+".statistic", "field %s has no embedding per value: remove share, vectors, min_count and expire_steps", f.Name)
		}
		if k := fieldNamed(d.Fields, f.Share); f.Share != "" && k >= 0 && d.Fields[k].Statistic != "" {
			c.fault(path+".share", "field %s is a statistic, and has no embedding per value to share", f.Share)
		}
	}
}
