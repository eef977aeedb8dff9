package worker

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trainer"
)

// openData is the data of one run, shown in the metrics while it is open.
type openData struct {
	*dataset.Set
	// settings are those by which it was opened.
	settings   job.Data
	unregister func()
	records    trainer.Cache
	// shared says that the workers have divided the first pass.
	shared bool
	// frequent is nil until findFrequentValues has counted.
	frequent dataset.FrequentValues
	// events is the folder of an event log, or nil.
	events *events.Folder
	// difference says how the files differed from the job's snapshot when they were opened.
	difference string
	// leftOut counts the records that withoutLearned has left out.
	leftOut int64
}

// dataOf returns a job's data where this machine has them.
func (a *Agent) dataOf(j *job.Job) job.Data {
	d := j.Spec.Data
	d.Root = cmp.Or(a.cfg.DataRoot, d.Root)
	return d
}

// open opens the data of the job that the coordinator calls id.
func (a *Agent) open(ctx context.Context, id string, j *job.Job) (*openData, error) {
	if trainedBefore(j) {
		ctx = dataset.Proven(ctx)
	}
	d := a.dataOf(j)
	if limit := a.cfg.CacheBytesMax; limit > 0 {
		d.CacheBytes = min(d.CacheBytes, limit)
	}
	d, err := trained.KeepSideTables(ctx, *j, d)
	if err != nil {
		return nil, err
	}
	if d, err = dataset.WithHoldoutBound(ctx, d); err != nil {
		return nil, err
	}
	o, err := a.openRecords(ctx, id, j, d)
	if err != nil {
		return nil, err
	}
	return a.withoutLearned(ctx, id, j, o)
}

// openRecords makes the first pass over data whose bounds are known.
func (a *Agent) openRecords(ctx context.Context, id string, j *job.Job, d job.Data) (_ *openData, err error) {
	var pass *dataset.Pass
	var set *dataset.Set
	var folder *events.Folder
	if d.Events != nil {
		if folder, err = a.prepare(ctx, id, *j, d); err != nil {
			return nil, err
		}
		d = d.Records(folder.Location)
	}
	if j.SharesData() {
		pass, err = dataset.NewPass(ctx, d, control.Build(), a.log)
	}
	if pass != nil {
		set, err = a.share(ctx, id, pass)
	} else if err == nil {
		set, err = dataset.OpenForTraining(ctx, d, control.Build(), a.log)
	}
	if err != nil {
		return nil, err
	}
	o := &openData{Set: set, settings: d, shared: pass != nil, events: folder, unregister: func() {}}
	if a.cfg.Registerer != nil {
		if o.unregister, err = set.Register(a.cfg.Registerer); err != nil {
			return nil, errors.Join(err, set.Close())
		}
	}
	a.log.Info("data opened", "digest", set.Digest())
	return o, nil
}

// describeTimes adds what a job leaves open about the times of its records.
func (o *openData) describeTimes(ctx context.Context, r *proto.DataReport, j *job.Job) (err error) {
	d := o.settings
	if j.Spec.Data.Holdout.AwaitsBound() {
		r.ValidFrom = d.Holdout.ValidFrom
	}
	if d.LabelDelay != nil {
		if r.DelayWindow, err = json.Marshal(d.LabelDelay.Window); err != nil {
			return err
		}
	}
	o.describeLeftOut(r)
	if delay := d.LabelDelay; delay.Waits() {
		r.Notices = append(r.Notices, &proto.Notice{Text: fmt.Sprintf("records from %s on wait for late labels: keep their files, with the labels up to date, for the next update",
			time.Unix(delay.Window.Until, 0).UTC().Format(time.DateTime))})
		if prompt := delay.Window.Prompt; len(prompt) > 0 {
			r.Notices[len(r.Notices)-1].Text += "; their labels of " + strings.Join(prompt, ", ") + " are learned at once (see data.label_delay.tasks)"
		}
		if lost := delay.Window.Lost; len(lost) > 0 {
			r.Notices = append(r.Notices, &proto.Notice{File: lost[0], Count: uint64(len(lost)),
				Text: "the file is gone, so its records that waited for late labels are not trained on"})
		}
	}
	if j.Calendar() == nil {
		return nil
	}
	r.OldestUnix, r.NewestUnix, err = dataset.FindInventory(ctx, d, control.Build()).TimeSpan(ctx, d, j.Spec.Updates.TimeColumn)
	if errors.As(err, new(*dataset.InputError)) {
		text := fmt.Sprintf("no time passes for spec.updates.expire_days in this update: %v; correct spec.updates.time_column, or set expire_days to 0", err)
		r.Notices = append(r.Notices, &proto.Notice{Text: text})
		return nil
	}
	return err
}

