package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/chaos"
	"github.com/fathom-train/fathom/cmd/internal/process"
	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/trained"
)

// chaosFlags are the flags of fathom chaos.
type chaosFlags struct {
	chaos.Options
	run runFlags
}

func newChaos(a *app.App) *cobra.Command {
	var f chaosFlags
	cmd := &cobra.Command{
		Use:   "chaos JOB.yaml",
		Short: "Train a job while its processes are killed and stopped, and compare the model",
		Long: `Train a job while its processes are killed and stopped, and compare the model.

The job is trained twice on this machine: once undisturbed, unless you give its hash,
and once with faults. Processes of every kind are killed (SIGKILL) or paused
(SIGSTOP), sometimes all at once. Among ten faults or more, one also erases the disks
of most parameter servers. The seed determines the faults.

At the end, a table shows how long each fault paused training (less than 0.2s counts
as no pause), and whether the two models are bit-identical. If they are not, the exit
code is 1.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.Slow != "" && !cmd.Flags().Changed("faults") {
				f.Faults = 0
			}
			if err := f.check(); err != nil {
				return err
			}
			j, err := a.LoadJob(args[0], append(f.run.job.Sets, app.SizeSets(cmd)...))
			if err != nil {
				return err
			}
			return runChaos(cmd.Context(), a, j, &f)
		},
	}
	app.AddSizes(cmd)
	app.AddSets(cmd, &f.run.job.Sets)
	cmd.Flags().Uint64Var(&f.Seed, "seed", 1, "seed of the faults")
	cmd.Flags().IntVar(&f.Faults, "faults", 20, "number of faults to inject")
	cmd.Flags().BoolVar(&f.Leaders, "leaders", false, "only kill the parameter server that leads shard 0")
	cmd.Flags().DurationVar(&f.Hang, "hang", 0, "stop the leader of shard 0 for this long instead of killing it, as if its machine no longer responded")
	cmd.Flags().StringVar(&f.Slow, "slow", "", "slow down the process with this `NAME`, such as worker-1, for the whole training; other faults then need --faults")
	cmd.Flags().Float64Var(&f.Speed, "speed", 0.5, "with --slow: the share of the time in which that process may run")
	cmd.Flags().StringVar(&f.Hash, "hash", "", "hash of the undisturbed model, if known; this skips the first training")
	cmd.Flags().StringVar(&f.run.workdir, "workdir", "", "directory of logs and data (default a new one in the temporary directory)")
	cmd.Flags().BoolVar(&f.run.insecure, "insecure", false, "disable TLS between the processes, so that every user of this machine can reach them")
	f.run.output.Add(cmd)
	f.run.log.Add(cmd)
	return cmd
}

func (f *chaosFlags) check() error {
	if f.Slow != "" && !(f.Speed >= 0.01 && f.Speed < 1) {
		return app.WithUsage(errors.New("--speed must be at least 0.01, and less than 1"), "")
	}
	if f.Faults < 0 || f.Faults == 0 && f.Slow == "" {
		return app.WithUsage(errors.New("--faults must be at least 1"), "")
	}
	if f.Hang < 0 {
		return app.WithUsage(errors.New("--hang must not be negative"), "")
	}
	if f.Hash != "" && len(f.Hash) != 32 {
		return app.WithUsage(fmt.Errorf("--hash %q is not a model hash: these have 32 hex digits", f.Hash), "")
	}
	if err := app.CheckCPU(); err != nil {
		return err
	}
	return process.CheckOpenFiles()
}

// errOtherModel is the failure that fathom chaos looks for.
var errOtherModel = errors.New("the model differs from that of the undisturbed run")

// runChaos trains the job twice and compares.
func runChaos(ctx context.Context, a *app.App, j *job.Job, f *chaosFlags) error {
	if names := chaos.Processes(j.Spec.Cluster); f.Slow != "" && !slices.Contains(names, f.Slow) {
		return app.WithUsage(fmt.Errorf("--slow %s: the processes of this job are %s", f.Slow, strings.Join(names, ", ")), "")
	}
	dir, err := train.MakeWorkdir(f.run.workdir)
	if err != nil {
		return err
	}
	f.Dir, f.Log = dir, a.Err
	f.Train = func(ctx context.Context, dir string, m *chaos.Maker) (*proto.JobStatus, map[string]int, error) {
		return trainFor(ctx, a, j, dir, f, m)
	}
	r, stopErr := chaos.Run(ctx, j, f.Options)
	if r == nil {
		return stopErr
	}
	if f.run.output == app.OutputJSON {
		err = app.WriteJSON(a.Out, r)
	} else {
		err = r.Write(a.Out)
	}
	if err != nil {
		return err
	}
	if !r.Same {
		return errors.Join(fmt.Errorf("%w: %s, want %s; its logs are in %s", errOtherModel, r.Got, r.Expected, dir), stopErr)
	}
	if stopErr != nil {
		return stopErr
	}
	// Nobody needs the servers' data any more; the logs stay.
	return errors.Join(train.RemoveClusterData(filepath.Join(dir, chaos.Undisturbed)), train.RemoveClusterData(filepath.Join(dir, chaos.Disturbed)))
}

// trainFor trains the job on a cluster of its own and returns the last status,
// nil when it was not trained, and how often which process was started again. An
// error beside a status is of the cluster's stop. m may be nil.
func trainFor(ctx context.Context, a *app.App, j *job.Job, dir string, f *chaosFlags, m *chaos.Maker) (s *proto.JobStatus, restarts map[string]int, err error) {
	dir, err = train.MakeWorkdir(dir)
	if err != nil {
		return nil, nil, err
	}
	if j.Spec.Checkpoint.Dir == "" && j.FollowsRules() { // those defaults keep the best epoch in a checkpoint
		j = new(*j)
		j.Spec.Checkpoint.Dir = filepath.Join(dir, trained.CheckpointsDir)
	}
	p := progress.New(io.Discard, f.run.output == app.OutputJSON, a.Now)
	training := train.Session{Progress: p}
	o := train.Options{LogLevel: f.run.log.String(), Insecure: f.run.insecure, RestartsMax: 20 + 10*f.Faults}
	_, err = onLocalCluster(ctx, a, j, dir, o, p.Restarted, func(ctx context.Context, c train.Cluster, control control.API) error {
		training.Cluster, training.Control = c, control
		if m != nil {
			v, ok := c.(chaos.Cluster)
			if !ok {
				return errors.New("the processes of this cluster cannot be signalled")
			}
			defer m.Start(ctx, v, c.Identity(), control.Groups)()
			training.Progress = watching{p, m}
		}
		last, err := training.Train(ctx, j)
		if err == nil {
			s = last
		}
		return err
	})
	if training.Cluster == nil {
		return nil, nil, err
	}
	return s, training.Cluster.Restarts(), explainFailure(err, dir)
}

// watching is a progress that tells the maker of faults, too.
type watching struct {
	progress.Progress
	faults *chaos.Maker
}

func (w watching) Status(s *proto.JobStatus) {
	w.faults.Status(s)
	w.Progress.Status(s)
}
