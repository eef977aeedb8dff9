package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/cli/internal/cluster"
	"github.com/fathom-train/fathom/cmd/cli/internal/processes"
	"github.com/fathom-train/fathom/cmd/internal/process"
	"github.com/fathom-train/fathom/cmd/internal/show/live"
	"github.com/fathom-train/fathom/cmd/internal/show/profile"
	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/cmd/internal/show/tensorboard"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/cmd/internal/train/hashes"
	"github.com/fathom-train/fathom/deploy/jobfile"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/machine"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// runFlags are the flags of fathom run.
type runFlags struct {
	job      app.JobFlags
	workdir  string
	keep     bool
	profile  string
	insecure bool
	// resume goes on with the run in workdir; fromCheckpoint not from where the
	// servers' logs are but from the newest checkpoint.
	resume, fromCheckpoint bool
	// restore is the checkpoint that a new run begins with; empty: none.
	restore string
	// dataRoot is where the data of a run that is resumed lie now; empty: where its job says.
	dataRoot string
	// failOnGate is false if the model is to be delivered whatever the publishing gate finds.
	failOnGate bool
	// publication is nil unless a run that ends is to be published.
	publication *train.Publication
	// once ends a follower when it has caught up.
	once bool
	// compare trains what a small model is compared with.
	compare bool
	// noExport leaves the trained model on the servers.
	noExport bool
	page     cluster.PageAddress
	// tensorboard is where event files go; empty: nowhere.
	tensorboard string
	serve       string
	output      app.Output
	log         app.LogLevel
	// verbose prints the whole result, and more about the cluster.
	verbose bool
	// insist says that --workers was given.
	insist bool
}

