// Package app has what the commands of fathom share: App with the standard streams and the
// connection to a coordinator, the flags that several commands take, and the exit codes.
package app

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/grpc"

	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
)

// App is what all commands share; tests replace its parts.
type App struct {
	In         io.Reader
	Out, Err   io.Writer
	Interrupts *interrupts
	// Dial connects to coordinators; a nil identity means plain text.
	Dial func(addrs []string, self *identity.Source, options ...grpc.DialOption) (control.API, error)
	// StartCluster starts the processes of a job on this machine, with their
	// files in dir; restarted is told whenever one died and was started again.
	StartCluster func(ctx context.Context, j *job.Job, dir string, o train.Options, restarted func(process string, times int)) (train.Cluster, error)
	// ExportServers writes the model of a job that is done to a directory.
	ExportServers func(ctx context.Context, c control.API, self *identity.Source, s *proto.JobStatus, dir string, told func(share float64)) (*artifact.Manifest, error)
	// RunsDir is where runs are kept.
	RunsDir func() (string, error)
	Now     func() time.Time
	// Plugin: called as kubectl fathom, so that Kubernetes is meant.
	Plugin bool
	// Args is the command line.
	Args []string
	// OutputFlag is the flag -o of the command that is running, or nil if it has none.
	OutputFlag *pflag.Flag
	// Looking is the context in which the command reads its data. If it is nil, the context of Interrupts is used.
	Looking context.Context
}

// ParentOf completes a command that only has subcommands, and by itself prints its help.
func ParentOf(cmd *cobra.Command, subcommands ...*cobra.Command) *cobra.Command {
	cmd.Args, cmd.RunE = cobra.NoArgs, func(*cobra.Command, []string) error { return cmd.Help() }
	cmd.AddCommand(subcommands...)
	return cmd
}

// ForceCatalogHelp describes --force-catalog.
const ForceCatalogHelp = "accept the files of --catalog even if they look broken beside the rows that they replace, as when most rows are gone"

// ModelHelp describes a flag that names a model.
const ModelHelp = "path or URL of an artifact, a model store, or the working directory of a run or tuning"

// MustRequire marks flags without which the command is refused.
func MustRequire(cmd *cobra.Command, names ...string) {
	for _, n := range names {
		if err := cmd.MarkFlagRequired(n); err != nil {
			panic(fmt.Sprintf("fathom: BUG: %v", err))
		}
	}
}

// OptionalArg is the only argument, or the empty string.
func OptionalArg(args []string) string {
	return strings.Join(args, "")
}
