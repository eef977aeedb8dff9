package app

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
	"github.com/fathom-train/fathom/cmd/internal/train/shortjob"
	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/deploy/jobfile"
	"github.com/fathom-train/fathom/deploy/kube/request"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
)

// JobFlags say what to train and where its model goes. run, submit, launch and manifest share them.
type JobFlags struct {
	Sets []string
	From string
	// Model is the checkpoint or the artifact that from stands for, once FindModel has looked.
	Model  string
	Follow bool
	// Publish is a model store. Once the flags are checked, it is the location of the line that --publish-label names there.
	Publish string
	label   string
	Keep    uint
	NewOnly bool
	// Force overrules the publishing gate for a job that is trained once.
	Force bool
	// MoreData are the arguments behind the first, which must all name data.
	MoreData []string
	// Guess is nil in the commands that lack these flags.
	Guess *GuessFlags
}

// PublishesJobs is how --publish is described by the commands that also publish a job without --follow.
const PublishesJobs = "URL of the model store to publish to; each model gets a numbered folder with result.json and report.html"

// fromAnywhere describes --from for the commands that call FindModel.
const fromAnywhere = "warm start from this model: a checkpoint, an artifact, a model store, or the working directory of an earlier run"

// Add declares the flags, with the descriptions of --from and --publish.
func (f *JobFlags) Add(cmd *cobra.Command, from, publish string) {
	AddSets(cmd, &f.Sets)
	addBudgets(cmd)
	cmd.Flags().StringVar(&f.From, "from", "", from)
	cmd.Flags().BoolVar(&f.Follow, "follow", false, "continual training: train once on every new file that matches spec.data.train, and publish a model after each (see fathom follow)")
	f.AddModels(cmd, publish)
	cmd.Flags().StringVar(&f.label, "publish-label", "", LabelsModel)
	f.AddForce(cmd)
}

// AddWithData is Add for run and submit, which read the data here. They also take the flags of fathom init, and the cluster's sizes.
func (f *JobFlags) AddWithData(cmd *cobra.Command, publish string) {
	f.Guess = new(GuessFlags)
	f.Guess.AddLabel(cmd)
	f.Add(cmd, fromAnywhere, publish)
	AddSizes(cmd)
	f.Guess.Add(cmd)
}

// Complete checks the flags of AddWithData, and adds those that stand for a setting to the Sets.
func (f *JobFlags) Complete(cmd *cobra.Command) error {
	if err := f.Check(cmd, "new-only"); err != nil {
		return err
	}
	for _, name := range []string{"force-publish", "keep-models"} {
		if cmd.Flags().Changed(name) && !cmd.Flags().Changed("publish") && !f.Follow {
			return fault.Input(fmt.Errorf("--%s is for --publish or --follow", name))
		}
	}
	f.Sets = slices.Concat(f.Sets, f.Guess.LabelSets(), SizeSets(cmd))
	return f.applyLabel(cmd)
}

// applyLabel lets Publish name the line of --publish-label.
func (f *JobFlags) applyLabel(cmd *cobra.Command) error {
	switch {
	case !cmd.Flags().Changed("publish-label"):
		return nil
	case f.Publish == "":
		return fault.Input(errors.New("--publish-label is for --publish: name the model store that has the current model"))
	case f.label == "":
		return fault.Input(errors.New("--publish-label is empty: give a label such as canary, or leave the flag out"))
	}
	if err := artifact.CheckLabel(f.label); err != nil {
		return fault.Input(err)
	}
	f.Publish = artifact.Line{Store: artifact.LineAt(f.Publish).Store, Label: f.label}.Location()
	return nil
}

// FindModel looks up the checkpoint or the artifact that --from stands for.
func (f *JobFlags) FindModel(ctx context.Context, tell func(string, ...any)) error {
	if f.From == "" {
		return nil
	}
	model, whole, err := train.FindModel(ctx, f.From)
	if err == nil && !whole {
		tell("%s has no checkpoint of its trained model, or a damaged one: the weights are kept, the optimizers start afresh. With spec.checkpoint.at_end: true a run keeps one", f.From)
	}
	f.Model = model
	return err
}

// Settings returns what the flags change in the job, as arguments of --set.
func (f *JobFlags) Settings() []string {
	if f.From == "" {
		return f.Sets
	}
	return append(slices.Clip(f.Sets), "spec.from.model="+strconv.Quote(cmp.Or(f.Model, f.From)))
}