func newRun(a *app.App) *cobra.Command {
	var f runFlags
	cmd := &cobra.Command{
		Use:     "run (JOB.yaml | DATA...)",
		Aliases: []string{"train"},
		Short:   "Train a job on this machine",
		Long: `Train a job on this machine.

DATA are files, folders or URLs with a table and its side tables. They stand for the job
that fathom init writes, and take its flags. A short job, such as data: {train: clicks.csv},
is filled in likewise. With --from, both stand for the job of that run on the new data.
The whole job is stored as job.yaml in the working directory. A Delta Lake or Iceberg
table is read at one version, which its name may choose: see docs/lakehouse.md.

This starts a local cluster, trains the job, prints the result and stops the cluster.
The working directory then contains the trained model in artifact, a report for the
browser in report.html, the result in result.json, and the logs. The first Ctrl-C
stops the cluster cleanly, and a second one kills it.

With --budget auto, the exported model is the smallest that is as good as the full one.
With --budget 5% or --budget 200MB, it is fitted into that size (docs/budgets.md).

With --publish, the model also goes into a model store, if it passes the publishing gate.
fathom store publish does the same for a run that has finished.

With --follow, it trains on every new file and publishes a model after each. With --once
as well, it exits when it has caught up, so that cron can repeat the same command. A second
follower with --publish-label keeps a challenger in the same model store up to date.

To continue an interrupted or killed run, use --resume --workdir DIR without a job
file. It ends with the same model as without the interruption. Add --set data.root=DIR
if the data have moved. With --from-checkpoint, or if the parameter servers' data are
gone, the run continues from the newest checkpoint, and the cluster may have another size.`,
		Example: `  fathom run clicks.csv --workdir run
  fathom run impressions.parquet users.parquet items.parquet
  fathom run job.yaml --set train.epochs=2 --budget auto
  fathom run today.csv --from run --workdir next
  fathom run job.yaml --publish models --publish-label canary
  fathom run clicks/ --follow
  fathom run clicks/ --follow --once`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			f.job.Follow = f.job.Follow || f.serve != ""
			if err := f.checkPublishing(cmd); err != nil {
				return err
			}
			if err := f.job.Complete(cmd); err != nil {
				return err
			}
			f.resume, f.insist = f.resume || f.fromCheckpoint, cmd.Flags().Changed("workers")
			if err := a.BeginComputing(); err != nil {
				return err
			}
			if err := process.CheckOpenFiles(); err != nil {
				return err
			}
			if f.once && !f.job.Follow && !f.resume {
				return errOnce
			}
			if f.resume && f.job.Guess.Given() {
				return app.ErrGuessed
			}
			if f.resume {
				return resumeOrFollow(cmd.Context(), a, args, f.job.Sets, &f)
			}
			if len(args) == 0 {
				return fault.Input(errors.New("no job is named: fathom run JOB.yaml, or fathom run DATA"))
			}
			f.job.MoreData = args[1:]
			if f.job.From != "" && f.restore != "" {
				return fault.Input(errors.New("--restore continues with the same data, --from with other data: give one of them"))
			}
			if err := f.job.FindModel(cmd.Context(), a.Warnf); err != nil {
				return err
			}
			sets := f.job.Settings()
			if f.job.Follow {
				return runFollowing(cmd.Context(), a, args[0], sets, &f)
			}
			source, err := a.SourceFor(args[0], sets, &f.job)
			if err != nil {
				return err
			}
			j, given, err := jobfile.Resolve(args[0], source.Text, source.Sets)
			if err != nil {
				return err
			}
			a.TellGuesses(source.Guesses)
			if f.compare {
				if err := train.CheckCompare(j); err != nil {
					return fault.Input(err)
				}
			}
			if jobfile.OneServer(j, given) && f.verbose {
				tellRun(a, &f, "%s: one parameter server, because copies on the same disk protect nothing; --replicas 3 makes three", j.Metadata.Name)
			}
			if train.OneWorker(j, given) && f.verbose {
				tellRun(a, &f, "%s: one worker, which is the fastest with %d processors", j.Metadata.Name, runtime.GOMAXPROCS(0))
			}
			train.OneShard(cmd.Context(), j)
			if f.restore != "" {
				if len(j.Spec.Train.Seeds) > 0 {
					return fault.Input(errors.New("--restore begins with one model: give one seed"))
				}
				var m *checkpoint.Manifest
				if m, f.restore, err = trained.NewestCheckpoint(cmd.Context(), f.restore); err != nil {
					return err
				}
				if err := train.KeepRules(j, given, m); err != nil {
					return err
				}
				tellRun(a, &f, "%s: begins with step %d of job %s, %s", j.Metadata.Name, m.Step, m.Job, f.restore)
			}
			dir, err := train.MakeWorkdir(f.workdir)
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("publish") {
				if err := planPublication(cmd.Context(), j, dir, &f); err != nil {
					return err
				}
			}
			if err := train.Prepare(j, dir); err != nil {
				return err
			}
			if err := train.ChooseSharing(dir, given); err != nil {
				return err
			}
			if err := source.Store(args[0], dir); err != nil {
				return err
			}
			return runJob(cmd.Context(), a, j, dir, f.restore, &f)
		},
	}
	cmd.Flags().SortFlags = false // the everyday ones come first
	cmd.Flags().StringVar(&f.workdir, "workdir", "", "directory of logs, data and result (default a new one in the temporary directory, or FOLDER-run to follow a FOLDER)")
	cmd.Flags().BoolVarP(&f.verbose, "verbose", "v", false, "also print the calibration, the tables, the frontier of a budget and the CPU times")
	f.output.Add(cmd)
	f.job.AddWithData(cmd, "directory or URL of the model store to publish to (default with --follow: models in the working directory)")
	cmd.Flags().BoolVar(&f.keep, "keep", false, "keep the parameter servers' data directories when the job is done")
	cmd.Flags().BoolVar(&f.noExport, "no-export", false, "do not write the trained model to artifact/ in the working directory")
	cmd.Flags().BoolVar(&f.compare, "compare", false, "with --budget or a search, also train baselines of the same size: the same dimension for all fields, and the hashing trick")
	cmd.Flags().StringVar(&f.profile, "profile", "", "write pprof files of every process to this directory, and show where the time went")
	cmd.Flags().BoolVar(&f.insecure, "insecure", false, "disable TLS between the processes, so that every user of this machine can reach them")
	cmd.Flags().BoolVar(&f.resume, "resume", false, "continue with the run in --workdir")
	cmd.Flags().BoolVar(&f.fromCheckpoint, "from-checkpoint", false, "resume from the newest checkpoint instead of the servers' logs")
	cmd.Flags().StringVar(&f.restore, "restore", "", "checkpoint of a job with the same data and tables to start from, such as the kept supernet of another search; given a folder of checkpoints, the newest is used")
	cmd.Flags().BoolVar(&f.failOnGate, "fail-on-gate", true, "if the data or the model fail the publishing gate, write no artifact/ and exit with code 65; =false accepts the model")
	cmd.Flags().BoolVar(&f.once, "once", false, "with --follow: exit when the newest model has all files, with code 65 if some wait for a person")
	cmd.MarkFlagsMutuallyExclusive("follow", "fail-on-gate")
	cmd.MarkFlagsMutuallyExclusive("follow", "no-export")
	cmd.MarkFlagsMutuallyExclusive("publish", "no-export")
	cmd.MarkFlagsMutuallyExclusive("follow", "compare")
	cmd.MarkFlagsMutuallyExclusive("follow", "profile")
	cmd.Flags().Var(&f.page, "page", "address of the training page, or off (default a free port on 127.0.0.1; off with -o json or --once)")
	cmd.Flags().StringVar(&f.serve, "serve", "", "for an event log: --follow, serve the models at this address, such as localhost:8080, and train on the events that are sent there")
	cmd.Flags().StringVar(&f.tensorboard, "tensorboard", "", "write TensorBoard event files to this directory, with one TensorBoard run per job")
	cmd.MarkFlagsMutuallyExclusive("once", "serve")
	f.log.Add(cmd)
	return cmd
}

