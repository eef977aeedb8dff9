package shortjob

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/fathom-train/fathom/cmd/internal/schema"
	"github.com/fathom-train/fathom/deploy/jobfile"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/trained"
)

// A column that enters a job later gets what fathom init does for the first ones: the search for leaks, and a type if it has none.
// A column is added if the model that the job continues does not read it. Without such a model, it is added if only --set names it.

// Earlier says where the model may be that a job continues. The zero value looks for none.
type Earlier struct {
	// Store is a follower's model store, or empty.
	Store string
	// From says that this machine may look up the model of spec.from.
	From bool
}

// Admit returns the job with the inferred fields for each --set data.fields.NAME={}. The error has the questions about added columns.
func (w Whole) Admit(ctx context.Context, path string, earlier Earlier) (Whole, error) {
	changes := slices.ContainsFunc(w.Sets, setsInput)
	if !changes && earlier == (Earlier{}) {
		return w, nil
	}
	j, given, err := jobfile.Resolve(path, w.Text, w.Sets)
	if err != nil {
		return w, err
	}
	was := earlier.dataOf(ctx, j)
	if was == nil && !changes {
		return w, nil
	}
	return w.admit(ctx, j, given, was)
}

// admit is Admit for the resolved job, and the data of the model that it continues, which may be nil.
func (w Whole) admit(ctx context.Context, j *job.Job, given job.Given, was *job.Data) (Whole, error) {
	d := j.Spec.Data
	if format := job.FormatNamed(d.Format); !format.Columns || format.Sparse() || d.Events != nil || d.Retrieval() != nil {
		return w, nil
	}
	known, err := w.knownColumns(was)
	if err != nil {
		return w, err
	}
	if was != nil { // a field keeps its type from night to night
		w.Sets = withInferred(w.Sets, func(column string) []string { return schema.SetsOf(*was, column) })
	}
	added := without(columnsOf(d), known)
	open := openFields(w.Sets)
	if len(added)+len(open) == 0 {
		return w, nil
	}
	found, err := schema.Examine(ctx, j, slices.Concat(added, open))
	switch {
	case err != nil && len(open) > 0:
		return w, fault.Input(fmt.Errorf("the type of field %s cannot be inferred, so give it one, such as {type: categorical}: %w", open[0], err))
	case err != nil: // the files may be readable only in the cluster
		w.Guesses = append(w.Guesses, fmt.Sprintf("warning: the added columns %s are not searched for leaks: %v", strings.Join(added, ", "), err))
		return w, ctx.Err()
	}
	if j.Checks(job.CheckLeak) {
		found.AskOfLeaks(without(added, j.Spec.Gate.Filled().TrustedColumns))
	}
	for i, f := range d.Fields {
		untyped := !given[fmt.Sprintf("spec.data.fields[%d].type", i)] && f.Part == "" && !slices.Contains(open, f.Name)
		if untyped && slices.Contains(added, cmp.Or(f.Column, f.Name)) {
			found.AskOfType(f)
		}
	}
	w.Sets = withInferred(w.Sets, func(column string) []string {
		sets := found.Sets(column)
		for _, set := range sets {
			w.Guesses = append(w.Guesses, "inferred "+strings.TrimPrefix(set, "spec."))
		}
		return sets
	})
	return w, found.Unanswered()
}

// dataOf returns the data of the model that a job continues, or nil. If that model cannot be read, training says why.
func (e Earlier) dataOf(ctx context.Context, j *job.Job) *job.Data {
	var places []string
	if e.Store != "" {
		places = append(places, e.Store)
	}
	if e.From && j.Spec.From != nil {
		places = append(places, j.Spec.From.Model)
	}
	for _, place := range places {
		if was, err := jobAt(ctx, place); err == nil {
			return &was.Spec.Data
		}
	}
	return nil
}

// jobAt returns the job of the model that a warm start from a location would continue.
func jobAt(ctx context.Context, location string) (*job.Job, error) {
	found, err := trained.ResolveWarmStart(ctx, location)
	if err != nil && found.Artifact == "" {
		return nil, err
	}
	source, err := trained.SourceAt(ctx, cmp.Or(found.Checkpoint, found.Artifact))
	if err != nil {
		return nil, err
	}
	return job.FromJSON(source.Spec)
}

// knownColumns returns those that are not added. The earlier model's data may be nil.
func (w Whole) knownColumns(was *job.Data) ([]string, error) {
	if was == nil {
		return listedColumns(w.Text)
	}
	proposed, err := listedColumns(w.Proposal) // the user has answered the questions about these
	return slices.Concat(columnsOf(*was), proposed), err
}

// listedColumns returns the columns that the fields and dense inputs of a job file read. The file may be valid only with its --set flags.
func listedColumns(text []byte) (columns []string, err error) {
	type input struct{ Name, Column string }
	var listed struct {
		Spec struct {
			Data struct{ Fields, Dense []input }
		}
	}
	if err := yaml.Unmarshal(text, &listed); err != nil {
		return nil, fault.Input(fmt.Errorf("read the fields of the job: %w", err))
	}
	for _, in := range slices.Concat(listed.Spec.Data.Fields, listed.Spec.Data.Dense) {
		columns = append(columns, cmp.Or(in.Column, in.Name))
	}
	return columns, nil
}

// columnsOf returns those whose values reach the scores.
func columnsOf(d job.Data) (columns []string) {
	for _, f := range d.Fields {
		if !f.Crossed() && f.ScoringValue == "" {
			columns = append(columns, cmp.Or(f.Column, f.Name))
		}
	}
	for _, in := range d.Dense {
		columns = append(columns, cmp.Or(in.Column, in.Name))
	}
	return columns
}

// without returns the different columns that are not among some others. Like a job, it ignores the case of their letters.
func without(columns, others []string) (rest []string) {
	seen := map[string]bool{}
	for _, name := range others {
		seen[strings.ToLower(name)] = true
	}
	for _, name := range columns {
		if !seen[strings.ToLower(name)] {
			rest = append(rest, name)
		}
		seen[strings.ToLower(name)] = true
	}
	return rest
}

// setsInput reports whether an argument of --set changes one field or dense input.
func setsInput(set string) bool { return inputPath.MatchString(job.FullPath(set)) }

var inputPath = regexp.MustCompile(`^spec\.data\.(fields|dense)[.[]`)

// openField returns the name of the field that an argument of --set gives as {}, or "".
func openField(set string) string {
	path, value, _ := strings.Cut(job.FullPath(set), "=")
	name, isField := strings.CutPrefix(path, "spec.data.fields.")
	if !isField || strings.ReplaceAll(value, " ", "") != "{}" {
		return ""
	}
	return name
}

func openFields(sets []string) (names []string) {
	for _, set := range sets {
		if name := openField(set); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// withInferred replaces the sets of open fields by those that infer returns for their columns, if it returns any.
func withInferred(sets []string, infer func(column string) []string) (all []string) {
	for _, set := range sets {
		var inferred []string
		if name := openField(set); name != "" {
			inferred = infer(name)
		}
		if len(inferred) == 0 {
			inferred = []string{set}
		}
		all = append(all, inferred...)
	}
	return all
}
