package trained

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset"
)

// KeepSideTables copies a job's side tables beside its checkpoints, unless they are there, and returns the data that read the copies.
// Users overwrite such tables every night. The copies let the job outlive that, and let a node without the data export the model.
func KeepSideTables(ctx context.Context, j job.Job, d job.Data) (_ job.Data, err error) {
	if len(d.SideTables) == 0 {
		return d, nil
	}
	err = checkpoint.With(ctx, j.Spec.Checkpoint.Dir, func(b checkpoint.Bucket) error {
		isComplete := func() (bool, error) {
			if j.Spec.Data = d; d.SideTablesOpen() {
				return false, nil
			}
			d.Copies = j.CopiesIn(j.Spec.Checkpoint.Dir)
			names, err := b.List(ctx, j.DataFolder())
			return slices.Contains(names, j.DataFolder()+"/"+job.SideTableFile(len(d.SideTables)-1)), err
		}
		if complete, err := isComplete(); complete || err != nil {
			return err
		}
		copies, err := dataset.CopySideTables(ctx, d)
		if err != nil {
			return err
		}
		d.SideTables = slices.Clone(d.SideTables)
		for i, file := range copies {
			t, digest := &d.SideTables[i], fmt.Sprintf("%x", sha256.Sum256(file))
			if t.Digest != "" && t.Digest != digest {
				const msg = "the side table %s differs from spec.data.side_tables[%d].digest, and its copy is gone: restore the table, or begin a job without the digest"
				return fault.Input(fmt.Errorf(msg, t.Files[0], i))
			}
			t.Digest = digest
		}
		complete, err := isComplete() // another worker may have been faster
		for i := 0; i < len(copies) && !complete && err == nil; i++ {
			err = checkpoint.WriteFile(ctx, b, j.DataFolder()+"/"+job.SideTableFile(i), copies[i])
		}
		return err
	})
	return d, err
}

// sideTableFiles lists the copies of a job's side tables in a folder.
func sideTableFiles(ctx context.Context, d job.Data, folder string) (all []artifact.File, err error) {
	for i, t := range d.SideTables {
		file, err := checkpoint.ReadFile(ctx, folder, job.SideTableFile(i))
		if err != nil {
			return nil, fmt.Errorf("the copy of the side table %s, beside the checkpoints: %w", t.Files[0], err)
		}
		all = append(all, artifact.File{Name: job.SideTableFile(i), Bytes: int64(len(file)), SHA256: t.Digest})
	}
	return all, nil
}
