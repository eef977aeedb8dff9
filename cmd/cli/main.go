package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/fathom-train/fathom/cmd/internal/show/runs"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
)

// Main runs the command line and exits.
func Main() {
	beginCollecting()
	endWithParent()
	cobra.EnableCommandSorting = false // the order of newRoot is that of use
	interrupts, stop := watchInterrupts()
	a := &app{
		in: os.Stdin, out: os.Stdout, err: os.Stderr,
		interrupts:    interrupts,
		dial:          dialControl,
		startCluster:  train.StartLocal,
		exportServers: trained.FromServers,
		runsDir:       runs.Dir,
		now:           time.Now,
		plugin:        isPlugin(os.Args[0]),
	}
	code := a.execute(os.Args[1:])
	stop()
	os.Exit(code)
}

// app is what all commands share; tests replace its parts.
type app struct {
	in         io.Reader
	out, err   io.Writer
	interrupts *interrupts
	// dial connects to coordinators; a nil identity means plain text.
	dial func(addrs []string, self *identity.Source, options ...grpc.DialOption) (control.API, error)
	// startCluster starts the processes of a job on this machine, with their
	// files in dir; restarted is told whenever one died and was started again.
	startCluster func(ctx context.Context, j *job.Job, dir string, o train.Options, restarted func(process string, times int)) (train.Cluster, error)
	// exportServers writes the model of a job that is done to a directory.
	exportServers func(ctx context.Context, c control.API, self *identity.Source, s *proto.JobStatus, dir string, told func(share float64)) (*artifact.Manifest, error)
	// runsDir is where runs are kept.
	runsDir func() (string, error)
	now     func() time.Time
	// plugin: called as kubectl fathom, so that Kubernetes is meant.
	plugin bool
	// args is the command line.
	args []string
	// outputFlag is the flag -o of the command that is running, or nil if it has none.
	outputFlag *pflag.Flag
	// looking is the context in which the command looks at its data, or nil for that of interrupts.
	looking context.Context
	// resident is nil except in fathom resident.
	resident *resident
}

// execute runs one command line and returns the process's exit code.
func (a *app) execute(args []string) int {
	if err := setDataCache(); err != nil {
		tellError(a.err, err)
		return exitCode(err)
	}
	root, started := a.newRoot()
	root.SetArgs(args)
	a.args = args
	ctx := a.interrupts.ctx
	cmd, err := root.ExecuteContextC(ctx)
	switch {
	case err == nil:
	case !*started:
		err = usageError{err, cmd.UseLine()} // nothing ran: cobra refused the command line
	case ctx.Err() != nil && (errors.Is(err, context.Canceled) || rpcStatus(err).Code() == codes.Canceled):
		err = errInterrupted
	}
	tellError(a.err, err)
	return exitCode(err)
}

// newRoot builds the command tree. started tells, after execution, whether a
// command began its work, that is whether the command line was accepted.
func (a *app) newRoot() (root *cobra.Command, started *bool) {
	root = parentOf(&cobra.Command{
		Use:   "fathom",
		Short: "Train and serve recommender and click-through-rate models",
		Long: `fathom trains and serves recommender and click-through-rate (CTR) models. It keeps
the embedding tables on replicated parameter servers. Training is deterministic: a
job produces a bit-identical model on any cluster size, even if processes crash.

To get started, run fathom run train.csv. To see and edit the job first, run
fathom init train.csv, or fathom init --example quickstart.`,
		SilenceErrors: true,
		SilenceUsage:  true,
	})
	if a.plugin {
		root.Annotations = map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl fathom"}
	}
	root.SetIn(a.in)
	root.SetOut(a.out)
	root.SetErr(a.err)
	addGroup(root, "use", "Train and use models:", a.newInit(), a.newRun(), a.newEvaluate(), a.newPredict(), a.newRecommend(), a.newServe(), a.newTune(), a.newExport())
	addGroup(root, "inspect", "Inspect jobs, data and models:", a.newRuns(), a.newJob(), a.newData(), a.newDiagnose(), a.newSearch(), a.newEmbed(), a.newStore())
	addGroup(root, "kubernetes", "On Kubernetes:", a.newLaunch(), a.newScale(), a.newSuspend(), a.newResume(), a.newRestart(), a.newRecover(), a.newEvents(), a.newPortForward(), a.newDelete(), a.newManifest(), a.newOperator())
	addGroup(root, "control", "Control a running cluster:",
		a.newSubmit(), a.newList(), a.newStatus(), a.newWatch(), a.newPage(), a.newLogs(), a.newCancel(), a.newCheckpoint(), a.newReshard(), a.newHash(), a.newDiff(), a.newNodes(), a.newNode(), a.newFollow())
	addGroup(root, "process", "Run the processes of a cluster:", a.newEtcd(), a.newCoordinator(), a.newPS(), a.newWorker(), a.newCerts())
	addGroup(root, "other", "Other commands:", a.newBench(), a.newChaos(), a.newVersion(), a.newResident())
	root.SetHelpCommandGroupID("other")
	root.SetCompletionCommandGroupID("other")
	groupFlags(root)

	started = new(bool)
	a.markStarted(root, started)
	return root, started
}

// parentOf completes a command that only has subcommands, and by itself prints its help.
func parentOf(cmd *cobra.Command, subcommands ...*cobra.Command) *cobra.Command {
	cmd.Args, cmd.RunE = cobra.NoArgs, func(*cobra.Command, []string) error { return cmd.Help() }
	cmd.AddCommand(subcommands...)
	return cmd
}

func addGroup(root *cobra.Command, id, title string, cmds ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: id, Title: title})
	for _, c := range cmds {
		c.GroupID = id
		root.AddCommand(c)
	}
}

// markStarted wraps every command's work so that it notes that it began, and checks the paths in its flags.
func (a *app) markStarted(c *cobra.Command, started *bool) {
	if work := c.RunE; work != nil {
		c.RunE = func(cmd *cobra.Command, args []string) error {
			*started = true
			a.outputFlag = cmd.Flag("output")
			a.interrupts.patient.Store(c.GroupID == "process" || c.GroupID == "kubernetes" || c.Name() == "serve")
			if err := a.warnOfRepeats(cmd); err != nil {
				return err
			}
			if err := refuseURLs(cmd); err != nil {
				return err
			}
			if err := spellOutSets(cmd); err != nil {
				return err
			}
			if group := topOf(cmd).GroupID; (group == "use" || group == "inspect") && c.Name() != "serve" {
				a.looking = dataset.HoldVersions(cmd.Context())
				cmd.SetContext(a.looking)
			}
			return work(cmd, args)
		}
	}
	for _, sub := range c.Commands() {
		a.markStarted(sub, started)
	}
}

// topOf returns the command right below the root that a command belongs to.
func topOf(cmd *cobra.Command) *cobra.Command {
	for cmd.HasParent() && cmd.Parent().HasParent() {
		cmd = cmd.Parent()
	}
	return cmd
}
