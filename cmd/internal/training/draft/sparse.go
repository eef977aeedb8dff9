package draft

import (
	"context"
	"fmt"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/dataset"
)

// sparseLines is the most lines of libsvm or libffm files that are looked at. They can be long.
const sparseLines = 20_000

// lookSparse proposes a job for libsvm or libffm files. If their lines have a qid, that is the group.
func lookSparse(ctx context.Context, o Options) (*Draft, error) {
	if len(o.Types) > 0 || o.Data.Weight != "" || o.Data.Group != "" && o.Data.Group != job.QueryColumn {
		return nil, fault.Input(fmt.Errorf("--type, --weight and --group name columns, and %s files have none but %s: edit the job's fields", o.Data.Format, job.QueryColumn))
	}
	fields, err := dataset.SparseFields(ctx, o.Data)
	if err != nil {
		return nil, err
	}
	labels, queries, err := lineHeads(ctx, o.Data)
	if err != nil {
		return nil, err
	}
	o.Data.PositiveLabel = o.Positive
	if queries.present == 0 && o.Data.Group != "" {
		return nil, fault.Input(fmt.Errorf("--group %s: no line that was looked at has one behind its label", job.QueryColumn))
	}
	if queries.present == 0 {
		return newSparse(fields, o, labels.records), nil
	}
	o.Data.Group = job.QueryColumn
	d := newSparse(fields, o, labels.records, queries)
	const why = "in front of each line"
	if o.Positive == "" && labels.graded() {
		d.label = labels.asGrades(why)
		d.labels, d.label.task.Name = []*label{d.label}, labels.name
	} else if o.Positive == "" && labels.binary() {
		d.label = &label{column: labels, task: job.Task{Type: model.Binary}}
		d.proposeListwise(queries)
		d.label = nil // the job names none
	}
	return d, nil
}

// lineHeads returns the labels and the qids of some lines.
func lineHeads(ctx context.Context, d job.Data) (labels, queries *column, err error) {
	d.Format, d.Delimiter, d.Quotes, d.Header, d.Group = job.FormatCSV, "\x01", job.QuotesNone, new(false), ""
	t, err := dataset.LookAt(ctx, d, "train", sparseLines)
	if err != nil {
		return nil, nil, err
	}
	var first, second []string
	for _, row := range t.Rows {
		words := strings.Fields(row[0][:min(len(row[0]), 200)])
		if len(words) < 2 || strings.HasPrefix(words[0], "#") {
			continue
		}
		query, has := strings.CutPrefix(words[1], job.QueryColumn+":")
		if !has {
			query = ""
		}
		first, second = append(first, words[0]), append(second, query)
	}
	labels = newColumn("label", "", first)
	labels.records = t.Estimated
	return labels, newColumn(job.QueryColumn, "", second), nil
}

// NewSparse proposes a job for libsvm or libffm files, whose features have no names.
func NewSparse(fields []job.Field, o Options) *Draft { return newSparse(fields, o, 0) }

func newSparse(fields []job.Field, o Options, records int64, group ...*column) *Draft {
	d := &Draft{data: o.Data}
	for _, f := range fields {
		d.fields = append(d.fields, field{Field: f, why: "the features of the file"})
	}
	d.holdOut(group, nil, records)
	return d
}
