package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/coordinator"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
)

// jobFlags say what to train and where its model goes. run, submit, launch and manifest share them.
type jobFlags struct {
	sets []string
	from string
	// model is the checkpoint or the artifact that from stands for, once findModel has looked.
	model   string
	follow  bool
	publish string
	keep    uint
	newOnly bool
	// force overrules the publishing gate for a job that is trained once.
	force bool
	// guess is nil in the commands that lack these flags.
	guess *guessFlags
}

// publishesJobs is how --publish is described by the commands that also publish a job without --follow.
const publishesJobs = "URL of the model store to publish to; each model gets a numbered folder with result.json and report.html"

// fromAnywhere describes --from for the commands that call findModel.
const fromAnywhere = "warm start from this model: a checkpoint, an artifact, a model store, or the working directory of an earlier run"

// add declares the flags, with the descriptions of --from and --publish.
func (f *jobFlags) add(cmd *cobra.Command, from, publish string) {
	addSets(cmd, &f.sets)
	addBudgets(cmd)
	cmd.Flags().StringVar(&f.from, "from", "", from)
	cmd.Flags().BoolVar(&f.follow, "follow", false, "train continuously: train once on every new file that matches spec.data.train, and publish a model after each (see fathom follow)")
	f.addModels(cmd, publish)
}

// findModel looks up the checkpoint or the artifact that --from stands for.
func (f *jobFlags) findModel(ctx context.Context, tell func(string, ...any)) error {
	if f.from == "" {
		return nil
	}
	model, whole, err := train.FindModel(ctx, f.from)
	if err == nil && !whole {
		tell("%s has no checkpoint of its trained model, or a damaged one: the weights are kept, the optimizers start afresh. With spec.checkpoint.at_end: true a run keeps one", f.from)
	}
	f.model = model
	return err
}

// settings returns what the flags change in the job, as arguments of --set.
func (f *jobFlags) settings() []string {
	if f.from == "" {
		return f.sets
	}
	return append(slices.Clip(f.sets), "spec.from.model="+strconv.Quote(cmp.Or(f.model, f.from)))
}

// addModels declares the flags about the model store.
func (f *jobFlags) addModels(cmd *cobra.Command, publish string) {
	cmd.Flags().StringVar(&f.publish, "publish", "", publish)
	cmd.Flags().UintVar(&f.keep, "keep-models", 0, "number of models to keep in the model store (default 7 with --follow, else all)")
	cmd.Flags().BoolVar(&f.newOnly, "new-only", false, "with --follow: skip the files that exist at the start, for example because the model of --from was trained on them")
}

// addForce declares --force-publish.
func (f *jobFlags) addForce(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.force, "force-publish", false, "publish the model even if it fails the publishing gate")
	cmd.MarkFlagsMutuallyExclusive("follow", "force-publish")
}

// publishesFollowed is how the other commands describe it.
const publishesFollowed = "with --follow: directory or URL of the model store to publish to"

// check refuses flags that mean nothing without --follow, or that no coordinator takes.
func (f *jobFlags) check(cmd *cobra.Command) error {
	return f.checkOnly(cmd, "publish", "keep-models", "new-only")
}

// checkOnly is check for a command in which only the named flags need --follow.
func (f *jobFlags) checkOnly(cmd *cobra.Command, names ...string) error {
	for _, name := range names {
		if !f.follow && cmd.Flags().Changed(name) {
			return fault.Input(fmt.Errorf("--%s is for --follow", name))
		}
	}
	if f.keep > coordinator.ModelsMax {
		return fault.Input(fmt.Errorf("--keep-models %d: at most %d models are kept", f.keep, coordinator.ModelsMax))
	}
	return nil
}

func addSets(cmd *cobra.Command, sets *[]string) {
	cmd.Flags().StringArrayVar(sets, "set", nil, "override a job setting, such as train.epochs=2 or data.fields.price.bins=8 (repeatable)")
}

// spellOutSets gives the paths of --set their full spelling, which every version of a cluster knows.
func spellOutSets(cmd *cobra.Command) error {
	flag := cmd.Flags().Lookup("set")
	if flag == nil {
		return nil
	}
	list := flag.Value.(pflag.SliceValue)
	sets := list.GetSlice()
	for i, set := range sets {
		sets[i] = job.FullPath(set)
	}
	return list.Replace(sets)
}

// addBudgets adds the flags that stand for a --set of spec.budget.
func addBudgets(cmd *cobra.Command) {
	add := func(flag, part, usage string) {
		cmd.Flags().Func(flag, usage, func(list string) error {
			return eachBudget(list, part, func(part, size string) error {
				return cmd.Flags().Set("set", "spec.budget."+part+"="+strconv.Quote(size))
			})
		})
		cmd.Flags().Lookup(flag).Annotations = map[string][]string{addsUp: {"yes"}}
	}
	add("budget", "serving", "search for a small model within a `SIZE`: auto (as good as the full one), 200MB, or 5% of the tables; add ,cost=50% to bound the CPU time of a prediction")
	cmd.Flags().BoolFunc("keep-shape", "with --from or --follow: train on with the fields, dimensions and layers that --budget has found", func(on string) error {
		return cmd.Flags().Set("set", "spec.budget.keep_shape="+on)
	})
	add("training-budget", "training", "keep the tables on the parameter servers within a `SIZE` for each replica, such as 4GB")
}

// eachBudget reads a list such as 200MB,cost=50%, whose names are those of spec.budget. A size without a name is for the part unnamed.
func eachBudget(list, unnamed string, set func(part, size string) error) error {
	for item := range strings.SplitSeq(list, ",") {
		part, size, named := strings.Cut(strings.TrimSpace(item), "=")
		if !named {
			part, size, unnamed = unnamed, part, "" // a second one would be a decimal comma
		}
		_, ok := job.ParseBytes(size, 0)
		if !slices.Contains([]string{"serving", "training", "cost"}, part) || !ok && size != job.NoBudget && size != job.AutoBudget {
			return errors.New("give a size such as 200MB or 1GiB, or for a serving budget a percentage such as 5%, auto, or a list such as 200MB,cost=50%")
		}
		if err := set(part, size); err != nil {
			return err
		}
	}
	return nil
}

// sizeFlags maps a flag to the value of the job it replaces.
var sizeFlags = []struct{ flag, path, usage string }{
	{"workers", "spec.cluster.workers", "worker processes"},
	{"ps", "spec.cluster.ps", "parameter server processes"},
	{"replicas", "spec.cluster.replicas", "replicas of every shard"},
	{"shards", "spec.cluster.shards", "shards"},
}

func addSizes(cmd *cobra.Command) {
	for _, s := range sizeFlags {
		cmd.Flags().Int(s.flag, 0, s.usage+" (default as in the job)")
	}
}

// sizeSets returns the sizes that were given, as arguments of --set.
func sizeSets(cmd *cobra.Command) (sets []string) {
	for _, s := range sizeFlags {
		if f := cmd.Flag(s.flag); f.Changed {
			sets = append(sets, s.path+"="+f.Value.String())
		}
	}
	return sets
}
