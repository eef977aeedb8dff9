package gate

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
)

// columnsMax bounds the columns in a record. JSON objects that are keyed by ids have ever new ones.
const columnsMax = 4 * job.FieldsMax

// knownColumns returns the columns of the earlier files together with those of the job's. It returns none if they are too many.
func (c Candidate) knownColumns(ctx context.Context, before *record) ([]string, error) {
	if c.Job.Spec.Data.Events != nil {
		return nil, nil
	}
	own, err := dataset.Columns(ctx, c.Job.Spec.Data)
	if err != nil && !isInput(err) { // a file that cannot be read has failed its check
		return nil, err
	}
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(before.Columns, own))))
	if len(all) > columnsMax {
		return nil, nil
	}
	return all, nil
}

// NewColumns returns the columns of an update's data that the job does not read, and that no file of the earlier models has
// had. It returns none if the earlier model has no record of its columns.
func NewColumns(ctx context.Context, from *job.From, d job.Data) ([]string, error) {
	earlier, err := trained.Earlier(ctx, from.Published())
	if err != nil {
		return nil, err
	}
	before, err := load(ctx, earlier)
	if before == nil || len(before.Columns) == 0 {
		return nil, err
	}
	own, err := dataset.Columns(ctx, d)
	return unread(without(own, before.Columns), d), err
}

// featureColumns returns the columns of the fields and the dense inputs.
func featureColumns(d job.Data) (all []string) {
	for _, f := range d.Fields {
		all = append(all, f.Columns()...)
	}
	for _, in := range d.Dense {
		all = append(all, cmp.Or(in.Column, in.Name))
	}
	return all
}

// unread returns those of some columns that a job does not read.
func unread(columns []string, d job.Data) []string {
	var keys []string
	for _, f := range d.Fields {
		keys = append(keys, cmp.Or(f.Column, f.Name)+"."+f.Key)
	}
	return without(columns, slices.Concat(featureColumns(d), keys, d.LabelColumns(), []string{d.Weight, d.Group}))
}

// without returns the columns that are not among some others. Like a job, it ignores the case of their letters.
func without(columns, others []string) []string {
	known := map[string]bool{"": true}
	for _, name := range others {
		known[strings.ToLower(name)] = true
	}
	return slices.DeleteFunc(slices.Clone(columns), func(name string) bool { return known[strings.ToLower(name)] })
}
