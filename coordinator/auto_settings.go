package coordinator

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/fathom-train/fathom/coordinator/monitor"
	"github.com/fathom-train/fathom/coordinator/task"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// open reports whether settings of the job wait for the workers to read the data. Its tables are
// not formed before: widths and optimizers are part of them.
func (r *run) open() bool {
	d := &r.job.Spec.Data
	return len(r.job.Spec.Auto) > 0 || d.VectorsOpen() || d.NeedsFit() || d.Holdout.AwaitsBound() || d.LabelDelay.Open() || r.job.AwaitsTimes() || r.awaitsSizes()
}

// leftOutLearned reports whether the workers have left out the earlier model's records, which the job does not say yet.
func leftOutLearned(j *job.Job, data *proto.DataReport) bool {
	return j.Spec.Data.LabelDelay == nil && len(data.GetDelayWindow()) > 0
}

// settled is the submitted job with what it left open worked out for the training
// split, the vectors that were found and the cluster, and the job of its first stage.
func (l *leader) settled(r *run, train *proto.SplitInfo, data *proto.DataReport, now time.Time) (full, stage *job.Job, err error) {
	if full, err = job.FromJSON(r.spec); err != nil {
		return nil, nil, err
	}
	full.Spec.Data.Seen = seenSplits(data)
	full.Spec.Data.Width = cmp.Or(full.Spec.Data.Width, int(data.GetWidth()))
	full.Spec.Data = full.Spec.Data.WithHoldoutFrom(data.GetValidFrom())
	if full.Spec.Data.LabelDelay.Open() {
		var window job.DelayWindow
		if err := json.Unmarshal(data.GetDelayWindow(), &window); err != nil {
			return nil, nil, fmt.Errorf("the workers have not applied spec.data.label_delay: %w", err)
		}
		full.Spec.Data = full.Spec.Data.WithDelayWindow(window)
	} else if leftOutLearned(full, data) {
		full.Spec.Data.LabelDelay = full.AfterLearned()
	}
	full = full.WithTimes(data.GetOldestUnix(), data.GetNewestUnix())
	var found []job.FoundVectors
	for _, v := range data.GetVectors() {
		found = append(found, job.FoundVectors{Field: v.GetField(), Width: int(v.GetWidth()), Digest: v.GetDigest()})
	}
	if full, err = full.WithVectors(found); err != nil {
		return nil, nil, err
	}
	var fits []job.Fit
	for _, f := range data.GetFits() {
		fits = append(fits, job.Fit{Field: f.GetField(), Edges: f.GetEdges(), Mean: f.GetMean(), Deviation: f.GetDeviation(), Shares: f.GetShares(),
			Identity: f.GetIdentity(), Events: f.GetEvents(), SideTables: f.GetSideTables()})
	}
	if full.Spec.Data = full.Spec.Data.WithFits(fits); full.Spec.Data.NeedsFit() {
		return nil, nil, errors.New("the workers have not fitted the transforms of the fields: they must run the coordinator's version of fathom")
	}
	var ids int64
	var empty []string
	values, rare, occurrences := map[string]int64{}, map[string][]int64{}, map[string][]int64{}
	for _, f := range data.GetFields() {
		ids, values[f.GetName()] = ids+int64(f.GetValues()), int64(f.GetValues())
		rare[f.GetName()] = f.GetRare()
		occurrences[f.GetName()] = f.GetOccurrences()
		if f.GetMissing() == 1 {
			empty = append(empty, f.GetName())
		}
	}
	if full, err = l.sized(full, r.submitted.Open, now).ForIDs(ids); err != nil {
		return nil, nil, err
	}
	full = evenShards(full, r.submitted.Open)
	rows := int64(train.GetRows())
	valid := int64(splitNamed(data.GetSplits(), splitValid).GetRows())
	full = full.Resolve(job.Facts{Records: rows, Valid: valid, Merged: int64(train.GetMerged()), Positives: train.GetPositives(), Parts: len(data.GetParts()), Values: values, Rare: rare,
		Occurrences: occurrences, Empty: empty, Resampled: monitor.Resampled(full, data.GetSplits())})
	if err := full.Validate(); err != nil {
		return nil, nil, fmt.Errorf("with what follows from %d training rows: %w", rows, err)
	}
	if full.Spec.Search != nil {
		return full, full.Supernet(), nil
	}
	return full, full, nil
}

// withSpec adds to a write that the job is from then on the one that was settled, or resharded.
func (l *leader) withSpec(r *run, w *write, j *job.Job) *write {
	spec := j.JSON()
	w.ops = append(w.ops, l.specOp(r.entry, spec))
	install := w.apply
	w.apply = func() {
		r.entry.spec, r.entry.asked = spec, j.Spec.Cluster
		install()
		r.setShards(j)
		r.lanes = task.NewLanes(j.Spec.Train.Lanes)
		if err := r.setStage(); err != nil {
			r.fail(false, "%v", err)
		}
	}
	return w
}