// runJob trains the job on a cluster in dir, from the checkpoint at a location
// unless that is empty.
func runJob(ctx context.Context, a *app.App, j *job.Job, dir, restore string, f *runFlags) (err error) {
	processes.UseHugePages()
	processes.BoundGarbage() // the gate and the report hold samples of the data
	if err := train.CheckEndpoint(ctx, j.Spec.Data); err != nil {
		return err
	}
	if !f.resume && restore == "" {
		if err := train.CheckCatalogs(ctx, j.Spec.Data); err != nil {
			return err
		}
	}
	if f.profile, err = profile.MakeDir(f.profile); err != nil {
		return err
	}
	stopProfile, err := profile.Start(f.profile, train.CommandRole)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stopProfile()) }()
	baselines := filepath.Join(dir, train.BaselinesDir)
	if f.compare {
		if err := os.MkdirAll(baselines, 0o755); err != nil {
			return err
		}
	}
	tell := func(format string, args ...any) { tellRun(a, f, format, args...) }
	tell("%s: working in %s", j.Metadata.Name, text.Line(dir))
	fitMemory(a, j, f, f.insist)
	board := live.NewBoard(a.Now)
	kept, _ := a.RunsDir() // without one there is nothing to compare with
	endPage, err := servePage(ctx, a, f, &live.Page{Board: board, Runs: kept}, "Its report is "+filepath.Join(dir, report.PageFile)+".")
	if err != nil {
		return err
	}
	defer func() { err = endPage(err) }()
	curves := live.NewRecorder(board, dir)
	p := progress.All{progress.New(a.Err, f.output == app.OutputJSON, a.Now), curves}
	if f.tensorboard != "" {
		events := tensorboard.New(f.tensorboard, a.Now)
		p = append(p, events)
		defer func() {
			if lost := events.Err(); lost != nil { // the model does not depend on it
				a.Warnf("%s: events for TensorBoard are missing: %v", j.Metadata.Name, lost)
			}
		}()
	}
	training := train.Session{Begin: train.Beginning{Resume: f.resume, Restore: restore, Tell: tell}, Progress: p, ProfileDir: f.profile, Verbose: f.verbose}
	training.Export, training.DataRoot = a.ExportServers, f.dataRoot
	training.Explains = !f.noExport
	training.Force = !f.failOnGate || f.publication != nil && f.publication.Force
	defer training.Close()
	if !f.noExport {
		training.ExportDir = filepath.Join(dir, trained.ModelDir)
	} else if f.compare { // which scores the model
		training.ExportDir = filepath.Join(baselines, trained.ModelDir)
	}
	var models []*finish.Model
	var times *report.Profile
	cpu, err := onLocalCluster(ctx, a, j, dir, clusterOptions(a, j, f), p.Restarted, func(ctx context.Context, c train.Cluster, control control.API) (err error) {
		if tellsRoutine(a, f) {
			tell("%s: for fathom nodes, status and logs:\n  export %s", j.Metadata.Name, environment(c))
		}
		training.Cluster, training.Control = c, control
		go board.WatchCluster(ctx, control)
		if models, times, err = training.Seeds(ctx, j); err != nil {
			return err
		}
		if f.compare {
			for i, one := range j.PerSeed() {
				if err := training.Compare(ctx, one, models[i].Result, baselines); err != nil {
					return err
				}
				if f.noExport {
					models[i].Result.Artifact = nil
				}
			}
		}
		h, err := hashes.Collect(ctx, control, c.Identity(), "")
		if err == nil {
			err = h.Write(filepath.Join(dir, hashes.File))
		}
		if err != nil {
			a.Warnf("%s: the model hashes are not kept: %v", j.Metadata.Name, err)
		}
		return nil
	})
	p.Close()
	if err != nil {
		return explainFailure(err, dir)
	}
	if lost := curves.Err(); lost != nil { // the model does not depend on it
		a.Warnf("%s: the curves may be incomplete: %v", j.Metadata.Name, lost)
	}
	var results []*report.Result
	var heldBack []error
	for _, m := range models { // without a final stage it begins only now, and has the memory of the cluster
		m.Explain(ctx)
		if m.Result.Gate.HoldsBack() {
			heldBack = append(heldBack, heldBackError(m))
			m.Result.Artifact = nil
		}
		results = append(results, m.Result)
	}
	if len(j.Spec.Train.Seeds) == 0 {
		if err := models[0].Save(ctx, dir); err != nil {
			return err
		}
	}
	told := train.Outcome(j, results, train.WithCommand(cpu), training.Cluster.Restarts(), times)
	if err := report.WriteFile(filepath.Join(dir, report.ResultFile), told); err != nil {
		return err
	}
	if err := keepRuns(a, j, dir, results, board); err != nil {
		return err
	}
	if !f.keep {
		if err := errors.Join(train.RemoveClusterData(dir), os.RemoveAll(baselines)); err != nil {
			return fmt.Errorf("remove the servers' data: %w", err)
		}
	}
	for _, r := range results {
		if trouble := r.Checkpoints.Trouble(a.Now()); trouble != "" {
			a.Warnf("%s: %s", r.Job, trouble)
		}
	}
	if f.output == app.OutputText && !f.verbose {
		told = report.Brief(told, j, shownPath(dir))
	}
	if f.publication == nil || f.output == app.OutputText {
		if err := cluster.PrintFollowed(a, f.output, told); err != nil {
			return err
		}
	}
	if f.publication != nil {
		return publishRun(ctx, a, dir, f)
	}
	return errors.Join(heldBack...)
}

