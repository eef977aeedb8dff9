package schema

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/worker/dataset/preview"
)

// Added is what inference makes of the columns that a finished job begins to read.
type Added struct {
	job     *job.Job
	draft   *Draft
	columns []*column
}

// Examine infers a job for the data and the labels of j, with its columns, of which some are added.
func Examine(ctx context.Context, j *job.Job, added []string) (*Added, error) {
	o := optionsFor(j)
	t, err := preview.LookAt(ctx, o.Data, "train", sampleRecords)
	if err != nil {
		return nil, err
	}
	begin := 0
	for i, name := range t.Columns {
		switch {
		case hasName(added, name):
			o.added = append(o.added, name)
			begin = max(begin, slices.IndexFunc(t.Rows, func(row []string) bool { return row[i] != "" }))
		case !hasName(slices.Concat(o.listed, j.Spec.Data.LabelColumns(), []string{o.Data.Weight, o.Data.Group}), name):
			o.Types[name] = typeDrop
		}
	}
	t.Rows = t.Rows[begin:] // the records from before a column existed would hide what it says
	d, err := New(Tables{Train: t}, o)
	if err != nil {
		return nil, err
	}
	d.questions = nil // the job has answered them
	for _, f := range d.fields {
		if entry := f.of; entry != nil && entry.within != nil && entry.suspicion != "" {
			columnNamed(d.columns, entry.within.column).suspect("has the entry %q, which %s", entry.within.key, entry.suspicion)
		}
	}
	return &Added{j, d, slices.DeleteFunc(slices.Clone(d.columns), func(c *column) bool { return !slices.Contains(o.added, c.name) })}, nil
}

// hasName reports whether some names have that of a column. Like a job, it ignores the case of their letters.
func hasName(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(other, name) })
}

// optionsFor returns the flags of fathom init that read the training files and the labels as a whole job does.
func optionsFor(j *job.Job) Options {
	d := j.Spec.Data
	o := optionsOf(d)
	o.Data.Root, o.Data.Rules, o.Data.Valid, o.Data.Test = d.Root, d.Rules, nil, nil
	o.Types = map[string]string{}
	o.Columns = map[string]string{}
	o.LabelDelay = cmp.Or(o.LabelDelay, new(0.0))
	if clock := j.TimeColumn(); clock != "" {
		o.Columns["time"] = clock
	}
	for _, in := range d.Dense {
		o.listed = append(o.listed, cmp.Or(in.Column, in.Name))
	}
	tasks := d.LabelTasks()
	o.Label, o.Positive = tasks[0].Column, tasks[0].PositiveLabel
	for _, t := range tasks {
		switch t.Type {
		case model.Regression:
			o.Types[t.Column] = typeNumeric
		case model.Multiclass:
			o.Types[t.Column] = typeCategorical
		}
	}
	return o
}

// column returns the added one of a name, or nil if the files lack it. Training reports that.
func (a *Added) column(name string) *column {
	return findColumn(a.columns, func(c *column) bool { return strings.EqualFold(c.name, name) })
}

// Sets returns the arguments of --set that add the inferred fields of a column. If inference would leave the column out, it asks,
// and returns none.
func (a *Added) Sets(name string) []string {
	c := a.column(name)
	if c == nil {
		return nil
	}
	inferred, why := job.Data{Dense: a.draft.data.Dense}, "it does not help"
	for _, f := range a.draft.fields {
		if !f.left && !f.Unused {
			f.Clock, f.Sequence, f.Share, f.Padding = false, "", "", "" // these change the job's other fields, or its network
			inferred.Fields = append(inferred.Fields, f.Field)
		} else if f.left && f.of == c {
			why = f.why
		}
	}
	sets := SetsOf(inferred, c.name)
	if len(sets) == 0 {
		a.draft.askAbout(c.name, "would be left out by fathom init: %s. To add it all the same, give it a type, as in %s", why, fieldFlag(name, typeCategorical))
	}
	return sets
}

// SetsOf returns the arguments of --set that add those fields and dense inputs of some data that read a column, without any statistics.
func SetsOf(d job.Data, column string) (sets []string) {
	for _, f := range d.Fields {
		if !f.Crossed() && f.Statistic == "" && strings.EqualFold(cmp.Or(f.Column, f.Name), column) {
			sets = append(sets, fmt.Sprintf("spec.data.fields.%s={%s}", f.Name, settings(f)))
		}
	}
	for _, in := range d.Dense {
		if strings.EqualFold(in.Name, column) {
			sets = append(sets, fmt.Sprintf("spec.data.dense.%s={%s}", in.Name, denseSettings(in)))
		}
	}
	return sets
}

func fieldFlag(name, kind string) string {
	return "--set " + text.Shell(fmt.Sprintf("data.fields.%s={type: %s}", name, kind))
}

// AskOfLeaks asks about those of some columns that may be leaks.
func (a *Added) AskOfLeaks(names []string) {
	suspects := slices.DeleteFunc(slices.Clone(a.columns), func(c *column) bool { return c.suspicion == "" || !hasName(names, c.name) })
	trusted := slices.Clone(a.job.Spec.Gate.Filled().TrustedColumns)
	for _, c := range suspects {
		trusted = append(trusted, c.name) // a later flag replaces the list of an earlier one
		answer := "--set " + text.Shell("gate.trusted_columns="+list(trusted))
		a.draft.askAbout(c.name, leakQuestion+": %s", c.suspicion, "do not add it", answer)
	}
}

// AskOfType asks about a field that is a category only by default, if its column has many fractions. Few of those would ever recur.
func (a *Added) AskOfType(f job.Field) {
	if c := a.column(cmp.Or(f.Column, f.Name)); c != nil && c.numeric() && !c.whole && c.different > manyValues {
		const format = "has fractions such as %s, but field %s has no type, which makes each value a category. Give it type: %s, or else type: %s"
		a.draft.askAbout(c.name, format, c.examples(), quote(f.Name), typeNumeric, typeCategorical)
	}
}

// Unanswered returns an error with the questions so far, or nil.
func (a *Added) Unanswered() error { return a.draft.Unanswered() }
