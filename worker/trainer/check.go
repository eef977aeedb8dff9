package trainer

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/network"
)

// checkLists looks at the first so many records, if there are enough to tell.
const listedRows, listedRowsMin = 4096, 100

// checkLists refuses training records whose groups are not consecutive, because the listwise term would do nothing.
func (t *Trainer) checkLists(ctx context.Context) error {
	if t.cfg.Job.Spec.Train.Listwise == 0 || t.cfg.HeldOut || t.train.Rows() < listedRowsMin || t.listed.Load() {
		return nil
	}
	var b dataset.Batch
	if err := t.train.Read(ctx, &b, 0, min(t.train.Rows(), listedRows)); err != nil {
		return err
	}
	followers := 0
	for i := 1; i < b.N; i++ {
		if b.Groups[i] == b.Groups[i-1] {
			followers++
		}
	}
	if 10*followers < b.N {
		const msg = "train.listwise needs the records of a group one after the other, but only %d of the first %d follow one of their group: sort the files by column %q, or remove the setting"
		return &dataset.InputError{Msg: fmt.Sprintf(msg, followers, b.N, t.cfg.Job.Spec.Data.Group)}
	}
	t.listed.Store(true)
	return nil
}

// A warm start looks at so many runs of so many records, spread over the training split.
const unknownRuns, unknownRun = 8, 256

// NewValues says which share of the training split's values the model lacks before its first step, and which numbers have
// drifted. It returns nothing once that step is done.
func (t *Trainer) NewValues(ctx context.Context) ([]dataset.Notice, error) {
	if version, err := t.cfg.Client.Version(ctx); err != nil || version != t.cfg.Start {
		return nil, err
	}
	m, err := network.NewUnknown(t.cfg.Job, "the new data", func(table int, keys []shard.Key) ([]bool, error) {
		width := embedding.CounterWidth
		if table < len(t.net.Plan.Tables) {
			width = t.net.Plan.Tables[table].Width
		}
		rows := client.Rows{Table: uint16(table), Width: width, Keys: keys, Scoring: true, Values: make([]float32, len(keys)*width)}
		err := t.cfg.Client.Pull(ctx, t.cfg.Start, []client.Rows{rows}, nil)
		has := make([]bool, 0, len(keys))
		for row := range slices.Chunk(rows.Values, width) {
			has = append(has, !embedding.Absent(row) && slices.ContainsFunc(row, func(w float32) bool { return w != 0 || !math.Signbit(float64(w)) }))
		}
		return has, err
	})
	if err != nil {
		return nil, err
	}
	var b dataset.Batch
	rows := t.train.Rows()
	for lo := int64(0); lo < rows; lo += max(unknownRun, rows/unknownRuns) {
		if err := t.train.Read(ctx, &b, lo, min(lo+unknownRun, rows)); err != nil {
			return nil, err
		}
		if err := m.Add(&b); err != nil {
			return nil, err
		}
	}
	raw, err := t.train.RawSample(ctx, unknownRuns, unknownRun)
	drift := t.train.Drift(withClock(t.cfg.Job), raw)
	if gate := t.cfg.Job.Spec.Gate.Filled(); t.cfg.Job.Gated() && gate.Accepts() && !gate.Skips(job.CheckUnknown) {
		return drift, err // a follower's gate knows the usual share of new values, so nobody has to be asked about them
	}
	newFields := cmp.Or(t.cfg.Job.Spec.From.NewFields, new([]string))
	return append(m.Notices(*newFields...), drift...), err
}

// withClock returns a job's data with its time column marked, which outgrows its bins every day. An update has given up the holdout
// that names it.
func withClock(j *job.Job) job.Data {
	d := j.Spec.Data
	d.Fields = slices.Clone(d.Fields)
	for i, f := range d.Fields {
		d.Fields[i].Clock = f.Clock || cmp.Or(f.Column, f.Name) == j.TimeColumn()
	}
	return d
}
