package dataset

import (
	"context"
	"errors"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/timespan"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
)

// datedBytesMax bounds a file that is read only for its times. A coordinator may have no room for more.
const datedBytesMax = 1 << 30

// SpanOf returns the times of the records in a training file of a job: those that its folders stand for, or else those of the
// time column, or else the date in its name. A file that cannot be read has only its name, and its job will say what is wrong.
func (v Inventory) SpanOf(ctx context.Context, j *job.Job, f discovery.Arrived) (timespan.Span, error) {
	folder := timespan.FolderSpan(f.Name)
	named := func(pattern string) bool { return timespan.FolderSpan(timespan.BareName(pattern)+"/file") == folder }
	// A date in the name of the whole table tells no file from another.
	if patterns := j.Spec.Data.Train; folder.Dated() && (len(patterns) > 1 || !slices.ContainsFunc(patterns, named)) {
		return folder, nil
	}
	if f.Size <= datedBytesMax {
		if span, err := v.RecordSpan(ctx, j, []string{f.Name}); span.Dated() || err != nil {
			return span, err
		}
	}
	return timespan.NameSpan(f.Name), nil
}

// RecordSpan returns the times in the time column of some files, if the job has one and they can be read.
func (v Inventory) RecordSpan(ctx context.Context, j *job.Job, files []string) (span timespan.Span, err error) {
	d := j.Spec.Data
	if j.TimeColumn() == "" {
		return span, nil
	}
	d.Train, d.Order = files, ""
	span.Oldest, span.Newest, err = v.TimeSpan(ctx, d, j.TimeColumn())
	if errors.As(err, new(*InputError)) {
		return timespan.Span{}, nil
	}
	return span.WholeDays(), err
}
