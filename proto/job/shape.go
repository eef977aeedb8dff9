package job

import (
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
)

// The shape of a model is which fields it uses, their dimensions and the widths of its layers.

// LoggedColumn is a column that the full model reads, with the separator of its values if it has one.
type LoggedColumn struct {
	Name      string `json:"name"`
	Separator string `json:"separator,omitempty"`
}

// WithoutUnused returns the job of the same tables and tensors without the unused fields that nothing needs.
func (j *Job) WithoutUnused() *Job { return j.withoutUnused(true) }

// ForScoring is WithoutUnused for a job that is not stored. It also sets aside the fields that only a random holdout needs.
func (j *Job) ForScoring() *Job {
	s := j.withoutUnused(j.Spec.Data.format().Sparse())
	for _, f := range j.Spec.Data.IdentityFields() {
		if d := &s.Spec.Data; f.Unused && fieldNamed(d.Fields, f.Name) < 0 {
			d.Removed = append(d.Removed, f)
		}
	}
	return s
}

func (j *Job) withoutUnused(keepIdentity bool) *Job {
	s := j.apart()
	d, m, e := &s.Spec.Data, &s.Spec.Model, &s.Spec.Embedding
	hashed := func(method string) bool { return method != "" && method != embedding.Rows && method != embedding.None }
	if len(m.Context1)+len(m.Context2) > 0 || hashed(e.Method) || slices.ContainsFunc(e.Fields, func(f embedding.Field) bool { return hashed(f.Method) }) {
		return s // these go by the positions of the fields
	}
	needed := map[string]bool{}
	if keepIdentity && (d.Holdout.Random() && d.IdentifiedBy() != ByPosition || slices.ContainsFunc(d.Learned, isSample)) {
		for _, f := range d.IdentityFields() {
			needed[f.Name] = true
		}
	}
	for _, f := range d.Fields {
		for _, name := range append([]string{f.Name}, f.Cross...) {
			needed[name] = needed[name] || !f.Unused
		}
	}
	gone := func(name string) bool { is, field := needed[name]; return field && !is }
	without := func(names []string) []string { return slices.DeleteFunc(slices.Clone(names), gone) }
	d.Logged = slices.Clone(d.Logged)
	for _, f := range d.Fields {
		for _, column := range f.Columns() {
			if c := (LoggedColumn{column, f.Separator}); gone(f.Name) && !slices.Contains(d.Logged, c) {
				d.Logged = append(d.Logged, c)
			}
		}
	}
	d.Fields = slices.DeleteFunc(d.Fields, func(f Field) bool { return gone(f.Name) })
	e.Fields = slices.DeleteFunc(slices.Clone(e.Fields), func(f embedding.Field) bool { return gone(f.Name) })
	m.FMFields, m.Blocks = without(m.FMFields), slices.Clone(m.Blocks)
	for i := range m.Blocks {
		m.Blocks[i].Fields = without(m.Blocks[i].Fields)
	}
	for i := range d.Tasks {
		d.Tasks[i].Item = without(d.Tasks[i].Item)
	}
	return s
}

// InShape returns the job with the shape of another one for the same data.
func (j *Job) InShape(of *Job) *Job {
	s := j.apart()
	s.Spec.Data.Fields, s.Spec.Budget.KeepShape = s.Spec.Data.ResolvedFields(), true
	s.takeShape(of)
	s.Spec.Embedding.Fields = of.Spec.Embedding.Fields
	return s
}

// keepShape gives a warm start the shape that the earlier model was cut to. The job's own sizes are those of the full model.
func (j *Job) keepShape(before *Job) {
	if was := before.Spec; !was.Model.NarrowInputs || j.Spec.Model.NarrowInputs || j.Spec.Model.Name != was.Model.Name {
		return
	}
	if j.Spec.Model.NarrowInputs = true; before.Spec.Budget.KeepShape {
		j.takeShape(before)
		if m := &j.Spec.Model; len(m.Hidden) > 0 { // no spare units are left to make up for dropped ones
			m.Dropout, m.Dropout2, j.Spec.Auto = 0, 0, j.without("model.dropout").Spec.Auto
		}
		j.Spec.Budget.Cost = NoBudget // it was a share of the full model's
		j.Spec.Embedding.Fields = nil // keepWidths fills them in
	}
}

func (j *Job) takeShape(of *Job) {
	m, was := &j.Spec.Model, of.Spec.Model
	m.NarrowInputs, m.EmbeddingDim, m.Blocks = true, was.EmbeddingDim, slices.Clone(m.Blocks)
	m.Hidden, m.Hidden2, m.TaskHidden, m.TowerHidden, m.BottomHidden = was.Hidden, was.Hidden2, was.TaskHidden, was.TowerHidden, was.BottomHidden
	for _, b := range was.Blocks {
		if at := slices.IndexFunc(m.Blocks, func(own model.Block) bool { return own.Name == b.Name && own.Type == b.Type }); at >= 0 {
			m.Blocks[at].Hidden = b.Hidden
		}
	}
	for _, f := range of.Spec.Data.Fields {
		if at := fieldNamed(j.Spec.Data.Fields, f.Name); at >= 0 && f.Unused {
			j.Spec.Data.Fields[at].Unused = true
		}
	}
}

// unused refuses to leave out a field that others depend on.
func (c *checker) unused(j *Job) {
	d := &j.Spec.Data
	for i, f := range d.Fields {
		if f.Unused && j.Spec.Search != nil {
			c.fault(at("spec.data.fields", i)+".unused", "spec.search gives every field a table: remove the field, or use --budget")
		}
		if f.Unused && (f.Sequence != "" || f.Vectors != nil || d.ofItem(f.Name) && i == d.ItemID() ||
			slices.ContainsFunc(d.Fields, func(other Field) bool { return other.Share == f.Name })) {
			c.fault(at("spec.data.fields", i)+".unused", "a sequence, an item's id, and a field with vectors or shared rows are always used: remove it")
		}
	}
}

// The costs of scoring a record, in nanoseconds, fitted to fathom bench serve --protocol engine with AVX-512. They are
// constants, because a search that measured time would give another model on every machine.
const (
	recordCost, columnCost, crossCost = 200, 160, 10
	lookupCost, weightCost            = 15, 1
	statisticCost                     = 180
	listCost                          = 400
	flopsPerNanosecond                = 50
)

// PredictionCost estimates the nanoseconds of CPU time that one record takes in a large batch. All lists count alike.
func (j *Job) PredictionCost() (int64, error) {
	plan, err := j.Embedding()
	if err != nil {
		return 0, err
	}
	net, err := j.Network()
	if err != nil {
		return 0, err
	}
	cost, flops, fields, read := recordCost, 0, j.Spec.Data.ResolvedFields(), map[string]bool{}
	for i, f := range fields {
		if f.Unused {
			continue
		}
		if cost += crossCost * len(f.Cross); !f.Crossed() {
			read[f.Name] = true
		}
		for _, name := range f.Cross {
			read[name] = true
		}
		if f.Separator+f.Sequence+f.Weights != "" || f.Type == TypeText {
			cost += listCost
		}
		rows := 0
		for s := range plan.StatisticsOf(i) {
			cost, rows = cost+statisticCost, rows+len(s.Rows)
		}
		for _, part := range plan.Fields[i] {
			cost += max(1, rows) * (lookupCost + weightCost*plan.Tables[part.Table].Width)
		}
	}
	for _, b := range model.Describe(net) {
		flops += b.FLOPs
	}
	return int64(cost + columnCost*(len(read)+len(j.Spec.Data.Dense)) + flops/flopsPerNanosecond), nil
}
