package schema

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
)

// Propose returns the job that fills in a short one (job.Complete), and a summary of its guesses. The job finds its files from anywhere.
func Propose(ctx context.Context, short *job.Job, flags Options) (text []byte, summary []string, err error) {
	given := short.Spec.Data
	if given.Format == job.FormatSynthetic {
		const head = "apiVersion: %s\nkind: %s\nmetadata:\n  name: synthetic\nspec: {}\n"
		return fmt.Appendf(nil, head, job.APIVersion, job.Kind), nil, nil
	}
	root, err := bucket.Absolute(cmp.Or(given.Root, "."))
	if err != nil {
		return nil, nil, err
	}
	o := optionsOf(given)
	o.Data.Root = root
	o.take(flags)
	o.Named = slices.Concat(o.Data.Train, o.Data.Valid)
	if !bucket.IsURL(root) {
		findSplitsBelow(&o.Data)
	}
	d, err := Look(ctx, o)
	if err != nil {
		return nil, nil, err
	}
	d.questions = slices.DeleteFunc(d.questions, func(q question) bool { return q.answeredBy(given) })
	if err := d.Unanswered(); err != nil {
		return nil, nil, err
	}
	d.root = root
	if len(given.Fields)+len(given.Dense) > 0 { // they replace the proposed ones
		d.fields, d.data.Dense = nil, nil
	}
	if d.fields == nil || short.Spec.Search != nil || !reflect.ValueOf(short.Spec.Embedding).IsZero() {
		d.minCount = 0
	}
	ownModel := !reflect.ValueOf(short.Spec.Model).IsZero() || short.Spec.Search != nil || !reflect.ValueOf(short.Spec.Embedding).IsZero()
	if d.linearPrior > 0 && (d.fields == nil || ownModel) { // a linear model might lack what they set
		d.linearPrior, d.shallow, d.unpaired = 0, false, false
	}
	for i := range d.fields {
		d.fields[i].firstOrder = d.fields[i].firstOrder && !ownModel
	}
	if given.Holdout != nil || given.InTime() {
		d.data.Holdout = nil
	}
	if len(given.Tasks) > 0 || given.Holdout.Random() && given.Holdout.Group == "" {
		d.listwise = false
	}
	return d.YAML(d.Name()), d.Summary(), nil
}

// answeredBy reports whether a short job says what becomes of the column: by its own fields, or by a task that predicts it.
func (q question) answeredBy(given job.Data) bool {
	if q.feature {
		return len(given.Fields)+len(given.Dense) > 0
	}
	return len(given.Tasks) > 0 && slices.Contains(given.LabelColumns(), q.column)
}

// take adds the flags of fathom init that were given beside a short job.
func (o *Options) take(flags Options) {
	if flags.Label != "" {
		o.Label, o.MoreLabels = flags.Label, flags.MoreLabels
	}
	o.Follows = flags.Follows
	o.Types = flags.Types
	o.Events = o.Events || flags.Events
	o.LabelDelay = cmp.Or(flags.LabelDelay, o.LabelDelay)
	maps.Copy(o.Columns, flags.Columns)
	o.Positive = cmp.Or(flags.Positive, o.Positive)
	given := reflect.ValueOf(flags.Data)
	own := reflect.ValueOf(&o.Data).Elem()
	for i := range given.NumField() {
		if !given.Field(i).IsZero() {
			own.Field(i).Set(given.Field(i))
		}
	}
}

// optionsOf returns the flags of fathom init that some settings stand for.
func optionsOf(given job.Data) Options {
	o := Options{Label: given.Label, Positive: given.PositiveLabel, Events: given.Events != nil || len(given.Catalog) > 0, Columns: map[string]string{}}
	o.Data = job.Data{Rules: job.RulesDefault, Train: given.Train, Valid: given.Valid, Test: given.Test, Catalog: given.Catalog,
		SideTables: given.SideTables, Format: given.Format, Delimiter: given.Delimiter, Header: given.Header, Quotes: given.Quotes, Encoding: given.Encoding,
		Decimal: given.Decimal, DateOrder: given.DateOrder, Weight: given.Weight, Group: given.Group, Missing: given.Missing,
		MissingIsNegative: given.MissingIsNegative}
	for _, f := range given.Fields {
		o.listed = append(o.listed, cmp.Or(f.Column, f.Name))
	}
	if labels := given.LabelColumns(); len(given.Tasks) > 0 && len(labels) > 0 {
		o.Label, o.MoreLabels = labels[0], labels[1:]
	}
	if e := given.Events; e != nil {
		for role, column := range map[string]string{"user": e.User, "item": e.Item, "time": e.Time, "action": e.Action} {
			if column != "" {
				o.Columns[role] = column
			}
		}
	}
	if h := given.Holdout; h != nil && h.Column != "" {
		o.Columns["time"] = h.Column
	} else if h != nil {
		o.Columns["time"] = "" // statistics must not take a random holdout for later records
	}
	if delay := given.LabelDelay; delay != nil {
		o.LabelDelay = &delay.Days
	} else if given.Holdout != nil && given.Holdout.Column != "" { // its dates may lie among the young records
		o.LabelDelay = new(0.0)
	}
	return o
}

// findSplitsBelow is FindSplits for files whose names start at the root.
func findSplitsBelow(d *job.Data) {
	if slices.ContainsFunc(d.Train, bucket.IsURL) {
		FindSplits(d)
		return
	}
	d.Train = slices.Clone(d.Train)
	for i, file := range d.Train {
		if !filepath.IsAbs(file) {
			d.Train[i] = filepath.Join(d.Root, file)
		}
	}
	FindSplits(d)
	for _, split := range [][]string{d.Train, d.Valid, d.Test} {
		for i, file := range split {
			if below, err := filepath.Rel(d.Root, file); err == nil && filepath.IsLocal(below) {
				split[i] = below
			}
		}
	}
}
