package kubernetes

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/show/live"
	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text/show"
)

// operation is a command about a launched job.
func operation(use, short, long string, args cobra.PositionalArgs, do func(ctx context.Context, c *launch.Cluster, job string, args []string) error) *cobra.Command {
	var f app.ClusterFlags
	cmd := &cobra.Command{Use: use, Short: short, Long: long, Args: args,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, job, err := f.Find(cmd.Context())
			if err != nil {
				return err
			}
			return app.KubeError(do(cmd.Context(), c, job, args))
		}}
	f.AddJob(cmd)
	onlyOnKubernetes(cmd)
	return cmd
}

func NewScale(a *app.App) *cobra.Command {
	return operation("scale workers=N", "Set the number of workers of a launched job",
		`Set the number of workers of a launched job. This does not change the trained model. A
later launch keeps the number, unless you give it --force-conflicts.

To add servers, raise spec.cluster.ps and launch again. To remove one, first empty it
with fathom node drain.`, cobra.ExactArgs(1),
		func(ctx context.Context, c *launch.Cluster, job string, args []string) error {
			what, number, _ := strings.Cut(args[0], "=")
			n, err := strconv.Atoi(number)
			if what != "workers" || err != nil {
				return fault.Input(fmt.Errorf("%s: want workers=N", args[0]))
			}
			if err := c.Scale(ctx, job, n); err != nil {
				return err
			}
			_, err = fmt.Fprintf(a.Out, "job %s has %d workers\n", job, n)
			return err
		})
}

func NewSuspend(a *app.App) *cobra.Command {
	var without bool
	cmd := operation("suspend", "Stop the workers of a launched job; the servers keep what was trained",
		`Stop the workers of a launched job. The servers stay, and keep what was
trained on their volumes; fathom resume continues from there, to the same model.

If the job says where checkpoints go (spec.checkpoint.dir), one is made first, so
that the job can continue elsewhere, too. --no-checkpoint leaves it out.`, cobra.NoArgs,
		func(ctx context.Context, c *launch.Cluster, job string, _ []string) error {
			if err := c.Suspendable(ctx, job); err != nil {
				return err
			}
			if !without {
				err := c.Reach(ctx, job, a.Dial, func(control control.API) error { return checkpointBefore(ctx, a, control) })
				if err != nil {
					return fmt.Errorf("a checkpoint before the workers go (--no-checkpoint does without): %w", err)
				}
			}
			if err := c.Suspend(ctx, job, true); err != nil {
				return err
			}
			_, err := fmt.Fprintf(a.Out, "job %s is suspended; fathom resume continues\n", job)
			return err
		})
	cmd.Flags().BoolVar(&without, "no-checkpoint", false, "make no checkpoint first")
	return cmd
}

// checkpointBefore makes a checkpoint of the job that trains, if it has a place
// for them.
func checkpointBefore(ctx context.Context, a *app.App, c control.API) error {
	job, location, err := launch.Checkpoint(ctx, c)
	switch {
	case err != nil || job == "":
		return err
	case location == "":
		_, err = fmt.Fprintf(a.Err, "no checkpoint: job %s has no spec.checkpoint.dir; what it trained stays on the servers' volumes\n", job)
	default:
		_, err = fmt.Fprintf(a.Out, "checkpoint %s\n", location)
	}
	return err
}

func NewResume(a *app.App) *cobra.Command {
	return operation("resume", "Start the workers of a suspended job again", "", cobra.NoArgs,
		func(ctx context.Context, c *launch.Cluster, job string, _ []string) error {
			if err := c.Suspend(ctx, job, false); err != nil {
				return err
			}
			_, err := fmt.Fprintf(a.Out, "job %s continues\n", job)
			return err
		})
}

func NewRestart(a *app.App) *cobra.Command {
	var timeout time.Duration
	cmd := operation("restart ps|coordinator|etcd", "Restart the pods of a launched job one by one, while it trains",
		`Restart the pods of a launched job one by one, while it trains.

Before and after each restart, all pods must be ready. For parameter servers, every
shard must also have a leader, which requires a majority of its replicas. The pod
disruption budgets are respected.`, cobra.ExactArgs(1),
		func(ctx context.Context, c *launch.Cluster, job string, args []string) error {
			restart := func(sound func(context.Context) error) error {
				return c.Restart(ctx, job, args[0], timeout, sound, func(pod string, waiting error) {
					if waiting != nil {
						fmt.Fprintf(a.Err, "pod/%s waits: %v\n", pod, waiting)
						return
					}
					fmt.Fprintf(a.Out, "pod/%s restarted\n", pod)
				})
			}
			if args[0] != "ps" {
				return restart(func(context.Context) error { return nil })
			}
			return c.Reach(ctx, job, a.Dial, func(control control.API) error {
				return restart(func(ctx context.Context) error { return launch.ShardsServe(ctx, control) })
			})
		})
	cmd.Flags().DurationVar(&timeout, "timeout", 10*time.Minute, "how long one pod may take")
	return cmd
}

func NewEvents(a *app.App) *cobra.Command {
	o := app.OutputText
	cmd := operation("events", "List the Kubernetes events of a launched job", "", cobra.NoArgs,
		func(ctx context.Context, c *launch.Cluster, job string, _ []string) error {
			all, err := c.Events(ctx, job)
			if err != nil {
				return err
			}
			if o == app.OutputJSON {
				return app.WriteJSON(a.Out, all)
			}
			if len(all) == 0 {
				_, err := fmt.Fprintf(a.Out, "no events of job %s\n", job)
				return err
			}
			rows := [][]string{{"age", "type", "reason", "object", "message"}}
			for _, e := range all {
				message := strings.ReplaceAll(e.Message, "\n", " ")
				if e.Count > 1 {
					message += fmt.Sprintf(" (%d times)", e.Count)
				}
				rows = append(rows, []string{show.Seconds(a.Now().Sub(e.Time).Seconds()), e.Type, e.Reason, e.Object, message})
			}
			a.PrintLines(show.Columns("rllll", rows))
			return nil
		})
	o.Add(cmd)
	return cmd
}