// AddModels declares the flags about the model store.
func (f *JobFlags) AddModels(cmd *cobra.Command, publish string) {
	cmd.Flags().StringVar(&f.Publish, "publish", "", publish)
	f.AddKeep(cmd)
	cmd.Flags().BoolVar(&f.NewOnly, "new-only", false, "with --follow: skip the files that exist at the start, for example because the model of --from was trained on them")
}

// AddKeep declares --keep-models.
func (f *JobFlags) AddKeep(cmd *cobra.Command) {
	cmd.Flags().UintVar(&f.Keep, "keep-models", 0, "number of models to keep in the model store (default 7 with --follow, else all)")
}

// AddForce declares --force-publish.
func (f *JobFlags) AddForce(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.Force, "force-publish", false, "publish the model even if it fails the publishing gate")
	if cmd.Flags().Lookup("follow") != nil {
		cmd.MarkFlagsMutuallyExclusive("follow", "force-publish")
	}
}

// Check refuses the named flags without --follow, and values that no coordinator takes.
func (f *JobFlags) Check(cmd *cobra.Command, names ...string) error {
	for _, name := range names {
		if !f.Follow && cmd.Flags().Changed(name) {
			return fault.Input(fmt.Errorf("--%s is for --follow", name))
		}
	}
	if f.Keep > follower.ModelsMax {
		return fault.Input(fmt.Errorf("--keep-models %d: at most %d models are kept", f.Keep, follower.ModelsMax))
	}
	return nil
}

// AddSets declares --set.
func AddSets(cmd *cobra.Command, sets *[]string) {
	cmd.Flags().StringArrayVar(sets, "set", nil, "override a job setting, such as train.epochs=2 or data.fields.price.bins=8 (repeatable)")
}

// SpellOutSets gives the paths of --set their full spelling, which every version of a cluster knows.
func SpellOutSets(cmd *cobra.Command) error {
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
			return EachBudget(list, part, func(part, size string) error {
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

// EachBudget reads a list such as 200MB,cost=50%, whose names are those of spec.budget. A size without a name is for the part unnamed.
func EachBudget(list, unnamed string, set func(part, size string) error) error {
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

// AddSizes declares the flags that size a cluster, such as --workers.
func AddSizes(cmd *cobra.Command) {
	for _, s := range sizeFlags {
		cmd.Flags().Int(s.flag, 0, s.usage+" (default as in the job)")
	}
}

// SizeSets returns the sizes that were given, as arguments of --set.
func SizeSets(cmd *cobra.Command) (sets []string) {
	for _, s := range sizeFlags {
		if f := cmd.Flag(s.flag); f.Changed {
			sets = append(sets, s.path+"="+f.Value.String())
		}
	}
	return sets
}

// AddForPods is Add for the commands that render pods. They publish any job, and their coordinators look --from up.
func (f *JobFlags) AddForPods(cmd *cobra.Command) {
	f.Add(cmd, "URL of the model to warm-start from: a checkpoint, an artifact or a model store", PublishesJobs)
}

// CheckForPods refuses flags that are given without a usable value, as by a variable that is not set.
func (f *JobFlags) CheckForPods(cmd *cobra.Command) error {
	if cmd.Flags().Changed("from") {
		if err := request.InBucket(f.From, "--from needs the URL of a model in a bucket,"); err != nil {
			return err
		}
	}
	if cmd.Flags().Changed("publish") && !f.Follow {
		if err := request.InBucket(f.Publish, "--publish needs the URL of a bucket,"); err != nil {
			return err
		}
	}
	return f.applyLabel(cmd)
}

// Request is what a coordinator is asked to follow.
func (f *JobFlags) Request(path string, text []byte, sets []string, models string) *proto.FollowJob {
	return &proto.FollowJob{File: path, Text: text, Sets: sets, Models: models, Keep: uint32(f.Keep), SkipPresent: f.NewOnly}
}

// FollowJob returns the request that starts a follower, and its parsed job. here says that the cluster is
// local, and so gets the default number of servers of fathom run.
func (f *JobFlags) FollowJob(path string, s shortjob.Whole, here bool) (*proto.FollowJob, *job.Job, error) {
	what := f.Request(path, s.Text, s.Sets, f.Publish)
	j, err := jobfile.ResolveFollowed(what, here)
	return what, j, err
}
