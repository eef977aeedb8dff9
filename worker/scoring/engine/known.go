package engine

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
)

// field is what the engine needs to tell a field's missing and unknown values.
type field struct {
	name, column string
	missing      shard.Key // the key of a missing value
	// tables has a row for each value that training has seen. It is empty if a missing row does not show that a value
	// is new: for hashed fields, and for numeric ones, where a model also handles numbers that it has not seen.
	tables []int
	// What the artifact says about training.
	trainingMissing, trainingUnknown *float64
	several                          bool
	// computed says that the values are not those of a request, so that a strict one may have new ones.
	computed bool
}

func fieldsOf(j *job.Job, m *artifact.Manifest) (all []field, err error) {
	plan, err := j.Embedding()
	if err != nil {
		return nil, err
	}
	for i, of := range j.Spec.Data.ResolvedFields() {
		f := field{name: of.Name, computed: of.ExpectsNewValues(), column: cmp.Or(of.Column, of.Name), missing: shard.NewHasher(cmp.Or(of.Share, of.Name)).Missing()}
		tables, comeAndGo := plan.Holders(i)
		if of.Type != "numeric" && plan.Tells(j.Spec.Embedding, i) {
			f.tables = tables
		}
		// Where values of the training files may lack a row, the share that those files lacked is not comparable.
		comparable := len(f.tables) > 0 && !comeAndGo
		for _, trained := range m.Fields {
			if trained.Name != f.name {
				continue
			}
			if f.trainingMissing, f.several = &trained.Missing, trained.Several; comparable {
				f.trainingUnknown = trained.Unknown
			}
		}
		all = append(all, f)
	}
	return all, nil
}

// knows reports whether a value has a row, or whether that does not matter for its field.
func (m *Model) knows(f *field, k shard.Key) bool {
	return len(f.tables) == 0 || slices.ContainsFunc(f.tables, func(i int) bool { return m.tables[0].has(i, k) })
}

// checkKnown refuses records with a value that the model has no row for.
func (r *Request) checkKnown() error {
	b := &r.records.Batch
	for n := range b.N {
		for i := range r.model.fields {
			f, at := &r.model.fields[i], n*b.Fields+i
			if r.filled && r.model.Supplies(f.column) { // a stored history also has rare items
				continue
			}
			for _, k := range b.Keys[b.Offsets[at]:b.Offsets[at+1]] {
				if k != f.missing && !f.computed && !r.model.knows(f, k) {
					return fmt.Errorf("record %d: the model does not know the value of column %q", n, f.column)
				}
			}
		}
	}
	return nil
}
