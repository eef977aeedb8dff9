package processes

import (
	"cmp"
	"context"
	"errors"
	"os"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/process"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/deploy/plan"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/ps"
	"github.com/fathom-train/fathom/ps/machine"
	"github.com/fathom-train/fathom/worker"
	"github.com/fathom-train/fathom/worker/finish"
)

// NewWorker returns fathom worker. hold becomes the Hold of the worker's Config, and may be nil.
func NewWorker(a *app.App, hold func(ctx context.Context, step uint64) error) *cobra.Command {
	var (
		f   processFlags
		cfg worker.Config
	)
	run := func(ctx context.Context, a *app.App, server *ps.Server) error {
		return runProcess(ctx, a, identity.Worker, &f, nil, func(p *process.Process) (process.Component, []string, error) {
			if cfg.Threads <= 0 {
				cfg.Threads = runtime.GOMAXPROCS(0) // knows of a container's limit
			}
			cfg.Node, cfg.Logger, cfg.Registerer, cfg.Tracer = f.name, p.Log, p.Registry, p.Tracer
			cfg.Identity, cfg.Hold, cfg.Server = p.Identity, hold, server
			cfg.MetricsAddress, cfg.RemoteTasks = p.MetricsAddress, (&finish.Exporter{DataRoot: cfg.DataRoot}).RunTask
			if warning := app.SlowCPU(); warning != "" {
				p.Log.Warn(warning)
			}
			cfg.DialOptions = sharedMemory(p.Log).DialOptions()
			w, err := worker.New(cfg)
			if err != nil {
				return nil, nil, err
			}
			return untilDone{w, os.Getenv(completionIndexEnv) != ""}, []string{"cpu", kernel.Path()}, nil
		})
	}
	cmd := &cobra.Command{
		Use:   "worker",
		Short: "Run a worker, which reads data and computes gradients",
		Args:  guestOnly("ps"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := app.CheckCPU(); err != nil {
				return err
			}
			UseHugePages()
			BoundGarbage()
			if memory := machine.Memory(); memory > 0 && os.Getenv("GOMEMLIMIT") == "" { // whoever sets that has sized the worker
				debug.SetMemoryLimit(int64(memory / 10 * 9))
				cfg.CacheBytesMax = cmp.Or(cfg.CacheBytesMax, int64(plan.CacheLimit(memory, 1, 0)))
			}
			if len(args) == 0 {
				return run(cmd.Context(), a, nil)
			}
			return runWithGuest(cmd.Context(), a, args, newPS, run)
		},
	}
	f.add(cmd, "worker")
	cmd.Flags().StringSliceVar(&cfg.Coordinators, "coordinator", nil, "addresses of the coordinators")
	cmd.Flags().IntVar(&cfg.Threads, "threads", 0, "processors to compute with (default all, or as many as the container's CPU limit allows); the model does not depend on it")
	cmd.Flags().StringVar(&cfg.Until, "until", "", "exit when the job of this name has ended (default never)")
	cmd.Flags().Int64Var(&cfg.CacheBytesMax, "cache-limit", 0, "memory limit for decoded data, in bytes (default spec.data.cache_bytes, and without GOMEMLIMIT at most 60% of the memory of the machine or the cgroup); the model does not depend on it")
	cmd.Flags().StringVar(&cfg.DataRoot, "data-root", "", "directory with the job's data on this machine (default spec.data.root)")
	app.MustRequire(cmd, "coordinator")
	return cmd
}

// completionIndexEnv is set by Kubernetes in the pods of an indexed Job.
const completionIndexEnv = "JOB_COMPLETION_INDEX"

// exitTerminated is the exit code of a process that was ended by SIGTERM, as
// shells have it.
const exitTerminated = 143

// untilDone is a worker whose good end tells that its job is done, if it is
// counted: an indexed Job never again starts a pod that ended with status 0, and a
// worker is also stopped because its machine is drained.
type untilDone struct {
	process.Component
	counted bool
}

// Run returns an error if a counted worker was stopped.
func (u untilDone) Run(ctx context.Context) error {
	err := u.Component.Run(ctx)
	stopped := ctx.Err() != nil && (err == nil || errors.Is(err, context.Canceled))
	if u.counted && stopped {
		return app.WithExitCode(errors.New("stopped before its job was done; its Job in Kubernetes starts another one"), exitTerminated)
	}
	return err
}
