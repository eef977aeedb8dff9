package job

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
)

// rowsComeAndGo reports whether values wait for rows of their own, or lose them, in any field.
func (j *Job) rowsComeAndGo() bool {
	some := j.Spec.Embedding.MinCount > 1 || j.Spec.Embedding.ExpireSteps > 0
	for _, f := range j.Spec.Data.Fields {
		some = some || f.MinCount > 1 || f.ExpireSteps > 0
	}
	return some
}

// methodOf returns how the values of a field become rows.
func (j *Job) methodOf(field string) string {
	method := j.Spec.Embedding.Method
	for _, own := range j.Spec.Embedding.Fields {
		if own.Name == field {
			method = cmp.Or(own.Method, method)
		}
	}
	return method
}

// comeAndGo checks the fields that say themselves when values get and lose their rows.
func (c *checker) comeAndGo(j *Job) {
	for i, f := range j.Spec.Data.Fields {
		path := at("spec.data.fields", i) + ".min_count"
		if f.MinCount == 0 {
			path = at("spec.data.fields", i) + ".expire_steps"
		}
		method := j.methodOf(f.Name)
		switch {
		case f.MinCount == 0 && f.ExpireSteps == 0:
		case f.Transform == TransformQuantile:
			c.fault(path, "the bins of field %s always keep their rows: remove it", f.Name)
		case !f.byValue():
			c.fault(path, "field %s has one row for all values: remove it", f.Name)
		case f.Share != "":
			c.fault(path, "field %s has no rows of its own: set that of %s", f.Name, f.Share)
		case method != embedding.Rows && method != embedding.None:
			c.fault(path, "field %s has method %s, by which values share rows: remove it", f.Name, method)
		case j.Spec.Search != nil:
			c.fault(path, "a search ranks the rows of all values: leave it out, and continue from the model that is found with it (spec.from)")
		case j.Spec.Embedding.Tables != embedding.PerField:
			c.fault(path, "the fields share a table, as spec.embedding.tables or the model before has it, and so one number: set that of spec.embedding")
		}
	}
}

// EarlyEviction warns of a job with so many training rows whose values can lose their rows for good:
// min_count counts in the first epoch only. It returns "" for any other job.
func (j *Job) EarlyEviction(rows int64) string {
	plan, err := j.Embedding()
	gap := 2 * j.StepsPerEpoch(rows) // the most steps between two passes over one record
	if err != nil || j.Spec.Train.Epochs == 1 || !slices.ContainsFunc(plan.Tables, func(t embedding.Table) bool {
		return t.MinCount > 1 && t.ExpireSteps > 0 && t.ExpireSteps < gap
	}) {
		return ""
	}
	return fmt.Sprintf("min_count counts records in the first epoch only, so a row that expires in a later epoch does not come back: "+
		"set expire_steps to at least %d (two epochs), or train one epoch", gap)
}
