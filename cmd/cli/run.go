package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/internal/inference/predict"
	"github.com/fathom-train/fathom/cmd/internal/platform/process"
	"github.com/fathom-train/fathom/cmd/internal/reporting/live"
	"github.com/fathom-train/fathom/cmd/internal/reporting/profile"
	"github.com/fathom-train/fathom/cmd/internal/reporting/progress"
	"github.com/fathom-train/fathom/cmd/internal/reporting/tensorboard"
	"github.com/fathom-train/fathom/cmd/internal/training/hashes"
	"github.com/fathom-train/fathom/cmd/internal/training/train"
	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/worker/analysis/budget"
	"github.com/fathom-train/fathom/worker/analysis/explain"
	"github.com/fathom-train/fathom/worker/artifact"
)

// runFlags are the flags of fathom run.
type runFlags struct {
	sets     []string
	workdir  string
	keep     bool
	profile  string
	insecure bool
	// resume goes on with the run in workdir; fromCheckpoint not from where the
	// servers' logs are but from the newest checkpoint.
	resume, fromCheckpoint bool
	// restore is the checkpoint that a new run begins with; empty: none.
	restore string
	// from is the model that a new run goes on from with other data; empty: none.
	from string
	// dataRoot is where the data of a run that is resumed lie now; empty: where its job says.
	dataRoot string
	follow   followFlags
	// failOnGate turns the verdict of the publishing gate into the exit status.
	failOnGate bool
	// compare trains what a small model is compared with.
	compare bool
	// noExport leaves the trained model on the servers.
	noExport bool
	page     pageAddress
	// tensorboard is where event files go; empty: nowhere.
	tensorboard string
	output      output
	log         logLevel
	// sizes are the flags that stand for a value of the job.
	sizes map[string]*int
	// insist says that the number of workers is one of them.
	insist bool
}

// sizeFlags maps a flag to the value of the job it replaces.
var sizeFlags = []struct{ flag, path, usage string }{
	{"workers", "spec.cluster.workers", "worker processes"},
	{"ps", "spec.cluster.ps", "parameter server processes"},
	{"replicas", "spec.cluster.replicas", "replicas of every shard"},
	{"shards", "spec.cluster.shards", "shards"},
}