// shownPath is relative if it lies below the current directory.
func shownPath(path string) string {
	here, err := os.Getwd()
	if err != nil {
		return path
	}
	if below, err := filepath.Rel(here, path); err == nil && filepath.IsLocal(below) {
		return below
	}
	return path
}

// tellsRoutine reports whether a run also says what is nearly always the same. Scripts read that from the log.
func tellsRoutine(a *app.App, f *runFlags) bool {
	return f.verbose || !f.once && !app.IsTerminal(a.Err)
}

// fitMemory is train.FitMemory for this machine.
func fitMemory(a *app.App, j *job.Job, f *runFlags, insist bool) {
	said := train.FitMemory(j, machine.Memory(), insist)
	if said != "" && !strings.HasPrefix(said, train.Fits) {
		a.Warnf("%s: %s", j.Metadata.Name, said)
	} else if said != "" && tellsRoutine(a, f) {
		tellRun(a, f, "%s: %s", j.Metadata.Name, said)
	}
}

// tellRun tells people, not programs, something about the run.
func tellRun(a *app.App, f *runFlags, format string, args ...any) {
	if f.output == app.OutputText {
		fmt.Fprintf(progress.Prose(a.Err), format+"\n", args...)
	}
}

// environment is what lets other commands reach the cluster.
func environment(c train.Cluster) string {
	e := app.CoordinatorEnv + "=" + strings.Join(c.Coordinators(), ",")
	if self := c.Identity(); self != nil {
		e += " " + app.CredentialsEnv + "=" + text.Shell(self.Dir())
	}
	return e
}

