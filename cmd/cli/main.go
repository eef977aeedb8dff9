package cli

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/cli/internal/cluster"
	"github.com/fathom-train/fathom/cmd/cli/internal/kubernetes"
	"github.com/fathom-train/fathom/cmd/cli/internal/models"
	"github.com/fathom-train/fathom/cmd/cli/internal/processes"
	"github.com/fathom-train/fathom/cmd/internal/show/runs"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/trained"
)

// WorkerHold is nil, except in the processes of end-to-end tests. It becomes the Hold of the worker's Config.
var WorkerHold func(ctx context.Context, step uint64) error

// Main runs the command line and exits.
func Main() {
	processes.BeginCollecting()
	processes.EndWithParent()
	cobra.EnableCommandSorting = false // the order of newRoot is that of use
	interrupts, stop := app.WatchInterrupts()
	a := &app.App{
		In: os.Stdin, Out: os.Stdout, Err: os.Stderr,
		Interrupts:    interrupts,
		Dial:          app.DialControl,
		StartCluster:  train.StartLocal,
		ExportServers: trained.FromServers,
		RunsDir:       runs.Dir,
		Now:           time.Now,
		Plugin:        isPlugin(os.Args[0]),
	}
	code := execute(a, os.Args[1:])
	stop()
	os.Exit(code)
}

// execute runs one command line and returns the process's exit code.
func execute(a *app.App, args []string) int {
	if err := setDataCache(); err != nil {
		app.TellError(a.Err, err)
		return app.ExitCode(err)
	}
	root, started := newRoot(a)
	root.SetArgs(args)
	a.Args = args
	ctx := a.Interrupts.Ctx
	cmd, err := root.ExecuteContextC(ctx)
	switch {
	case err == nil:
	case !*started:
		err = app.WithUsage(err, cmd.UseLine()) // nothing ran: cobra refused the command line
	case ctx.Err() != nil && (errors.Is(err, context.Canceled) || app.RPCStatus(err).Code() == codes.Canceled):
		err = app.ErrInterrupted
	}
	app.TellError(a.Err, err)
	return app.ExitCode(err)
}

// newRoot builds the command tree. started tells, after execution, whether a
// command began its work, that is whether the command line was accepted.
func newRoot(a *app.App) (root *cobra.Command, started *bool) {
	root = app.ParentOf(&cobra.Command{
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
	if a.Plugin {
		root.Annotations = map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl fathom"}
	}
	root.SetIn(a.In)
	root.SetOut(a.Out)
	root.SetErr(a.Err)
	addGroup(root, "use", "Train and use models:", newInit(a), newRun(a), models.NewEvaluate(a), models.NewPredict(a), models.NewRecommend(a), processes.NewServe(a), newTune(a), models.NewExport(a))
	addGroup(root, "inspect", "Inspect jobs, data and models:", newRuns(a), newJob(a), models.NewData(a), models.NewDiagnose(a), models.NewSearch(a), models.NewEmbed(a), models.NewStore(a))
	addGroup(root, "kubernetes", "On Kubernetes:", kubernetes.NewLaunch(a, launchLocal), kubernetes.NewScale(a), kubernetes.NewSuspend(a), kubernetes.NewResume(a), kubernetes.NewRestart(a), kubernetes.NewRecover(a), kubernetes.NewEvents(a), kubernetes.NewPortForward(a), kubernetes.NewDelete(a), kubernetes.NewManifest(a), kubernetes.NewOperator(a))
	addGroup(root, "control", "Control a running cluster:",
		cluster.NewSubmit(a), cluster.NewList(a), cluster.NewStatus(a), cluster.NewWatch(a), cluster.NewPage(a), cluster.NewLogs(a), cluster.NewCancel(a), cluster.NewCheckpoint(a), cluster.NewReshard(a), cluster.NewHash(a), cluster.NewDiff(a), cluster.NewNodes(a), cluster.NewNode(a), cluster.NewFollow(a))
	addGroup(root, "process", "Run the processes of a cluster:", processes.NewEtcd(a), processes.NewCoordinator(a), processes.NewPS(a), processes.NewWorker(a, WorkerHold), processes.NewCerts(a))
	addGroup(root, "other", "Other commands:", newBench(a), newChaos(a), newVersion(a), models.NewResident(a))
	root.SetHelpCommandGroupID("other")
	root.SetCompletionCommandGroupID("other")
	groupFlags(root)

	started = new(bool)
	markStarted(a, root, started)
	return root, started
}

func addGroup(root *cobra.Command, id, title string, cmds ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: id, Title: title})
	for _, c := range cmds {
		c.GroupID = id
		root.AddCommand(c)
	}
}

// markStarted wraps every command's work so that it notes that it began, and checks the paths in its flags.
func markStarted(a *app.App, c *cobra.Command, started *bool) {
	if work := c.RunE; work != nil {
		c.RunE = func(cmd *cobra.Command, args []string) error {
			*started = true
			a.OutputFlag = cmd.Flag("output")
			a.Interrupts.Patient.Store(c.GroupID == "process" || c.GroupID == "kubernetes" || c.Name() == "serve")
			if err := a.WarnOfRepeats(cmd); err != nil {
				return err
			}
			if err := app.RefuseURLs(cmd); err != nil {
				return err
			}
			if err := app.SpellOutSets(cmd); err != nil {
				return err
			}
			if group := topOf(cmd).GroupID; (group == "use" || group == "inspect") && c.Name() != "serve" {
				a.Looking = discovery.HoldVersions(cmd.Context())
				cmd.SetContext(a.Looking)
			}
			return work(cmd, args)
		}
	}
	for _, sub := range c.Commands() {
		markStarted(a, sub, started)
	}
}

// topOf returns the command right below the root that a command belongs to.
func topOf(cmd *cobra.Command) *cobra.Command {
	for cmd.HasParent() && cmd.Parent().HasParent() {
		cmd = cmd.Parent()
	}
	return cmd
}

// isPlugin reports whether the program was called as kubectl fathom.
func isPlugin(program string) bool {
	return strings.TrimSuffix(filepath.Base(program), ".exe") == "kubectl-fathom"
}
