package schema

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/preview"
)

// sparseLines is the most lines of libsvm or libffm files that are looked at. They can be long.
const sparseLines = 20_000

// lookSparse proposes a job for libsvm or libffm files. If their lines have a qid, that is the group.
func lookSparse(ctx context.Context, o Options) (*Draft, error) {
	if len(o.Types) > 0 || o.Data.Weight != "" && o.Data.Weight != job.WeightFile || !slices.Contains([]string{"", job.QueryColumn, job.QueryFile}, o.Data.Group) {
		return nil, fault.Input(fmt.Errorf("--type, --weight and --group name columns, and %s files have none but %s: edit the job's fields", o.Data.Format, job.QueryColumn))
	}
	fields, err := preview.SparseFields(ctx, o.Data)
	if err != nil {
		return nil, err
	}
	labels, queries, features, err := readLines(ctx, o.Data)
	if err != nil {
		return nil, err
	}
	o.Data.PositiveLabel = o.Positive
	if queries.present == 0 && o.Data.Group != "" {
		return nil, fault.Input(fmt.Errorf("--group %s: no line that was looked at has one behind its label", job.QueryColumn))
	}
	if queries.present > 0 {
		o.Data.Group = queries.name
	}
	d := &Draft{data: o.Data}
	for _, f := range fields {
		d.fields = append(d.fields, field{Field: f, why: "the features of the file"})
	}
	d.holdOut([]*column{queries}, nil, labels.records)
	l, err := sparseLabel(labels, o)
	if err != nil { // the lines that were not looked at may have other labels, and training checks them all
		d.warn("%v", err)
		return d, nil
	}
	d.label, d.labels = l, []*label{l}
	if err := d.unpackSparse(features); err != nil {
		return nil, fault.Input(err)
	}
	if l.task.Type != model.Binary {
		l.task.Name = labels.name
		if !l.grades && labels.whole && labels.different <= manyValues {
			d.warn("the labels are taken for numbers; if they are classes, store the records as a table, or choose the positives with --positive-label")
		}
		return d, nil
	}
	if o.Positive == "" {
		d.proposeListwise(queries)
	}
	if l.guessed {
		d.remarks = append(d.remarks, l.summary()...)
	}
	d.data.PositiveLabel = l.positive
	d.label, d.labels = nil, nil // the job names none
	return d, nil
}

// sparseLabel takes more than two different labels for numbers, because these formats cannot have classes.
func sparseLabel(c *column, o Options) (*label, error) {
	const why = "in front of each line"
	switch {
	case o.Positive != "" || c.different <= 2:
		return newLabel(c, why, o.Positive, "")
	case o.Data.Group != "" && c.graded():
		return c.asGrades(why), nil
	}
	return newLabel(c, why, "", typeNumeric)
}

// unpackSparse gives the measurements among the features fields of their own, which are chosen as those of a table are.
func (d *Draft) unpackSparse(features *column) error {
	h := features.parse(false)
	// In libffm, a key is the number of a field, a colon and a feature.
	placeOf := func(key string) *place {
		if number, feature, ok := strings.Cut(key, ":"); ok {
			return &place{column: number, key: feature}
		}
		return &place{column: "*", key: key}
	}
	bags := d.fields
	d.fields, d.taken = nil, map[string]bool{}
	s := &sample{rows: upTo(len(features.codes)), records: features.records}
	without := map[string][]string{}
	for _, c := range features.unpack(h, func(key string) string { return "f" + strings.ReplaceAll(key, ":", "_") }) {
		if s.targets == nil {
			s.targets = d.label.targets(s.rows, d.weights([]*column{features}))
		}
		c.within = placeOf(c.within.key)
		without[c.within.column] = append(without[c.within.column], c.within.key)
		fields, err := d.fieldsOf(c, "", s)
		if err != nil {
			return err
		}
		d.fields = append(d.fields, fields...)
	}
	d.choose(s)
	d.placeEntries(nil)
	largest := map[string]float64{}
	rest, _ := h.rest()
	for _, k := range rest {
		column := placeOf(k.key).column
		largest[column] = max(largest[column], k.largest())
	}
	for _, f := range bags {
		heaviest, remains := largest[f.Column]
		f.WithoutKeys = without[f.Column]
		switch {
		case !remains && len(f.WithoutKeys) > 0 && d.used() > 0:
			continue
		case heaviest > plainMax:
			f.Weights = job.WeightsLog
		case len(f.WithoutKeys) > 0:
			f.Weights = job.WeightsPlain
		}
		if f.Column == "*" {
			f.MaxValues = h.maxValues()
		}
		d.fields = append(d.fields, f)
	}
	return nil
}

// readLines returns the labels, the queries and the features of some lines.
func readLines(ctx context.Context, d job.Data) (labels, queries, features *column, err error) {
	d.Format = job.FormatCSV
	d.Delimiter = "\x01"
	d.Quotes = job.QuotesNone
	d.Header = new(false)
	d.Weight = ""
	t, err := preview.LookAt(ctx, d, "train", sparseLines)
	if err != nil {
		return nil, nil, nil, err
	}
	beside := slices.Index(t.Columns, job.QueryFile)
	var first, second, rest []string
	for _, row := range t.Rows {
		line, _, _ := strings.Cut(row[0], "#")
		words := strings.Fields(line)
		if len(words) < 2 {
			continue
		}
		first = append(first, words[0])
		query, has := strings.CutPrefix(words[1], job.QueryColumn+":")
		if has {
			words = words[1:]
		} else {
			query = ""
		}
		if beside >= 0 {
			query = row[beside]
		}
		second = append(second, query)
		rest = append(rest, strings.Join(words[1:], "|"))
	}
	labels, features = newColumn("label", "", first), newColumn("features", "", rest)
	labels.records, features.records = t.Estimated, t.Estimated
	return labels, newColumn(cmp.Or(d.Group, job.QueryColumn), "", second), features, nil
}
