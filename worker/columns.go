package worker

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/gate"
)

// retrainingName matches the names that a follower gives its retrainings. Nothing else in such a job tells it from a first training.
var retrainingName = regexp.MustCompile(`-r\d{5,}$`)

// trainedBefore reports whether a job is an update or a retraining.
func trainedBefore(j *job.Job) bool {
	return j.Spec.From != nil || retrainingName.MatchString(j.Metadata.Name)
}

// newColumnsNamed bounds the notices of one update about new columns.
const newColumnsNamed = 5

// describeColumns adds to the report of an update the columns that its files are the first to have.
func (a *Agent) describeColumns(ctx context.Context, r *proto.DataReport, j *job.Job, d job.Data) {
	if j.Spec.From == nil || j.Spec.Data.Events != nil {
		return
	}
	added, err := gate.NewColumns(ctx, j.Spec.From, d)
	if err != nil { // a worker need not be able to read the earlier model
		a.log.Warn("the columns of the files are not compared with those of earlier files", "error", err)
		return
	}
	for _, name := range added[:min(len(added), newColumnsNamed)] {
		text := fmt.Sprintf("the column %q is new, and the model does not use it: to learn from it, add it to data.fields", name)
		if column, key, ok := strings.Cut(name, "."); ok && job.FormatNamed(d.Format).Sparse() {
			text = fmt.Sprintf("the feature %s is new, and the model does not use it: to learn from it, add a field with column: %q and key: %[1]q to data.fields", key, column)
		}
		r.Notices = append(r.Notices, &proto.Notice{Text: text})
	}
	if more := len(added) - newColumnsNamed; more > 0 {
		r.Notices = append(r.Notices, &proto.Notice{Text: fmt.Sprintf("%d more columns are new", more)})
	}
}

// describeWidth counts the columns of training files without a header, so that the model can tell whether a file to score lacks the label.
func (o *openData) describeWidth(ctx context.Context, r *proto.DataReport) error {
	d := o.settings
	if d.Header == nil || *d.Header || d.Width > 0 || o.events != nil {
		return nil
	}
	names, err := dataset.Columns(ctx, d)
	if err != nil {
		return fmt.Errorf("count the columns of the training files: %w", err)
	}
	r.Width = uint32(job.WidthOf(names))
	return nil
}
