package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/deploy/kube/request"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
)

// What launch waits for.
const (
	waitDone  = "done"
	waitReady = "ready"
	waitNot   = "false"
)

// launchFlags are the flags of fathom launch.
type launchFlags struct {
	manifestFlags
	kube    app.KubeFlags
	what    *proto.FollowJob // with --follow
	on      string
	dryRun  string
	output  string
	diff    bool
	force   bool
	remove  bool
	wait    string
	timeout time.Duration
}

// NewLaunch returns fathom launch. With --on local it hands the job to runLocally.
func NewLaunch(a *app.App, runLocally func(context.Context, *app.App, *job.Job) error) *cobra.Command {
	var f launchFlags
	cmd := &cobra.Command{
		Use:   "launch JOB.yaml --image IMAGE",
		Short: "Train a job on a Kubernetes cluster",
		Long: `Train a job on a Kubernetes cluster.

launch checks the job, creates the certificates, applies the objects that fathom
manifest describes, and shows the progress until the job ends. With --wait ready it
returns once all pods are ready, and with --wait false at once. With --follow the
cluster stays and trains on every new file. Ctrl-C stops watching; the cluster
continues. The job file may give the flags under spec.launch.

Launch again to apply changes. Objects that are no longer needed are deleted. In the
job file, only the numbers of workers and servers may change; a different job needs a
different name. With --follow, other changes apply from the next file on.

Another --image upgrades the cluster. The workers stop, between two files with
--follow; then etcd, the coordinators and the servers restart one pod at a time,
and new workers continue.

With --publish URL the cluster writes the trained model there, with result.json
and report.html, and launch succeeds only once it is there. The flag can also be
added after the job has ended. fathom serve, predict and --from take the same URL.

  fathom launch job.yaml --image registry.example/fathom:v1 -n ml --diff
  fathom launch job.yaml --image registry.example/fathom:v1 -n ml
  fathom launch job.yaml --image registry.example/fathom:v1 -n ml --publish s3://models/clicks --rm

The exit code is 1 if the job failed, 64 if the job, the flags or your permissions are
wrong, 65 if the publishing gate holds the model back, 69 if the cluster does not
answer, and 75 if it was not ready in time. With --diff it is 1 if there are changes,
and 2 after an error.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := readWithFlags(a, cmd, args[0], &f.manifestFlags); err != nil {
				return err
			}
			if err := f.check(); err != nil {
				return err
			}
			j, err := f.Resolve()
			if err != nil {
				return err
			}
			if f.on == app.OnLocal {
				return runLocally(cmd.Context(), a, j.Job)
			}
			if err := cmp.Or(j.CheckOneSeed(), j.CheckReach(j.Spec, f.onThisMachine)); err != nil {
				return err
			}
			f.what = j.Followed
			if !f.diff && f.dryRun == "" {
				if err := f.source.KeepGuesses(cmd.Context(), f.job.Publish); err != nil {
					return err
				}
			}
			err = launchJob(cmd.Context(), a, j, &f)
			if f.diff && err != nil && app.ExitCode(err) == app.ExitFailed && !errors.Is(err, errChanges) {
				return app.WithExitCode(err, exitTrouble)
			}
			return err
		},
	}
	f.add(cmd)
	return cmd
}

func (f *launchFlags) add(cmd *cobra.Command) {
	f.manifestFlags.add(cmd)
	f.kube.Add(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.on, "on", app.OnKubernetes, "where to train: kubernetes, or local, which is the same as fathom run")
	flags.StringVar(&f.dryRun, "dry-run", "", "client: only render; server: let the cluster check it all and change nothing")
	flags.StringVarP(&f.output, "output", "o", "", "with --dry-run: yaml prints the objects")
	flags.BoolVar(&f.diff, "diff", false, "show what would change, and change nothing")
	flags.BoolVar(&f.force, "force-conflicts", false, "overwrite Kubernetes fields and objects that another tool manages")
	flags.BoolVar(&f.remove, "rm", false, "once the model is published, delete the cluster with its volumes; after a failure it stays")
	flags.StringVar(&f.wait, "wait", waitDone, "how long to wait: done, ready or false")
	flags.DurationVar(&f.timeout, "timeout", 15*time.Minute, "how long all pods may take to become ready")
	cmd.MarkFlagsMutuallyExclusive("dry-run", "diff")
}

// errChanges: there is a difference.
var errChanges = errors.New("the cluster differs from the job")

// exitTrouble is the exit code of a diff that could not be made.
const exitTrouble = 2

func (f *launchFlags) check() error {
	in := func(flag, value string, allowed ...string) error {
		if slices.Contains(allowed, value) {
			return nil
		}
		return fault.Input(fmt.Errorf("--%s %s: want %s", flag, value, strings.Join(allowed, " or ")))
	}
	err := errors.Join(
		in("on", f.on, app.OnKubernetes, app.OnLocal),
		in("wait", f.wait, waitDone, waitReady, waitNot),
		in("dry-run", f.dryRun, "", "client", "server"),
		in("output", f.output, "", "yaml"))
	switch {
	case err != nil:
		return fault.Input(err)
	case f.output != "" && f.dryRun == "":
		return fault.Input(errors.New("-o yaml goes with --dry-run"))
	case f.Launch.Follow && f.on == app.OnLocal:
		return fault.Input(errors.New("--follow on this machine is fathom run --follow"))
	case f.Launch.Publish != "" && f.on == app.OnLocal:
		return fault.Input(errors.New("--publish is for Kubernetes: on this machine, use fathom run --publish"))
	case f.remove && (f.Launch.Follow || f.Standing):
		return fault.Input(errors.New("--rm removes a cluster whose job has ended, and one with --follow or --standing has no end"))
	case f.remove && f.Launch.Publish == "":
		return fault.Input(errors.New("--rm needs --publish URL: the model would be deleted with the cluster"))
	case f.remove && f.wait != waitDone:
		return fault.Input(fmt.Errorf("--rm has to wait until the model is published: leave out --wait %s", f.wait))
	case f.timeout <= 0:
		return fault.Input(fmt.Errorf("--timeout %s: want more than 0", f.timeout))
	}
	return nil
}

// launchJob brings the job into the cluster and waits as long as was asked.
func launchJob(ctx context.Context, a *app.App, j *request.Job, f *launchFlags) error {
	// What is wrong with the job or the flags is told before a cluster is asked.
	rendered, err := j.Render(f.kube.Target.Namespace)
	if err != nil {
		return err
	}
	if objects := rendered.Objects; f.dryRun == "client" {
		a.TellOf(j.Job, rendered.Job.Idle(j.Launch.TrainRows))
		if f.output == "yaml" {
			return printObjects(a, objects)
		}
		for _, o := range objects {
			fmt.Fprintf(a.Out, "%s rendered (client dry run)\n", o.Name())
		}
		return nil
	}
	c, err := f.kube.Connect(ctx)
	if err != nil {
		return err
	}
	return app.KubeError(launchOn(ctx, a, c, j, f))
}

func launchOn(ctx context.Context, a *app.App, c *launch.Cluster, j *request.Job, f *launchFlags) error {
	name, changes := j.Metadata.Name, !f.diff && f.dryRun == ""
	r, err := j.Prepare(ctx, c, launch.Request{Dial: a.Dial, Force: f.force,
		Watches: changes && (f.wait == waitDone || f.Launch.Follow), Removes: changes && f.remove})
	if err != nil {
		return err
	}
	a.TellOf(j.Job, r.Job.Idle(j.Launch.TrainRows))
	if len(r.Differences) > 0 {
		fmt.Fprintf(a.Err, "%s: the next files are trained on with\n", name)
		for _, d := range r.Differences {
			fmt.Fprintln(a.Err, "  "+text.Line(d.String()))
		}
	}
	if r.Unanswered != nil {
		fmt.Fprintf(a.Err, "the workers of job %s have ended, and no coordinator could be asked whether its training has: %s\n", name, app.ErrorText(r.Unanswered))
	}
	switch {
	case f.diff:
		return printDiff(a, r.Plan, r.Certificates)
	case f.dryRun != "":
		return printPlan(a, r.Plan, r.Certificates, f.output)
	}
	tell := func(line string) { fmt.Fprintf(a.Err, "%s %s\n", a.Now().Format(time.TimeOnly), text.Line(line)) }
	if err := c.RollOut(ctx, r, f.timeout, func(ch launch.Change) { printChange(a, ch, "") }, tell); err != nil {
		return err
	}
	if f.wait == waitNot && !r.Followed {
		tellLater(a, f)
		return nil // coordinators that are new begin to follow by themselves
	}
	return await(ctx, a, c, r.Job, f)
}

func printChange(a *app.App, ch launch.Change, how string) {
	line := ch.Object + " " + string(ch.Action) + how
	if ch.Note != "" {
		line += ": " + ch.Note
	}
	fmt.Fprintln(a.Out, text.Line(line))
}

// printPlan reports what a dry run found.
func printPlan(a *app.App, p *launch.Plan, certificates *launch.SecretsPlan, format string) error {
	if format == "yaml" {
		var all []manifest.Object
		for _, ch := range p.Changes {
			if ch.After != nil {
				all = append(all, ch.After)
			}
		}
		return printObjects(a, all)
	}
	for _, s := range certificates.Make {
		fmt.Fprintf(a.Out, "secret/%s created (server dry run)\n", s)
	}
	for _, ch := range p.Changes {
		printChange(a, ch, " (server dry run)")
	}
	return nil
}

func printDiff(a *app.App, p *launch.Plan, certificates *launch.SecretsPlan) error {
	text, err := p.Diff()
	if err != nil {
		return err
	}
	for _, s := range certificates.Make {
		fmt.Fprintf(a.Out, "# secret/%s created\n", s)
	}
	fmt.Fprint(a.Out, text)
	if p.Changed() || len(certificates.Make) > 0 {
		return errChanges
	}
	return nil
}