func NewDelete(a *app.App) *cobra.Command {
	var (
		f          app.KubeFlags
		purge, yes bool
	)
	cmd := &cobra.Command{
		Use:   "delete JOB",
		Short: "Delete a launched job from the cluster",
		Long: `Delete a launched job from the cluster. Its volumes stay, so that launching it
again continues where it was; --purge deletes them, too, and all that was trained
and not checkpointed or exported elsewhere is lost.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := f.Connect(cmd.Context())
			if err != nil {
				return err
			}
			return app.KubeError(deleteJob(cmd.Context(), a, c, args[0], purge, yes))
		},
	}
	f.Add(cmd)
	onlyOnKubernetes(cmd)
	cmd.Flags().BoolVar(&purge, "purge", false, "delete the volumes with the servers' state, too")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return cmd
}

func deleteJob(ctx context.Context, a *app.App, c *launch.Cluster, job string, purge, yes bool) error {
	d, err := c.PlanDelete(ctx, job, purge)
	if err != nil {
		return err
	}
	if len(d.Objects)+len(d.Volumes) == 0 {
		return fault.Input(fmt.Errorf("namespace %s has nothing of a job %s", c.Namespace(), job))
	}
	if !yes {
		volumes := "its volumes stay"
		if purge {
			volumes = fmt.Sprintf("and %d volumes with all that was trained", len(d.Volumes))
		}
		if err := confirm(a, job, fmt.Sprintf("Delete %d objects of job %s in namespace %s at %s, %s?", len(d.Objects), job, c.Namespace(), c.Host(), volumes)); err != nil {
			return err
		}
	}
	return c.Delete(ctx, d, func(object string) { fmt.Fprintf(a.Out, "%s deleted\n", object) })
}

// confirm asks before something of a job is deleted.
func confirm(a *app.App, job, question string) error {
	fmt.Fprintf(a.Err, "%s\nType the job's name to continue: ", question)
	answer, err := bufio.NewReader(a.In).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if strings.TrimSpace(answer) != job {
		return fault.Input(errors.New("nothing was deleted (--yes does not ask)"))
	}
	return nil
}

func NewPortForward(a *app.App) *cobra.Command {
	var (
		listen, credentials string
		port                int
	)
	cmd := operation("port-forward [POD]", "Forward a port of this machine to a pod of a launched job",
		`Forward a local port to a pod of a launched job, and print the address of the training
page. The default pod is the leading coordinator; name another as in ps/0.

--credentials writes the admin's certificate to a directory, for other programs. They
must connect to the name localhost, which the coordinators' certificates have.
fathom's own commands need no forwarding: give them --on kubernetes.`, cobra.MaximumNArgs(1),
		func(ctx context.Context, c *launch.Cluster, job string, args []string) error {
			pod := job + "-" + strings.ReplaceAll(app.OptionalArg(args), "/", "-")
			if len(args) == 0 {
				err := c.Reach(ctx, job, a.Dial, func(control control.API) (err error) {
					pod, err = launch.LeadingCoordinator(ctx, control)
					return err
				})
				if err != nil {
					return err
				}
				if addrs, err := c.Coordinators(ctx, job); err == nil && len(addrs) == 1 { // a job in one pod has a pod of another name
					pod, _, _ = strings.Cut(addrs[0], ".")
				}
			} else if err := c.HasPod(ctx, job, pod); err != nil {
				return err
			}
			if credentials != "" {
				if err := c.AdminCredentials(ctx, job, credentials); err != nil {
					return err
				}
			}
			host, _, err := net.SplitHostPort(listen)
			if err != nil {
				return fault.Input(fmt.Errorf("--listen: %w", err))
			}
			l, err := net.Listen("tcp", listen)
			if err != nil {
				return fault.Input(fmt.Errorf("--listen: %w", err))
			}
			// By the name that was given: the certificates are for names.
			here := net.JoinHostPort(host, strconv.Itoa(l.Addr().(*net.TCPAddr).Port))
			fmt.Fprintf(a.Out, "%s leads to port %d of pod %s until Ctrl-C\n", here, port, pod)
			if len(args) == 0 {
				page, err := c.Page(ctx, job, pod)
				if err != nil {
					return err
				}
				s, err := live.Serve("127.0.0.1:0", page)
				if err != nil {
					return fault.Input(err)
				}
				defer func() { _ = s.Close() }() // nobody looks any more
				fmt.Fprintf(a.Out, "watch it at %s\n", s.URL)
			}
			return c.Forward(ctx, l, pod, port, func(err error) { fmt.Fprintf(a.Err, "fathom: %v\n", err) })
		})
	cmd.Flags().StringVar(&listen, "listen", "localhost:7070", "address to listen at")
	cmd.Flags().IntVar(&port, "port", 7070, "port of the pod: 7070 takes calls, 9090 serves metrics")
	cmd.Flags().StringVar(&credentials, "credentials", "", "directory to write the admin's certificate to")
	return cmd
}

// onlyOnKubernetes lets a command that there is only for launched jobs take --on,
// as the others do.
func onlyOnKubernetes(cmd *cobra.Command) {
	on := cmd.Flags().String("on", app.OnKubernetes, "where the job runs: only kubernetes")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if *on != app.OnKubernetes {
			return fault.Input(fmt.Errorf("--on %s: fathom %s is for jobs on %s", *on, cmd.Name(), app.OnKubernetes))
		}
		return nil
	}
}
