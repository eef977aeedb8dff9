package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"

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
	log       logLevel
	security  securityFlags
}

func (f *processFlags) add(cmd *cobra.Command, role string) {
	f.addNamed(cmd, role, "")
	mustRequire(cmd, "name")
}

// addNamed is add for a role whose processes have a name when none is given.
func (f *processFlags) addNamed(cmd *cobra.Command, role, name string) {
	cmd.Flags().StringVar(&f.name, "name", name, "name of this "+role+", stable over restarts and unique in the cluster")
	cmd.Flags().StringVar(&f.metrics, "metrics", "127.0.0.1:0", "HTTP address of /metrics, /healthz and /logs")
	cmd.Flags().StringVar(&f.advertised, "advertise-metrics", "", "HTTP address announced to others (default the one listened on)")
	cmd.Flags().StringVar(&f.profile, "profile", "", "write pprof files of this process to this directory when it ends")
	cmd.Flags().StringVar(&f.auditFile, "audit-file", "", "also append the audit trail to this file; it is rotated at 16 MiB, and 4 older files are kept")
	f.log.add(cmd)
	f.security.add(cmd)
}

// logLevel is the --log-level flag; the zero value is info.
type logLevel struct{ level slog.Level }

func (l *logLevel) add(cmd *cobra.Command) {
	cmd.Flags().Var(l, "log-level", "minimum log level: debug, info, warn or error")
}

// String, Set and Type make logLevel a pflag.Value.
func (l *logLevel) String() string { return strings.ToLower(l.level.String()) }

// Set accepts the four levels that slog names.
func (l *logLevel) Set(s string) error {
	switch s {
	case "debug", "info", "warn", "error":
		return l.level.UnmarshalText([]byte(s))
	}
	return errors.New("want debug, info, warn or error")
}

// Type is the flag's placeholder in the help.
func (l *logLevel) Type() string { return "level" }

// mustRequire marks flags without which the command is refused.
func mustRequire(cmd *cobra.Command, names ...string) {
	for _, n := range names {
		if err := cmd.MarkFlagRequired(n); err != nil {
			panic(fmt.Sprintf("fathom: BUG: %v", err))
		}
	}
}

// runProcess runs the component that build makes as a process of the role. The
// addresses are what it listens on and tells others, besides its endpoint.
func (a *app) runProcess(ctx context.Context, role identity.Role, f *processFlags, addresses []string, build func(*process.Process) (process.Component, []string, error)) error {
	return process.Run(ctx, process.Options{
		Role: role, Name: f.name, Metrics: f.metrics, AdvertiseMetrics: f.advertised, ProfileDir: f.profile, AuditFile: f.auditFile,
		LogLevel: f.log.level, Out: a.out, Err: a.err,
		Credentials: func(log *slog.Logger) (*identity.Source, error) {
			return f.security.loadAs(role, f.name, log, append(addresses, f.metrics)...)
		},
	}, build)
}
