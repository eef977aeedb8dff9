package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/bench"
	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
)

// benchFlags are the flags of fathom bench.
type benchFlags struct {
	bench.Options
	output   app.Output
	insecure bool
}

func newBench(a *app.App) *cobra.Command {
	var f benchFlags
	var names []string
	for _, k := range bench.Kinds {
		names = append(names, k.Name)
	}
	cmd := &cobra.Command{
		Use:   "bench [" + strings.Join(names, "|") + "]...",
		Short: "Benchmark kernels, matrix products, tables, a training step or a whole cluster",
		Long: `Benchmark parts of fathom, or a whole cluster. Without a name, every benchmark but
cluster runs. The timed work of each is:

  kernels   one call of a vector kernel. GB/s counts every operand once. n=2048 fits
            the L1 cache, and n=16777216 fits no cache
  gemm      the matrix products of typical layers, forward and backward, including
            packing. A product counts as 2mnk operations
  table     lookup, initialization, LAMB update and hashing of embedding rows with 16
            weights, in batches of 8192 keys
  fsm       applying committed steps to one shard, and reading its rows
  wire      encoding and decoding a push and a pull of 8192 rows, with checksums
  data      reading generated files of 39 fields into keys, and reading them again in
            a later epoch when a quarter of them fits into memory
  step      training in one process, including the encoding of messages, but not
            reading data or creating rows
  cluster   training by all processes of fathom run, not counting startup, the first
            15 % of the epoch, or evaluation

Every measurement is repeated after a warm-up. The column median is based on
wall-clock time, and per_cpu on the CPU time of the whole process. The column others
shows how many cores other processes used meanwhile; unless it is near 0, compare
per_cpu.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := app.CheckCPU(); err != nil {
				return err
			}
			kinds, err := chooseBenches(args, names)
			if err != nil {
				return app.WithUsage(err, cmd.UseLine())
			}
			if !cmd.Flags().Changed("output") && progress.NewScreen(a.Out) == nil { // for a program
				f.output = app.OutputJSON
			}
			if err := f.complete(cmd); err != nil {
				return app.WithUsage(err, cmd.UseLine())
			}
			f.JSON, f.Out = f.output == app.OutputJSON, a.Out
			f.Train = func(ctx context.Context, j *job.Job, dir string, t bench.Training) error {
				return trainMeasured(ctx, a, j, dir, train.Options{Insecure: f.insecure}, t)
			}
			return bench.Run(cmd.Context(), kinds, f.Options)
		},
	}
	f.add(cmd)
	cmd.AddCommand(newBenchServe(a))
	return cmd
}

func (f *benchFlags) add(cmd *cobra.Command) {
	f.output.Add(cmd)
	o := cmd.Flags().Lookup("output")
	o.Usage, o.DefValue = "output format: text or json (default text on a terminal, else json)", ""
	flags := cmd.Flags()
	flags.IntSliceVar(&f.Threads, "threads", nil, "numbers of threads to measure with (default 1 and one for each processor)")
	flags.IntVar(&f.Reps, "reps", 5, "repeats of every measurement")
	flags.DurationVar(&f.RepTime, "rep-time", 300*time.Millisecond, "minimum duration of one repeat")
	flags.BoolVar(&f.Quick, "quick", false, "use tiny sizes and few repeats, to check that the benchmarks run")
	flags.IntVar(&f.Rows, "rows", 1_000_000, "table, fsm, data: rows of the table or of a file")
	flags.StringSliceVar(&f.Models, "model", nil, "step, cluster: models (default lr, fm and deepfm; cluster deepfm)")
	flags.IntVar(&f.Fields, "fields", 39, "step, cluster: fields of a sample")
	flags.IntVar(&f.Dim, "dim", 16, "step, cluster: embedding dimension")
	flags.IntSliceVar(&f.Hidden, "hidden", []int{400, 400, 400}, "step, cluster: widths of the hidden layers")
	flags.IntVar(&f.Batch, "batch", 4096, "step, cluster: batch size")
	flags.IntVar(&f.Batches, "batches", 8, "step, cluster: number of distinct generated batches")
	flags.IntVar(&f.Lanes, "lanes", 0, "step, cluster: micro-batches (lanes) of a step (default 1; cluster 4)")
	flags.IntVar(&f.Shards, "shards", 0, "step, cluster: shards (default 1; cluster 4)")
	app.AddSets(cmd, &f.Sets)
	flags.IntVar(&f.Workers, "workers", 2, "cluster: worker processes")
	flags.IntVar(&f.Servers, "ps", 0, "cluster: parameter servers (default as many as replicas)")
	flags.BoolVar(&f.insecure, "insecure", false, "cluster: plain text between the processes, to see what TLS costs")
	flags.IntVar(&f.Replicas, "replicas", 1, "cluster: replicas of every shard")
	flags.IntVar(&f.EpochBatches, "epoch-batches", 96, "cluster: batches of the one epoch that is trained")
}

// complete fills in what depends on other flags, and checks.
func (f *benchFlags) complete(cmd *cobra.Command) error {
	if f.Threads == nil {
		f.Threads = slices.Compact([]int{1, runtime.GOMAXPROCS(0)})
	}
	if f.Quick {
		for name, small := range map[string]string{
			"reps": "2", "rows": "20000", "fields": "10", "dim": "8", "hidden": "32,16",
			"batch": "256", "batches": "2", "epoch-batches": "60",
		} {
			if flag := cmd.Flag(name); !flag.Changed {
				if err := flag.Value.Set(small); err != nil {
					return err
				}
			}
		}
		f.RepTime = 0
	}
	f.Servers = cmp.Or(f.Servers, f.Replicas)
	return f.check()
}

func (f *benchFlags) check() error {
	var errs []error
	for _, c := range []struct {
		flag     string
		value    int
		min, max int
	}{
		{"reps", f.Reps, 1, 1000}, {"rows", f.Rows, 1000, 1_000_000_000}, {"fields", f.Fields, 1, model.FieldsMax},
		{"dim", f.Dim, 1, model.EmbeddingDimMax}, {"batch", f.Batch, 1, 1 << 20}, {"batches", f.Batches, 1, 4096},
		{"lanes", f.Lanes, 0, f.Batch}, {"shards", f.Shards, 0, 1024}, {"workers", f.Workers, 1, 256},
		{"replicas", f.Replicas, 1, 9}, {"ps", f.Servers, f.Replicas, 256},
		{"epoch-batches", f.EpochBatches, f.Batches, 1 << 20},
	} {
		if c.value < c.min || c.value > c.max {
			errs = append(errs, fmt.Errorf("--%s %d is not in [%d, %d]", c.flag, c.value, c.min, c.max))
		}
	}
	for _, t := range f.Threads {
		if t < 1 || t > 1024 {
			errs = append(errs, fmt.Errorf("--threads %d is not in [1, 1024]", t))
		}
	}
	for _, m := range f.Models {
		if !slices.Contains(model.Names(), m) {
			errs = append(errs, fmt.Errorf("--model: there is no model %q%s", m, didYouMean(m, model.Names())))
		}
	}
	return errors.Join(errs...)
}

// chooseBenches returns the named kinds in their fixed order.
func chooseBenches(names, known []string) ([]bench.Kind, error) {
	for _, n := range names {
		if !slices.Contains(known, n) {
			return nil, fmt.Errorf("there is no benchmark %q%s", n, didYouMean(n, known))
		}
	}
	var chosen []bench.Kind
	for _, k := range bench.Kinds {
		if slices.Contains(names, k.Name) || len(names) == 0 && !k.Alone {
			chosen = append(chosen, k)
		}
	}
	return chosen, nil
}

// didYouMean names the known word nearest to an unknown one, or all.
func didYouMean(word string, known []string) string {
	near := text.Nearest(word, known)
	if i := slices.IndexFunc(known, func(k string) bool { return strings.HasPrefix(k, strings.ToLower(word)) }); i >= 0 {
		near = known[i] // kern finds kernels
	}
	if near != "" {
		return ": did you mean " + near + "?"
	}
	return ": want " + strings.Join(known, ", ")
}

// trainMeasured trains a job on a new cluster for fathom bench.
func trainMeasured(ctx context.Context, a *app.App, j *job.Job, dir string, how train.Options, t bench.Training) (err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("make a working directory: %w", err)
	}
	started, restarted := false, func(process string, _ int) { t.Restarted(process) }
	_, err = onLocalCluster(ctx, a, j, dir, how, restarted, func(up context.Context, c train.Cluster, api control.API) error {
		started = true
		t.Started(c.Metrics())
		name, err := api.Submit(up, j.JSON())
		if err != nil {
			return err
		}
		err = api.Watch(up, name, func(s *proto.JobStatus) error {
			if control.Ended(s.GetPhase()) {
				if err := train.Ended(s); err != nil {
					return err
				}
			}
			return t.Status(up, s)
		})
		if errors.Is(err, bench.ErrMeasured) {
			return nil
		}
		return cmp.Or(err, errors.New("the coordinator stopped reporting before the job had ended"))
	})
	if started && !errors.Is(err, context.Canceled) {
		return explainFailure(err, dir)
	}
	return err
}
