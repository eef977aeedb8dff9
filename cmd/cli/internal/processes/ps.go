package processes

import (
	"context"
	"os"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/process"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/ps"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/finish"
)

// serverGarbage is how much garbage a server's heap may gather, in percent of what is in use: half of
// the usual. It holds long bytes of pushes, which cost the collector next to nothing.
const serverGarbage = 50

// NewPS returns fathom ps.
func NewPS(a *app.App) *cobra.Command { return newPS(a, nil) }

// newPS returns the command of a server. If host is not nil, the server is its guest.
func newPS(a *app.App, host func(context.Context, *ps.Server) error) *cobra.Command {
	var (
		f      processFlags
		server *ps.Server
		cfg    ps.Config
		memory memoryLimit
	)
	cmd := &cobra.Command{
		Use:   "ps",
		Short: "Run a parameter server, which stores shards of the model",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := app.CheckCPU(); err != nil {
				return err
			}
			UseHugePages()
			if host != nil { // which sets the collector
				f.host = func(ctx context.Context) error { return host(ctx, server) }
				cfg.Guest = true
			} else if os.Getenv("GOGC") == "" {
				debug.SetGCPercent(serverGarbage)
			}
			return runProcess(cmd.Context(), a, identity.PS, &f, []string{cfg.Listen, cfg.Advertise}, func(p *process.Process) (process.Component, []string, error) {
				cfg.Node, cfg.Logger, cfg.Registerer, cfg.Tracer = f.name, p.Log, p.Registry, p.Tracer
				cfg.Identity = p.Identity
				cfg.MemoryLimit = memory.limit()
				cfg.MetricsAddress, cfg.RemoteTasks = p.MetricsAddress, (&finish.Exporter{DataRoot: cfg.DataRoot}).RunTask
				cfg.ReadVectors, cfg.ReadShape = dataset.ReadVectors, readShape
				cfg.ServerOptions = sharedMemory(p.Log).ServerOptions()
				var err error
				if server, err = ps.New(cfg); err != nil {
					return nil, nil, err
				}
				return server, []string{"listen", server.Addr()}, nil
			})
		},
	}
	f.add(cmd, "parameter server")
	cmd.Flags().StringVar(&cfg.Listen, "listen", "127.0.0.1:7071", "address of gRPC and raft to listen on")
	cmd.Flags().StringVar(&cfg.Advertise, "advertise", "", "address announced to others (default the one listened on)")
	cmd.Flags().StringVar(&cfg.DataDir, "data-dir", "", "directory of the raft logs and snapshots")
	cmd.Flags().StringVar(&cfg.DataRoot, "data-root", "", "directory with the job's data on this machine, to read pretrained embeddings (default spec.data.root)")
	cmd.Flags().StringSliceVar(&cfg.Coordinators, "coordinator", nil, "addresses of the coordinators")
	cmd.Flags().StringVar(&cfg.Pool, "pool", "", "pool that this server belongs to: all replicas of a shard are in one pool")
	cmd.Flags().StringVar(&cfg.Host, "host", os.Getenv("FATHOM_HOST"), "name of the machine that this server runs on: the replicas of a shard are spread over hosts (default $FATHOM_HOST)")
	cmd.Flags().StringVar(&cfg.Zone, "zone", os.Getenv("FATHOM_ZONE"), "name of that machine's zone or rack: replicas are spread over zones before hosts (default $FATHOM_ZONE)")
	cmd.Flags().Var(&memory, "memory-limit", "memory limit for embedding rows and their snapshots: bytes, a share such as 40%, or none (default 80% of the machine's or the container's)")
	app.MustRequire(cmd, "data-dir", "coordinator")
	return cmd
}

// readShape reads a model that a budget's search has stored beside a checkpoint.
func readShape(ctx context.Context, b checkpoint.Bucket, hash, cuts string) (*ps.Shape, error) {
	s, err := frontier.Store{Buckets: []checkpoint.Bucket{b}, Hash: hash}.Shape(ctx, cuts)
	if s == nil {
		return nil, err
	}
	return &ps.Shape{Spec: s.Spec, Dense: s.Dense, Sources: s.Sources, Maps: s.Maps}, err
}
