package processes

import (
	"context"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/process"
	"github.com/fathom-train/fathom/proto/identity"
)

// processFlags are the flags of every long-running process.
type processFlags struct {
	name    string
	metrics string
	// advertised is the address of metrics told to others.
	advertised string
	profile    string
	// auditFile is where the audit trail goes besides standard output.
	auditFile string
	log       app.LogLevel
	security  app.SecurityFlags
	// host is no flag: it runs the node whose guest this one is, and is nil in a process of its own.
	host func(context.Context) error
}

func (f *processFlags) add(cmd *cobra.Command, role string) {
	f.addNamed(cmd, role, "")
	app.MustRequire(cmd, "name")
}

// addNamed is add for a role whose processes have a name when none is given.
func (f *processFlags) addNamed(cmd *cobra.Command, role, name string) {
	cmd.Flags().StringVar(&f.name, "name", name, "name of this "+role+", stable over restarts and unique in the cluster")
	cmd.Flags().StringVar(&f.metrics, "metrics", "127.0.0.1:0", "HTTP address of /metrics, /healthz and /logs")
	cmd.Flags().StringVar(&f.advertised, "advertise-metrics", "", "HTTP address announced to others (default the one listened on)")
	cmd.Flags().StringVar(&f.profile, "profile", "", "write pprof files of this process to this directory when it ends")
	cmd.Flags().StringVar(&f.auditFile, "audit-file", "", "also append the audit trail to this file; it is rotated at 16 MiB, and 4 older files are kept")
	f.log.Add(cmd)
	f.security.Add(cmd)
}

// runProcess runs the component that build makes as a process of the role. The
// addresses are what it listens on and tells others, besides its endpoint.
func runProcess(ctx context.Context, a *app.App, role identity.Role, f *processFlags, addresses []string, build func(*process.Process) (process.Component, []string, error)) error {
	return process.Run(ctx, process.Options{
		Role: role, Name: f.name, Metrics: f.metrics, AdvertiseMetrics: f.advertised, ProfileDir: f.profile, AuditFile: f.auditFile,
		LogLevel: f.log.Level, Out: a.Out, Err: a.Err, Host: f.host,
		Credentials: func(log *slog.Logger) (*identity.Source, error) {
			return f.security.LoadAs(role, f.name, log, append(addresses, f.metrics)...)
		},
	}, build)
}