// explainFailure adds where to look, unless the error says it all.
func explainFailure(err error, dir string) error {
	switch app.ExitCode(err) {
	case app.ExitFailed:
		return fmt.Errorf("%w\nthe logs are in %s", err, text.Line(filepath.Join(dir, "logs")))
	case app.ExitInterrupted:
		return fmt.Errorf("%w; it continues with: fathom run --resume --workdir %s", err, text.Shell(dir))
	}
	return err
}

func clusterOptions(a *app.App, j *job.Job, f *runFlags) train.Options {
	return train.Options{LogLevel: f.log.String(), ProfileDir: f.profile, Insecure: f.insecure, DataRoot: f.dataRoot,
		Waits: func(why string) { tellRun(a, f, "%s: %s", j.Metadata.Name, why) }}
}

// localPatience is how long a command waits for its own coordinator. The address cannot be wrong, and an election on an
// overloaded machine takes long.
const localPatience = 2 * time.Minute

// onLocalCluster calls do with a cluster in dir, stops that, and returns its CPU seconds by role. The context of do ends if the cluster fails.
func onLocalCluster(ctx context.Context, a *app.App, j *job.Job, dir string, o train.Options, restarted func(string, int),
	do func(context.Context, train.Cluster, control.API) error) (map[string]float64, error) {
	c, err := a.StartCluster(ctx, j, dir, o, restarted)
	if err != nil {
		return nil, fmt.Errorf("start the cluster: %w", err)
	}
	a.Interrupts.OnSecond(c.Kill)
	up, stop := context.WithCancelCause(ctx)
	go func() {
		select {
		case err := <-c.Failed():
			stop(err)
		case <-up.Done():
		}
	}()
	api, err := a.Dial(c.Coordinators(), c.Identity())
	if err == nil {
		if own, ok := api.(*control.Control); ok {
			own.SetPatience(localPatience)
		}
		err = errors.Join(do(up, c, api), api.Close())
	}
	if err != nil && up.Err() != nil {
		err = context.Cause(up)
	}
	stop(nil)
	cpu, stopErr := c.Stop()
	return cpu, errors.Join(err, stopErr)
}

// launchLocal is fathom launch --on local, which is fathom run with its default flags.
func launchLocal(ctx context.Context, a *app.App, j *job.Job) error {
	if err := app.CheckCPU(); err != nil {
		return err
	}
	dir, err := train.MakeWorkdir("")
	if err != nil {
		return err
	}
	if err := train.Prepare(j, dir); err != nil {
		return err
	}
	return runJob(ctx, a, j, dir, "", &runFlags{output: app.OutputText})
}
