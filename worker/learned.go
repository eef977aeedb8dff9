package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Many exports have all records so far, or those of the last week. An update must leave out the ones that its earlier model has
// learned: it would count them twice, and be judged on records that the earlier model knows by heart. The samples in
// job.Data.Learned show that the files have such records, and their job.Reach says which.

// withoutLearned opens the data again without the learned records, if they also have newer ones. Otherwise it returns them as they are.
func (a *Agent) withoutLearned(ctx context.Context, id string, j *job.Job, all *openData) (*openData, error) {
	mixed, err := all.continuesLearned(ctx, j)
	if err == nil && !mixed {
		return all, nil
	}
	d, records := all.settings, all.countRecords()
	if err = errors.Join(err, all.close()); err != nil {
		return nil, err
	}
	d.LabelDelay = j.AfterLearned()
	fresh, err := a.openRecords(ctx, id, j, d)
	if err != nil {
		return nil, err
	}
	fresh.leftOut = records - fresh.countRecords()
	return fresh, nil
}

// continuesLearned reports whether the training split has learned records, and goes on after them. A job on only learned
// records is no update, but a deliberate further training.
func (o *openData) continuesLearned(ctx context.Context, j *job.Job) (bool, error) {
	learned, until := j.Spec.Data.Learned, j.LearnedReach().Until
	if until == 0 || o.settings.LabelDelay != nil || o.events != nil || o.LearnedShare("train", learned) == 0 {
		return false, nil
	}
	own, _, err := o.reaches(ctx, j)
	if o.settings.Holdout.Random() && own.Until > 0 && !o.AllLearned(learned) {
		return true, err // a few records after a long pause count as outliers, and do not move the reach
	}
	return own.Until > until, err
}

// reaches returns those of the training split and of the final stage.
func (o *openData) reaches(ctx context.Context, j *job.Job) (ofTraining, ofFinal job.Reach, err error) {
	d, column := o.settings, j.LearnedReach().Column
	if column == "" || !job.FormatNamed(d.Format).Columns {
		return job.Reach{}, job.Reach{}, nil
	}
	inventory := dataset.FindInventory(ctx, d, control.Build())
	if ofTraining, err = inventory.Reach(ctx, d, column, d.Train); err != nil {
		return ofTraining, ofFinal, err
	}
	ofFinal = ofTraining
	if len(d.Valid) > 0 && slices.Contains(j.FinalSplits(), "valid") {
		ofFinal, err = inventory.Reach(ctx, d, column, d.Valid)
	}
	ofTraining.Until = min(ofTraining.Until, dataset.HeldOutFrom(d, column))
	return ofTraining, ofFinal, err
}

// countRecords counts the records of all splits.
func (o *openData) countRecords() (n int64) {
	for _, name := range []string{"train", "valid", "test"} {
		if split, ok := o.Split(name); ok {
			n += split.Rows()
		}
	}
	return n
}

// describeLeftOut tells the user of the records that withoutLearned has left out.
func (o *openData) describeLeftOut(r *proto.DataReport) {
	if o.leftOut <= 0 {
		return
	}
	from := time.Unix(o.settings.LabelDelay.Window.From, 0).UTC().Format(time.DateTime)
	r.Notices = append(r.Notices, &proto.Notice{Text: fmt.Sprintf(
		"the %s records before %s are left out, because the earlier model has learned that time", show.Grouped(uint64(o.leftOut)), from)})
}
