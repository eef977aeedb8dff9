package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/fathom-train/fathom/cmd/internal/process"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// DialControl is the Dial of the real program. A nil identity means plain text.
func DialControl(addrs []string, self *identity.Source, options ...grpc.DialOption) (control.API, error) {
	c, err := control.Dial(addrs, append(options, grpc.WithTransportCredentials(self.Dialer(identity.Coordinator)))...)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// CoordinatorEnv is the default of --coordinator.
const CoordinatorEnv = "FATHOM_COORDINATOR"

// ControlFlags are the flags of the commands that talk to a coordinator.
type ControlFlags struct {
	coordinators []string
	Security     SecurityFlags
	Output       Output
	Cluster      ClusterFlags
}

// Add declares the flags that find the coordinators, and -o.
func (f *ControlFlags) Add(cmd *cobra.Command) {
	f.AddTarget(cmd)
	f.Output.Add(cmd)
}

// AddTarget is Add without the output format.
func (f *ControlFlags) AddTarget(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&f.coordinators, "coordinator", nil,
		"addresses of the coordinators (default $"+CoordinatorEnv+")")
	f.Security.Add(cmd)
	f.Cluster.add(cmd)
}

// Addresses are those of --coordinator, or else of the environment.
func (f *ControlFlags) Addresses() []string {
	if env := os.Getenv(CoordinatorEnv); len(f.coordinators) == 0 && env != "" {
		return strings.Split(env, ",")
	}
	return f.coordinators
}

// ControlCommand completes a command that talks to the coordinators, and whose only argument may name a job.
func (a *App) ControlCommand(cmd *cobra.Command, do func(ctx context.Context, c control.API, o Output, job string) error) *cobra.Command {
	var f ControlFlags
	f.Add(cmd)
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		f.Cluster.Prefer(OptionalArg(args))
		return a.WithControl(&f, func(c control.API) error { return do(cmd.Context(), c, f.Output, OptionalArg(args)) })
	}
	return cmd
}

// WithControl dials the coordinators, calls f, and hangs up.
func (a *App) WithControl(f *ControlFlags, do func(control.API) error) error {
	return a.WithServers(f, f.Cluster.hint, func(c control.API, _ *identity.Source) error { return do(c) })
}

// WithIdentity is WithControl for commands that dial nodes, too.
func (a *App) WithIdentity(f *ControlFlags, do func(control.API, *identity.Source) error) (err error) {
	if on, err := a.InCluster(&f.Cluster); err != nil || on {
		return errors.Join(err, fault.Input(errors.New("this command talks to the servers themselves, which only works inside the Kubernetes cluster")))
	}
	addrs := f.Addresses()
	if len(addrs) == 0 {
		return fault.Input(fmt.Errorf("no coordinator: give --coordinator HOST:PORT or set %s", CoordinatorEnv))
	}
	self, err := f.Security.load(slog.New(slog.DiscardHandler), addrs...)
	if err != nil {
		return err
	}
	if self != nil {
		if warning := process.CertificateEnds(self.Certificate().NotAfter, a.Now()); warning != "" {
			a.Warnf("%s: %s", self.Dir(), warning)
		}
	}
	c, err := a.Dial(addrs, self)
	if err != nil {
		return fmt.Errorf("dial coordinator: %w", err)
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	return OnlyOneTLS(do(c, self), self)
}

// WithServers is like WithIdentity, but on Kubernetes it also tunnels to the parameter servers, which an export reads.
func (a *App) WithServers(f *ControlFlags, job string, do func(control.API, *identity.Source) error) error {
	if on, err := a.InCluster(&f.Cluster); err != nil {
		return err
	} else if !on {
		return a.WithIdentity(f, do)
	}
	f.Cluster.Prefer(job)
	c, name, err := f.Cluster.Find(a.Interrupts.Ctx)
	if err != nil {
		return err
	}
	return KubeError(c.ReachServers(a.Interrupts.Ctx, name, a.Dial, func(control control.API, self *identity.Source, options []grpc.DialOption) error {
		return do(trained.Tunnel{API: control, Options: options}, self)
	}))
}

// IsSubmitter reports whether somebody may neither read the servers nor choose places freely.
func IsSubmitter(self *identity.Source) bool {
	return self != nil && self.Identity().Role == identity.Submitter
}

// TellWhose names the owner of a job that somebody could take for another one.
func (a *App) TellWhose(s *proto.JobStatus) {
	if s.GetForeign() || len(s.GetNamesakes()) > 0 {
		PrintEscaped(a.Err, report.OwnerLines(s))
	}
}
