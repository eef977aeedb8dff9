package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/cli/internal/cluster"
	"github.com/fathom-train/fathom/cmd/internal/process"
	"github.com/fathom-train/fathom/cmd/internal/show/live"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/cmd/internal/tune"
	"github.com/fathom-train/fathom/deploy/jobfile"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/machine"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// tuneFlags are the flags of fathom tune. Of those of run, it has the few that it sets.
type tuneFlags struct {
	runFlags
	control         app.ControlFlags
	time            time.Duration
	trials, members int
	pins            []string
}

// tuneTime is the budget if none is given.
const tuneTime = 10 * time.Minute

func newTune(a *app.App) *cobra.Command {
	var f tuneFlags
	cmd := &cobra.Command{
		Use:   "tune JOB.yaml",
		Short: "Find a better model and settings for a job, and build an ensemble",
		Long: `Find a better model and settings for a job, and build an ensemble.

The first trials are the job as it is, lr and fm. Later ones vary the model, its sizes,
dropout, weight decay, the learning rates and the seed. Trials are compared on the
validation split, and those that fall behind are ended early. They run on a local
cluster, or on the one that --coordinator or $` + app.CoordinatorEnv + ` names.

The working directory then contains the best job in best.yaml, its model in artifact,
its report in report.html, and the result in result.json. If the mean of the best
models is better still, it is in ensemble, which fathom predict and fathom serve take
like any other model.

With --trials and without --time, the result is the same on every cluster. To continue
an interrupted tuning, use --resume --workdir DIR without a job file. A larger --time or
--trials then extends it, also after it has ended.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.check(cmd, args); err != nil {
				return fault.Input(err)
			}
			if err := a.BeginComputing(); err != nil {
				return err
			}
			return runTune(a, cmd, args, &f)
		},
	}
	cmd.Flags().DurationVar(&f.time, "time", 0, "end after this much wall-clock time, such as 90s or 2h (default 10m, or none with --trials)")
	cmd.Flags().IntVar(&f.trials, "trials", 0, "end after this many trials, at least 3")
	cmd.Flags().IntVar(&f.members, "ensemble", tune.EnsembleSize, "largest number of models in the ensemble; 1 builds none")
	cmd.Flags().StringSliceVar(&f.pins, "pin", nil, "setting that all trials leave as it is in the job, such as spec.model.embedding_dim (repeatable)")
	app.AddSets(cmd, &f.job.Sets)
	cmd.Flags().StringVar(&f.workdir, "workdir", "", "directory of the trials and the result (default a new one in the temporary directory)")
	cmd.Flags().BoolVar(&f.resume, "resume", false, "continue with the tuning in --workdir")
	app.AddSizes(cmd)
	cmd.Flags().BoolVar(&f.failOnGate, "fail-on-gate", true, "if the best model fails the publishing gate, write no artifact/ and exit with code 65; =false accepts the model")
	cmd.Flags().Var(&f.page, "page", "address of the page with the trials, or off (default a free port on 127.0.0.1; off with -o json)")
	f.control.AddTarget(cmd)
	f.output.Add(cmd)
	return cmd
}

func (f *tuneFlags) check(cmd *cobra.Command, args []string) error {
	switch {
	case cmd.Flags().Changed("time") && f.time <= 0:
		return fmt.Errorf("--time %v: want a positive duration, such as 10m", f.time)
	case cmd.Flags().Changed("trials") && (f.trials < tune.TrialsMin || f.trials > tune.TrialsMax):
		return fmt.Errorf("--trials %d: want %d to %d; the first three are the job itself, lr and fm", f.trials, tune.TrialsMin, tune.TrialsMax)
	case f.members < 1 || f.members > artifact.MembersMax:
		return fmt.Errorf("--ensemble %d: want 1 to %d", f.members, artifact.MembersMax)
	case !f.resume && len(args) == 0:
		return errors.New("no job is named: fathom tune JOB.yaml")
	case f.resume && (f.workdir == "" || len(args) > 0):
		return errors.New("--resume takes --workdir DIR and no job file: the tuning there has its job")
	case f.resume && (len(f.pins) > 0 || slices.ContainsFunc(f.job.Sets, func(s string) bool { return !strings.HasPrefix(s, rootSet) })):
		return errors.New("a tuning continues with the job and the pins that it began with: of --set, only spec.data.root is possible")
	}
	return nil
}

const rootSet = "spec.data.root="

// beginTuning returns the state of a new tuning.
func beginTuning(a *app.App, path string, f *tuneFlags) (*tune.State, error) {
	file, err := a.Source(path, f.job.Sets)
	if err != nil {
		return nil, err
	}
	j, _, err := jobfile.Resolve(path, file.Text, file.Sets)
	if err != nil {
		return nil, err
	}
	a.TellGuesses(file.Guesses)
	s, err := tune.New(j, path, file.Text, file.Sets, f.pins)
	if err != nil {
		return nil, fault.Input(err)
	}
	s.Budget.Seconds = tuneTime.Seconds()
	return s, nil
}

// resumeTuning returns the state of the tuning in a working directory.
func resumeTuning(dir string, sets []string) (*tune.State, error) {
	s, err := tune.Load(dir)
	for _, set := range sets {
		if err == nil {
			set, err = bucket.Absolute(strings.TrimPrefix(set, rootSet))
		}
		if err == nil {
			err = s.MoveData(set)
		}
	}
	return s, err
}

func runTune(a *app.App, cmd *cobra.Command, args []string, f *tuneFlags) (err error) {
	board := live.NewBoard(a.Now)
	t := &tune.Tuner{View: tune.NewView(a.Err, f.output == app.OutputJSON, board), Now: a.Now}
	if f.resume {
		t.Dir, err = filepath.Abs(f.workdir)
	} else if t.State, err = beginTuning(a, args[0], f); err == nil {
		t.Dir, err = train.MakeWorkdir(f.workdir)
	}
	if err != nil {
		return err
	}
	unlock, err := tune.Lock(t.Dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, unlock()) }()
	if f.resume {
		if t.State, err = resumeTuning(t.Dir, f.job.Sets); err != nil {
			return err
		}
	}
	if f.time > 0 || f.trials > 0 {
		t.Budget = tune.Budget{Trials: f.trials, Seconds: f.time.Seconds()}
	}
	if cmd.Flags().Changed("ensemble") {
		t.Members = f.members
	}
	t.Force = !f.failOnGate
	if err := placeTrials(a, cmd, t, f); err != nil {
		return err
	}
	if err := t.Begin(cmd.Context()); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.Close()) }()
	tellRun(a, &f.runFlags, "%s: working in %s", t.Name, text.Line(t.Dir))
	if n := len(t.Trials); n > 0 {
		tellRun(a, &f.runFlags, "%s: continues after trial %d", t.Name, n)
	}
	endPage, err := servePage(cmd.Context(), a, &f.runFlags, &live.Page{Board: board}, "Its result is "+filepath.Join(t.Dir, report.ResultFile)+".")
	if err != nil {
		return err
	}
	defer func() { err = endPage(err) }()
	r, err := runTrials(cmd.Context(), a, t, f)
	if err != nil {
		if cmd.Context().Err() != nil && !errors.Is(err, app.ErrInterrupted) {
			err = fmt.Errorf("%w: %v", app.ErrInterrupted, err) // such as a trial that could not be cancelled
		}
		if app.ExitCode(err) != app.ExitInput {
			err = fmt.Errorf("%w\nit continues with: fathom tune --resume --workdir %s", err, text.Shell(t.Dir))
		}
		return err
	}
	if err := cluster.PrintResult(a, f.output, r); err != nil || !r.Gate.HoldsBack() {
		return err
	}
	return heldBackIn(r.Best.Artifact, filepath.Join(t.Dir, trained.ModelDir), r.Gate.Reasons())
}

// placeTrials decides whether the trials run on a cluster that exists, and where their checkpoints go.
func placeTrials(a *app.App, cmd *cobra.Command, t *tune.Tuner, f *tuneFlags) error {
	t.ClusterSets = app.SizeSets(cmd)
	j, given, err := t.JobWith(t.ClusterSets)
	if err != nil {
		return err
	}
	kubernetes, err := a.InCluster(&f.control.Cluster)
	if err != nil {
		return err
	}
	addresses := f.control.Addresses()
	if t.Shared = kubernetes || len(addresses) > 0; t.Shared {
		// Only a cluster on this machine reaches the working directory, and it needs no --checkpoint-dir then.
		near := !kubernetes && !slices.ContainsFunc(addresses, func(a string) bool { return !app.Loopback(a) })
		t.Layout = job.Cluster{}
		t.OwnCheckpoints = near && j.Spec.Checkpoint.Dir == ""
		return nil
	}
	if err := train.ChooseSharing(t.Dir, given); err != nil {
		return err
	}
	jobfile.OneServer(j, given)
	train.OneWorker(j, given)
	train.FitMemory(j, machine.Memory(), cmd.Flags().Changed("workers"))
	c := j.Spec.Cluster
	t.OwnCheckpoints = true
	t.ClusterSets = append(t.ClusterSets, fmt.Sprint("spec.cluster.workers=", c.Workers), fmt.Sprint("spec.cluster.ps=", c.PS), fmt.Sprint("spec.cluster.replicas=", c.Replicas))
	if c != t.Layout || len(f.job.Sets) > 0 { // the trial that was interrupted begins again
		t.Layout = c
		return train.RemoveClusterData(t.Dir)
	}
	return nil
}

// runTrials uses up the budget, and writes the result.
func runTrials(ctx context.Context, a *app.App, t *tune.Tuner, f *tuneFlags) (r *tune.Result, err error) {
	run := func(ctx context.Context, c control.API, self *identity.Source) error {
		defer t.View.Close()
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		go t.View.Board.WatchCluster(ctx, c)
		t.OwnCheckpoints = t.OwnCheckpoints && !app.IsSubmitter(self)
		return t.Run(ctx, tune.Cluster{Control: c, Export: func(ctx context.Context, s *proto.JobStatus, dir string) error {
			if t.Shared && !t.OwnCheckpoints && trained.FinalCheckpoint(s) != "" { // a colleague's job may have the servers by now
				return tune.ExportCheckpoint(ctx, s, dir)
			}
			_, err := a.ExportServers(ctx, c, self, s, dir, func(float64) {})
			return err
		}})
	}
	var cpu map[string]float64
	switch {
	case !t.Wanted():
	case t.Shared:
		err = a.WithServers(&f.control, "", func(c control.API, self *identity.Source) error { return run(ctx, c, self) })
	default:
		cpu, err = tuneLocally(ctx, a, t, f, run)
	}
	if err != nil {
		return nil, err
	}
	if r, err = t.Finish(ctx); err != nil {
		return nil, err
	}
	r.CPUSeconds = train.WithCommand(cpu)
	if err := report.WriteFile(filepath.Join(t.Dir, report.ResultFile), r); err != nil {
		return nil, err
	}
	return r, errors.Join(train.RemoveClusterData(t.Dir), os.RemoveAll(filepath.Join(t.Dir, trained.CheckpointsDir)))
}

// tuneLocally calls run with a cluster in the working directory, and returns the CPU seconds by role.
func tuneLocally(ctx context.Context, a *app.App, t *tune.Tuner, f *tuneFlags, run func(context.Context, control.API, *identity.Source) error) (map[string]float64, error) {
	if err := process.CheckOpenFiles(); err != nil {
		return nil, err
	}
	j, _, err := t.JobWith(t.ClusterSets)
	if err != nil {
		return nil, err
	}
	f.insecure = f.control.Security.Insecure
	cpu, err := onLocalCluster(ctx, a, j, t.Dir, clusterOptions(a, j, &f.runFlags), t.View.Board.Restarted, func(ctx context.Context, c train.Cluster, control control.API) error {
		return run(ctx, control, c.Identity())
	})
	if app.ExitCode(err) == app.ExitFailed {
		err = explainFailure(err, t.Dir)
	}
	return cpu, err
}