// describeSideTables adds the digests of the side tables, by which the job finds their copies from then on.
func (o *openData) describeSideTables(r *proto.DataReport) {
	fit := new(proto.FieldFit)
	for _, t := range o.settings.SideTables {
		fit.SideTables = append(fit.SideTables, t.Digest)
	}
	if len(fit.SideTables) > 0 {
		r.Fits = append(r.Fits, fit)
	}
}

func (o *openData) close() error {
	o.unregister()
	return o.Close()
}

// share does this worker's part of the first pass, if there is any left, and opens the data by their index.
func (a *Agent) share(ctx context.Context, id string, pass *dataset.Pass) (*dataset.Set, error) {
	index, err := a.takePart(ctx, id, pass.Key(), pass.Shape(), pass)
	if err != nil {
		return nil, errors.Join(err, pass.Close())
	}
	return pass.Open(ctx, index)
}

// prepare does this worker's part in building the records of an event log, unless they are there.
func (a *Agent) prepare(ctx context.Context, id string, j job.Job, d job.Data) (f *events.Folder, err error) {
	if j.Spec.Data = d; d.Events.Digest != "" {
		if f, err = events.OpenFolder(ctx, events.Location(&j, "")); !errors.Is(err, fs.ErrNotExist) {
			return f, err
		}
	}
	pass := &events.Pass{Job: &j}
	if j.Spec.From != nil {
		if pass.Earlier, err = trained.EarlierEvents(ctx, j.Spec.From); err != nil {
			return nil, err
		}
	}
	digest, err := a.takePart(ctx, id, "", "events", pass)
	if err != nil {
		return nil, err
	}
	return events.OpenFolder(ctx, events.Location(&j, string(digest)))
}

// rounds is work that the coordinator divides among the workers. See dataset.Pass.
type rounds interface {
	Piece(ctx context.Context, work []byte) (found []byte, failed bool, err error)
	Merge(ctx context.Context, state []byte, results [][]byte, workers int) (dataset.Round, error)
}

// takePart returns the index that the last round makes.
func (a *Agent) takePart(ctx context.Context, id, key, shape string, pass rounds) ([]byte, error) {
	join := &proto.IndexMessage{Step: proto.IndexStep_INDEX_STEP_JOIN, Job: id, Node: a.cfg.Node, Key: key, Shape: shape}
	return a.session.ShareIndex(ctx, join, func(ctx context.Context, step *proto.IndexMessage, blobs [][]byte) (*proto.IndexMessage, [][]byte, error) {
		switch kind := step.GetStep(); {
		case kind == proto.IndexStep_INDEX_STEP_PIECE && len(blobs) == 1:
			found, failed, err := pass.Piece(ctx, blobs[0])
			return &proto.IndexMessage{Step: kind, Failed: failed}, [][]byte{found}, err
		case kind == proto.IndexStep_INDEX_STEP_MERGE && len(blobs) > 0:
			next, err := pass.Merge(ctx, blobs[0], blobs[1:], int(step.GetWorkers()))
			if next.Index != nil {
				return &proto.IndexMessage{Step: proto.IndexStep_INDEX_STEP_INDEX, Key: next.Key, Digest: next.Digest}, [][]byte{next.Index}, err
			}
			return &proto.IndexMessage{Step: proto.IndexStep_INDEX_STEP_ROUND}, append([][]byte{next.State}, next.Pieces...), err
		}
		return nil, nil, fmt.Errorf("the coordinator asks for %s of the first pass, which this version of fathom does not know", step.GetStep())
	})
}

// describeEvents corrects a report for an event log. What else stands out in the records is how they were built.
func (o *openData) describeEvents(r *proto.DataReport, d job.Data) {
	r.Fits = append(r.Fits, &proto.FieldFit{Events: o.events.Digest})
	if last := r.Splits[len(r.Splits)-1]; last.Split == "test" {
		last.Split = job.SplitNewest
	}
	r.Notices = slices.DeleteFunc(r.Notices, func(n *proto.Notice) bool {
		return n.GetSplit() != "" || !slices.Contains(d.Retrieval().Item, n.GetField())
	})
	for _, text := range o.events.Notices {
		r.Notices = append(r.Notices, &proto.Notice{Text: text})
	}
}
