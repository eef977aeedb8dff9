package processes

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/process"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto/identity"
)

// NewEtcd returns fathom etcd.
func NewEtcd(a *app.App) *cobra.Command { return newEtcd(a, nil) }

// newEtcd returns the command of an etcd server. If host is not nil, the server is its guest.
func newEtcd(a *app.App, host func(context.Context, *store.Embedded) error) *cobra.Command {
	var (
		f      processFlags
		server *store.Embedded
		cfg    store.EmbeddedConfig
	)
	cmd := &cobra.Command{
		Use:   "etcd",
		Short: "Run an etcd server, which stores the coordinators' state",
		Long: `Run an etcd server, which stores the coordinators' state: a single one for a local
cluster, or with --initial-cluster one of several members.

A new cluster forms when all of its members have started. A member that has lost
its data joins again by itself: start it with the same flags and an empty data
directory. That needs a majority of members that still have their data.

An existing etcd can be used instead: give its client URLs to
fathom coordinator --etcd.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if host != nil {
				f.host = func(ctx context.Context) error { return host(ctx, server) }
				cfg.ErrorsToStdout = true
			}
			return runProcess(cmd.Context(), a, identity.Etcd, &f, []string{cfg.ClientURL, cfg.PeerURL}, func(p *process.Process) (process.Component, []string, error) {
				cfg.Name, cfg.Logger = f.name, p.Log
				if p.Identity != nil {
					cfg.CredentialsDir = p.Identity.Dir()
				}
				var err error
				if server, err = store.StartEmbeddedContext(cmd.Context(), cfg); err != nil {
					return nil, nil, err
				}
				return etcdServer{server}, []string{"client", server.ClientURL()}, nil
			})
		},
	}
	f.add(cmd, "server")
	cmd.Flags().StringVar(&cfg.DataDir, "data-dir", "", "directory of the server's data")
	cmd.Flags().StringVar(&cfg.ClientURL, "client-url", "https://127.0.0.1:2379", "URL to serve clients on")
	cmd.Flags().StringVar(&cfg.PeerURL, "peer-url", "https://127.0.0.1:2380", "URL to serve peers on")
	cmd.Flags().StringVar(&cfg.AdvertiseClientURL, "advertise-client-url", "", "URL announced to clients (default the one served on)")
	cmd.Flags().StringVar(&cfg.AdvertisePeerURL, "advertise-peer-url", "", "URL announced to peers (default the one served on)")
	cmd.Flags().StringVar(&cfg.InitialCluster, "initial-cluster", "", "all members of the cluster, as NAME=PEERURL,... (default this one alone)")
	app.MustRequire(cmd, "data-dir")
	return cmd
}

// etcdServer is an embedded etcd server as a component.
type etcdServer struct{ *store.Embedded }

// Run waits until ctx ends or the server fails, and stops it.
func (e etcdServer) Run(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return e.Close()
	case err := <-e.Err():
		return errors.Join(fmt.Errorf("etcd server: %w", err), e.Close())
	}
}
