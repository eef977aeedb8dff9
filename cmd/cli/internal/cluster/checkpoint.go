package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

func NewCheckpoint(a *app.App) *cobra.Command {
	return app.ParentOf(&cobra.Command{
		Use:   "checkpoint",
		Short: "Create, list, verify, delete and restore checkpoints",
		Long: `Create, list, verify, delete and restore checkpoints.

A checkpoint holds the whole model after one step, with the optimizer state that is
needed to continue training. LOCATION is a directory or a URL in an object store. If
it names a folder of checkpoints, the newest one is used.`,
	}, newCheckpointCreate(a), newCheckpointList(a), newCheckpointVerify(a), newCheckpointRestore(a), newCheckpointDelete(a))
}

func newCheckpointCreate(a *app.App) *cobra.Command {
	return a.ControlCommand(&cobra.Command{
		Use:   "create [JOB]",
		Short: "Create a checkpoint of a running job, which stays until you delete it",
		Args:  cobra.MaximumNArgs(1),
	}, func(ctx context.Context, c control.API, o app.Output, job string) error {
		info, err := c.Checkpoint(ctx, &proto.CheckpointRequest{Job: job, Pin: true})
		if err != nil {
			return err
		}
		e := report.Checkpoint{Location: info.GetLocation(), Step: info.GetStep(), StateHash: info.GetStateHash(), Bytes: int64(info.GetBytes())}
		if o == app.OutputJSON {
			return app.WriteJSON(a.Out, e)
		}
		fmt.Fprintf(a.Out, "step %d: %s, %s, model hash %s\n", e.Step, e.Location, show.Bytes(e.Bytes), e.StateHash)
		return nil
	})
}

func describeCheckpoint(location string, e checkpoint.Entry) report.Checkpoint {
	d := report.Checkpoint{Location: checkpoint.Join(location, e.Name)}
	if e.Err != nil {
		d.Error = e.Err.Error()
		return d
	}
	m := e.Manifest
	d.Job, d.Step, d.Epoch, d.Created, d.Bytes, d.Rows, d.Shards, d.StateHash = m.Job, m.Step, m.Epoch, m.Created, m.Bytes(), m.Rows(), len(m.Files), m.StateHash
	d.Incremental = m.Incremental()
	return d
}

func newCheckpointList(a *app.App) *cobra.Command {
	var out app.Output
	cmd := &cobra.Command{
		Use:   "list LOCATION",
		Short: "List the checkpoints in a folder",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			location, err := bucket.Absolute(args[0])
			if err != nil {
				return err
			}
			return checkpoint.With(cmd.Context(), location, func(b checkpoint.Bucket) error {
				all, err := checkpoint.List(cmd.Context(), b)
				if err != nil {
					return err
				}
				found := []report.Checkpoint{}
				rows := [][]string{{"checkpoint", "step", "epoch", "made", "size", "shards", "model hash"}}
				for _, e := range all {
					d := describeCheckpoint(location, e)
					found = append(found, d)
					if d.Error != "" {
						rows = append(rows, []string{e.Name, "-", "-", "-", "-", "-", d.Error})
						continue
					}
					size := show.Bytes(d.Bytes)
					if d.Incremental {
						size = "+" + size
					}
					rows = append(rows, []string{e.Name, fmt.Sprint(d.Step), fmt.Sprint(d.Epoch), d.Created.Local().Format(time.DateTime), size, fmt.Sprint(d.Shards), d.StateHash})
				}
				if out == app.OutputJSON {
					return app.WriteJSON(a.Out, found)
				}
				if len(all) == 0 {
					fmt.Fprintf(a.Out, "no checkpoints in %s\n", location)
					return nil
				}
				a.PrintLines(show.Columns("lrrlrrl", rows))
				return nil
			})
		},
	}
	out.Add(cmd)
	return cmd
}

func newCheckpointVerify(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use:   "verify LOCATION",
		Short: "Read a whole checkpoint and check every checksum and the model hash",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			return trained.WithCheckpoint(ctx, args[0], func(location string, b checkpoint.Bucket, m *checkpoint.Manifest) error {
				if err := trained.VerifyCheckpoint(ctx, location, b, m); err != nil {
					return err
				}
				fmt.Fprintf(a.Out, "%s is sound: step %d, %d shards, %d rows, %s, model hash %s\n", location, m.Step, len(m.Files), m.Rows(), show.Bytes(m.Bytes()), m.StateHash)
				return nil
			})
		},
	}
}

func newCheckpointRestore(a *app.App) *cobra.Command {
	var (
		f    app.ControlFlags
		sets []string
	)
	cmd := &cobra.Command{
		Use:   "restore LOCATION",
		Short: "Submit the job of a checkpoint, to continue from there",
		Long: `Submit the job of a checkpoint, to continue from there.

The checkpoint contains its job. The new cluster may have another size, for example
with --set spec.cluster.shards=8, and still trains a bit-identical model.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			m, location, err := trained.NewestCheckpoint(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			j, err := trained.CheckpointJob(m, sets)
			if err != nil {
				return err
			}
			return a.WithControl(&f, func(c control.API) error {
				name, err := enqueue(cmd.Context(), a, c, &proto.SubmitRequest{Spec: j.JSON(), Restore: location})
				if err != nil {
					return err
				}
				s, err := c.Status(cmd.Context(), name)
				if err != nil {
					return err
				}
				return printStatus(a, f.Output, s)
			})
		},
	}
	f.Add(cmd)
	app.AddSets(cmd, &sets)
	return cmd
}

func newCheckpointDelete(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use:   "delete LOCATION",
		Short: "Delete one checkpoint",
		Long: `Delete one checkpoint.

LOCATION must name one checkpoint, in the form FOLDER/JOB/STEP that fathom checkpoint
list shows. A folder is refused, so that its newest checkpoint is not deleted by
accident. Files that later, incremental checkpoints build on stay until the last of
those is deleted.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			location, err := bucket.Absolute(args[0])
			if err != nil {
				return err
			}
			above, name := checkpoint.Split(location, 2)
			return checkpoint.With(ctx, above, func(b checkpoint.Bucket) error {
				// Named exactly: the newest is never meant by chance.
				_, err := checkpoint.ReadManifest(ctx, b, name)
				if errors.Is(err, checkpoint.ErrNone) {
					return fault.Input(fmt.Errorf("%s is not a checkpoint, it has no %s: name one that fathom checkpoint list shows, as FOLDER/JOB/STEP", location, checkpoint.ManifestName))
				}
				if err != nil && !errors.Is(err, checkpoint.ErrDamaged) {
					return err
				}
				if err != nil && !checkpoint.IsName(name) { // an artifact has a manifest too, and so have many folders of other programs
					return fault.Input(fmt.Errorf("%s is not a checkpoint: name one that fathom checkpoint list shows, as FOLDER/JOB/STEP", location))
				}
				if err := checkpoint.Unpin(ctx, b, name); err != nil {
					return err
				}
				if err := checkpoint.Retire(ctx, b, name); err != nil {
					return err
				}
				fmt.Fprintf(a.Out, "%s is deleted\n", location)
				return nil
			})
		},
	}
}