func (a *app) newRun() *cobra.Command {
	f := runFlags{sizes: map[string]*int{}}
	cmd := &cobra.Command{
		Use:   "run JOB.yaml",
		Short: "Train a job on this machine",
		Long: `Train a job on this machine.

This starts a local cluster, trains the job, prints the result and stops the cluster.
The working directory then contains the trained model in artifact, a report for the
browser in report.html, the result in result.json, and the logs. The first Ctrl-C
stops the cluster cleanly, and a second one kills it.

With --budget 5% or --budget 200MB, the exported model is fitted into that size, and
the result compares it with the full one (docs/budgets.md).

To continue an interrupted or killed run, use --resume --workdir DIR without a job
file. No acknowledged update is lost, because the servers' logs have them all. Add
--set spec.data.root=DIR if the data have moved. With --from-checkpoint, or if the
logs are gone, the run continues from the newest checkpoint, and the cluster may have
another size.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.follow.check(cmd); err != nil {
				return err
			}
			f.resume = f.resume || f.fromCheckpoint
			sets := f.sets
			for _, s := range sizeFlags {
				if cmd.Flags().Changed(s.flag) {
					f.insist = f.insist || s.flag == "workers"
					sets = append(sets, s.path+"="+strconv.Itoa(*f.sizes[s.flag]))
				}
			}
			if err := a.beginComputing(); err != nil {
				return err
			}
			if err := process.CheckOpenFiles(); err != nil {
				return err
			}
			if f.resume {
				return a.resumeOrFollow(cmd.Context(), args, sets, &f)
			}
			if len(args) == 0 {
				return fault.Input(errors.New("no job is named: fathom run JOB.yaml"))
			}
			if f.from != "" {
				if f.restore != "" {
					return fault.Input(errors.New("--restore continues with the same data, --from with other data: give one of them"))
				}
				model, whole, err := train.FindModel(cmd.Context(), f.from)
				if err != nil {
					return err
				}
				if !whole {
					a.tellRun(&f, "%s has no checkpoint of its trained model, or a damaged one: the weights are kept, the optimizers start afresh. With spec.checkpoint.at_end: true a run keeps one", f.from)
				}
				sets = append(sets, "spec.from.model="+strconv.Quote(model))
			}
			if f.follow.on {
				return a.runFollowing(cmd.Context(), args[0], sets, &f)
			}
			j, given, err := a.loadGiven(args[0], sets)
			if err != nil {
				return err
			}
			if f.compare {
				if err := train.CheckCompare(j); err != nil {
					return fault.Input(err)
				}
			}
			if notice := j.Coupled(given); notice != "" {
				a.tellRun(&f, "%s: %s", j.Metadata.Name, notice)
			}
			if train.OneServer(j, given) {
				a.tellRun(&f, "%s: one server, because copies on the same disk protect nothing; --replicas 3 makes three", j.Metadata.Name)
			}
			if processors := runtime.GOMAXPROCS(0); train.OneWorker(j, given, processors) {
				a.tellRun(&f, "%s: one worker, which is the fastest with %d processors", j.Metadata.Name, processors)
			}
			train.OneShard(cmd.Context(), j)
			if f.restore != "" {
				if len(j.Spec.Train.Seeds) > 0 {
					return fault.Input(errors.New("--restore begins with one model: give one seed"))
				}
				var m *checkpoint.Manifest
				if m, f.restore, err = artifact.NewestCheckpoint(cmd.Context(), f.restore); err != nil {
					return err
				}
				if err := train.KeepRules(j, given, m); err != nil {
					return err
				}
				a.tellRun(&f, "%s: begins with step %d of job %s, %s", j.Metadata.Name, m.Step, m.Job, f.restore)
			}
			if err := f.checkGated(j); err != nil {
				return err
			}
			dir, err := train.MakeWorkdir(f.workdir)
			if err != nil {
				return err
			}
			if err := train.Prepare(j, dir); err != nil {
				return err
			}
			return a.run(cmd.Context(), j, dir, f.restore, &f)
		},
	}
	for _, s := range sizeFlags {
		f.sizes[s.flag] = cmd.Flags().Int(s.flag, 0, s.usage+" (default as in the job)")
	}
	addSets(cmd, &f.sets)
	addBudgets(cmd)
	cmd.Flags().StringVar(&f.workdir, "workdir", "", "directory of logs, data and result (default a new one in the temporary directory)")
	cmd.Flags().BoolVar(&f.keep, "keep", false, "keep the parameter servers' data directories when the job is done")
	cmd.Flags().BoolVar(&f.noExport, "no-export", false, "do not write the trained model to artifact/ in the working directory")
	cmd.Flags().BoolVar(&f.compare, "compare", false, "with --budget or a search, also train baselines of the same size: the same dimension for all fields, and the hashing trick")
	cmd.Flags().StringVar(&f.profile, "profile", "", "write pprof files of every process to this directory, and show where the time went")
	cmd.Flags().BoolVar(&f.insecure, "insecure", false, "disable TLS between the processes, so that every user of this machine can reach them")
	cmd.Flags().BoolVar(&f.resume, "resume", false, "continue with the run in --workdir")
	cmd.Flags().BoolVar(&f.fromCheckpoint, "from-checkpoint", false, "resume from the newest checkpoint instead of the servers' logs")
	cmd.Flags().StringVar(&f.restore, "restore", "", "checkpoint of a job with the same data and tables to start from, such as the kept supernet of another search; given a folder of checkpoints, the newest is used")
	cmd.Flags().StringVar(&f.from, "from", "", "warm start from this model: a checkpoint, an artifact, a model store, or the working directory of an earlier run")
	f.follow.add(cmd, publishesFollowed+" (default models in the working directory)")
	cmd.Flags().BoolVar(&f.failOnGate, "fail-on-gate", false, "with --from: exit with status 65 if the new files or the new model fail the publishing gate")
	cmd.MarkFlagsMutuallyExclusive("follow", "fail-on-gate")
	cmd.MarkFlagsMutuallyExclusive("follow", "no-export")
	cmd.MarkFlagsMutuallyExclusive("follow", "compare")
	cmd.MarkFlagsMutuallyExclusive("follow", "profile")
	cmd.Flags().Var(&f.page, "page", "address of the training page, or off (default a free port on 127.0.0.1; off with -o json)")
	cmd.Flags().StringVar(&f.tensorboard, "tensorboard", "", "write TensorBoard event files to this directory, with one TensorBoard run per job")
	f.output.add(cmd)
	f.log.add(cmd)
	return cmd
}

// run trains the job on a cluster in dir, from the checkpoint at a location
// unless that is empty.
func (a *app) run(ctx context.Context, j *job.Job, dir, restore string, f *runFlags) (err error) {
	if err := train.CheckEndpoint(ctx, j.Spec.Data); err != nil {
		return err
	}
	profileDir, err := profile.MakeDir(f.profile)
	if err != nil {
		return err
	}
	baselines := filepath.Join(dir, train.BaselinesDir)
	if f.compare {
		if err := os.MkdirAll(baselines, 0o755); err != nil {
			return err
		}
	}
	tell := func(format string, args ...any) { a.tellRun(f, format, args...) }
	tell("%s: working in %s", j.Metadata.Name, text.Line(dir))
	if warning := train.FitMemory(j, ps.MachineMemory(), f.insist); warning != "" {
		tell("%s: %s", j.Metadata.Name, warning)
	}
	board := live.NewBoard(a.now)
	kept, _ := a.runsDir() // without one there is nothing to compare with
	stopPage, err := a.servePage(f, &live.Page{Board: board, Runs: kept, After: "Its report is " + filepath.Join(dir, report.PageFile) + "."})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stopPage()) }()
	p := progress.All{progress.New(a.err, f.output == outputJSON, a.now), board}
	if f.tensorboard != "" {
		events := tensorboard.New(f.tensorboard, a.now)
		p = append(p, events)
		defer func() {
			if lost := events.Err(); lost != nil { // the model does not depend on it
				tell("%s: events for TensorBoard are missing: %v", j.Metadata.Name, lost)
			}
		}()
	}
	c, err := a.startCluster(ctx, j, dir, train.Options{LogLevel: f.log.String(), ProfileDir: profileDir, Insecure: f.insecure, DataRoot: f.dataRoot,
		Waits: func(why string) { tell("%s: %s", j.Metadata.Name, why) }}, p.Restarted)
	if err != nil {
		p.Close()
		return fmt.Errorf("start the cluster: %w", err)
	}
	a.interrupts.onSecond(c.Kill)
	tell("%s: for fathom nodes, status and logs:\n  export %s", j.Metadata.Name, environment(c))
	training := train.Session{Cluster: c, Begin: train.Beginning{Resume: f.resume, Restore: restore, Tell: tell}, Progress: p, ProfileDir: profileDir}
	training.Export = func(ctx context.Context, c client.API, self *identity.Source, s *proto.JobStatus, dir string, told func(float64)) (*export.Manifest, error) {
		return a.exportDone(ctx, c, self, s, dir, budget.Options{Root: f.dataRoot}, told)
	}
	if !f.noExport {
		training.ExportDir = filepath.Join(dir, train.ArtifactDir)
	} else if f.compare { // which scores the model
		training.ExportDir = filepath.Join(baselines, train.ArtifactDir)
	}
	training.Judge = func(ctx context.Context, s *proto.JobStatus, r *report.Result) error { return a.judge(ctx, s, r, f) }
	var results []*report.Result
	var times *report.Profile
	err = a.withCluster(c, func(control client.API) (err error) {
		training.Control = control
		watched, stop := context.WithCancel(ctx)
		defer stop()
		go board.WatchCluster(watched, control)
		if results, times, err = training.Seeds(ctx, j); err != nil {
			return err
		}
		if f.compare {
			for i, one := range j.PerSeed() {
				if err := training.Compare(ctx, one, results[i], baselines); err != nil {
					return err
				}
				if f.noExport {
					results[i].Artifact = nil
				}
			}
		}
		h, err := hashes.Collect(ctx, control, c.Identity(), "")
		if err == nil {
			err = h.Write(filepath.Join(dir, hashes.File))
		}
		if err != nil {
			tell("%s: the state hashes are not kept: %v", j.Metadata.Name, err)
		}
		return nil
	})
	p.Close()
	cpu, stopErr := c.Stop()
	if err != nil || stopErr != nil {
		return a.explainFailure(errors.Join(err, stopErr), dir)
	}
	for i, one := range j.PerSeed() {
		if err := results[i].CountKept(ctx, one); err != nil { // nothing else depends on it
			fmt.Fprintf(a.err, "%s: the kept rows are not counted: %v\n", results[i].Job, err)
		}
		if err := predict.AddSegments(ctx, results[i], one); err != nil {
			fmt.Fprintf(a.err, "%s: the report lacks the calibration by segment: %v\n", results[i].Job, err)
		}
		if err := explain.Add(ctx, results[i], one); err != nil {
			results[i].Warnings = append(results[i].Warnings, text.Line(fmt.Sprintf("the linear baseline or the feature importance is missing: %v; try fathom diagnose --model", err)))
		}
	}
	told := train.Outcome(j, results, cpu, c.Restarts(), times)
	if err := report.WriteFile(filepath.Join(dir, train.ResultFile), told); err != nil {
		return err
	}
	if err := a.keepRuns(j, dir, results, board); err != nil {
		return err
	}
	if !f.keep {
		if err := errors.Join(os.RemoveAll(filepath.Join(dir, train.DataDir)), os.RemoveAll(baselines)); err != nil {
			return fmt.Errorf("remove the servers' data: %w", err)
		}
	}
	for _, r := range results {
		if trouble := r.Checkpoints.Trouble(a.now()); trouble != "" {
			tell("%s: %s", r.Job, trouble)
		}
	}
	if err := a.printFollowed(f.output, told); err != nil {
		return err
	}
	if v := results[0].Gate; f.failOnGate && !v.Passed {
		return gateFailure(v.Reasons())
	}
	return nil
}

// tellRun tells people, not programs, something about the run.
func (a *app) tellRun(f *runFlags, format string, args ...any) {
	if f.output == outputText {
		fmt.Fprintf(a.err, format+"\n", args...)
	}
}

// environment is what lets other commands reach the cluster.
func environment(c train.Cluster) string {
	e := coordinatorEnv + "=" + strings.Join(c.Coordinators(), ",")
	if self := c.Identity(); self != nil {
		e += " " + credentialsEnv + "=" + text.Shell(self.Dir())
	}
	return e
}

// explainFailure adds where to look, unless the error says it all.
func (a *app) explainFailure(err error, dir string) error {
	switch exitCode(err) {
	case exitFailed:
		return fmt.Errorf("%w\nthe logs are in %s", err, text.Line(filepath.Join(dir, "logs")))
	case exitInterrupted:
		return fmt.Errorf("%w; it continues with: fathom run --resume --workdir %s", err, text.Shell(dir))
	}
	return err
}

// withCluster calls do with the coordinators of a local cluster.
func (a *app) withCluster(c train.Cluster, do func(client.API) error) (err error) {
	control, err := a.dial(c.Coordinators(), c.Identity())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, control.Close()) }()
	return do(control)
}
