package gate

import (
	"context"
	"errors"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/leak"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// checkNewest compares the newest records of a job from scratch, which are held out, with its training records. A leak or another
// unit that begins there hides in a long file, and misleads both the validation and the final stage.
func (e *examination) checkNewest(ctx context.Context) error {
	d := e.Job.Spec.Data
	if d.Holdout == nil || d.Holdout.Random() || e.log.job != nil {
		return nil
	}
	var both [2]measured
	for i, name := range []string{"train", heldOutSplit(d)} {
		data, err := e.inventory.OpenSome(ctx, d, name, sampleRecords, unlogged)
		if err != nil {
			return err
		}
		split, _ := data.Split(name)
		raw, err := split.RawSample(ctx, sampleRecords/probe.PieceRows, probe.PieceRows)
		if err := errors.Join(err, data.Close()); err != nil {
			return err
		}
		m := &both[i]
		m.Name, m.Records = "the newest records", split.Rows()
		for _, t := range d.Tasks {
			m.Tasks = append(m.Tasks, report.TaskStats{Task: t.Name, Labels: m.Records})
		}
		m.setQuartiles(raw, d)
		m.setInputs(leak.InSample(raw, d, e.Job.TimeColumn()))
	}
	earlier := history{files: []report.FileStats{both[0].FileStats}}
	e.verdict.Failures = append(e.verdict.Failures, e.failures(&both[1], earlier, named(job.CheckUnknown, job.CheckLeak))...)
	return nil
}
