package processes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/process"
	"github.com/fathom-train/fathom/cmd/internal/process/embedded"
	"github.com/fathom-train/fathom/cmd/internal/show/live"
	"github.com/fathom-train/fathom/coordinator"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/deploy/kube/launch"
	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/deploy/kube/scale"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/worker/publish"
)

// localCheckpointsDir keeps the models of a cluster on one machine that has no --checkpoint-dir. It lies beside the data of the
// embedded etcd, or else in the current directory.
const localCheckpointsDir = "fathom-checkpoints"

func NewCoordinator(a *app.App) *cobra.Command {
	var (
		f        processFlags
		cfg      coordinator.Config
		etcdData string
		etcdDir  string
		submit   string
		followed string
		models   app.JobFlags
		sets     []string
		workers  string
		page     bool
	)
	run := func(ctx context.Context, a *app.App, guest *store.Embedded) error {
		return runProcess(ctx, a, identity.Coordinator, &f, append([]string{cfg.Listen, cfg.Advertise}, cfg.Etcd...), func(p *process.Process) (process.Component, []string, error) {
			cfg.Node, cfg.Logger, cfg.Registerer = f.name, p.Log, p.Registry
			cfg.Identity, cfg.OwnEtcd = p.Identity, guest
			cfg.Storage = publish.New(int(models.Keep), models.Force)
			if page && p.Identity == nil {
				return nil, nil, fault.Input(errors.New("--page needs credentials, by which it knows who may look: without them fathom page serves it, with a key in its address"))
			}
			if (followed != "") != (models.Publish != "") && submit == "" {
				return nil, nil, fault.Input(errors.New("--follow needs --publish, and --publish needs --follow or --submit"))
			}
			if len(sets) > 0 && submit == "" && followed == "" {
				return nil, nil, fault.Input(errors.New("--set changes a job file: name one with --submit or --follow"))
			}
			if submit != "" {
				cfg.Publish = models.Publish
				j, jobFile, err := a.LoadSubmitted(submit, sets)
				if err != nil {
					return nil, nil, err
				}
				cfg.Submit, cfg.JobFile = j.JSON(), jobFile
			}
			if followed != "" {
				text, err := os.ReadFile(followed)
				if err != nil {
					return nil, nil, fault.Input(fmt.Errorf("read job: %w", err))
				}
				cfg.Follow = models.Request(followed, text, sets, models.Publish)
			}
			if err := secureStore(&cfg, etcdDir); err != nil {
				return nil, nil, err
			}
			if app.Loopback(cfg.Listen) && app.Loopback(cfg.Advertise) { // no other machine can join
				var err error
				if cfg.LocalDir, err = filepath.Abs(filepath.Join(filepath.Dir(filepath.Clean(etcdData)), localCheckpointsDir)); err != nil {
					return nil, nil, err
				}
			}
			launched, repeatable := manifest.JobOfWorkers(workers)
			cfg.OneVersion = repeatable // nobody else stops the workers for an upgrade
			var kube *scale.Kubernetes
			if workers != "" {
				var err error
				if kube, err = scale.InCluster(f.name, workers); err != nil {
					return nil, nil, fault.Input(err)
				}
			}
			etcd, err := embedded.Start(f.name, etcdData, &cfg)
			if err != nil {
				return nil, nil, err
			}
			cfg.MetricsAddress = p.MetricsAddress
			s, err := coordinator.New(cfg)
			if err != nil {
				if etcd != nil {
					err = errors.Join(err, etcd.Close())
				}
				return nil, nil, err
			}
			c := coordinatorProcess{Service: s, etcd: etcd}
			if kube != nil {
				acted := func(action, job, target, detail string) { p.Identity.Acted(action, job, target, detail, nil) }
				tender := launch.Tender{Job: launched, Log: p.Log, Zones: s.SetZones, Dispensable: s.Dispensable, Acted: acted,
					Leads: func() bool { _, leads := s.Demand(); return leads }}
				c.besides = append(c.besides, scale.New(kube, s.Demand, p.Log, acted).Run, tender.Tend)
				if repeatable {
					c.besides = append(c.besides, func(ctx context.Context) { kube.Retire(ctx, p.Log, acted) })
				}
			}
			if page {
				c.besides = append(c.besides, watcher(a, p, cmp.Or(cfg.Advertise, p.Identity.Announced(cfg.Listen, s.Addr()))))
			}
			return c, []string{"listen", s.Addr()}, nil
		})
	}
	cmd := &cobra.Command{
		Use:   "coordinator",
		Short: "Run a coordinator, which accepts jobs, places shards and assigns work",
		Args:  guestOnly("etcd"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return run(cmd.Context(), a, nil)
			}
			BoundGarbage()
			return runWithGuest(cmd.Context(), a, args, newEtcd, run)
		},
	}
	f.add(cmd, "coordinator")
	cmd.Flags().StringVar(&cfg.Listen, "listen", "127.0.0.1:7070", "gRPC address to listen on")
	cmd.Flags().StringVar(&cfg.Advertise, "advertise", "", "gRPC address announced to others (default the one listened on)")
	cmd.Flags().StringSliceVar(&cfg.Etcd, "etcd", nil, "client URLs of etcd")
	cmd.Flags().StringVar(&cfg.Cluster, "cluster", "", `prefix of all keys in etcd (default "fathom")`)
	cmd.Flags().StringVar(&submit, "submit", "", "job file to submit at startup, unless a job of that name exists; it resumes from its newest checkpoint with the same settings and data")
	cmd.Flags().StringVar(&followed, "follow", "", "job file to train incrementally on every new data file; a changed file applies after a restart")
	models.AddModels(cmd, app.PublishesJobs)
	models.AddForce(cmd)
	app.AddSets(cmd, &sets)
	cmd.Flags().StringVar(&etcdDir, "etcd-credentials", "", "directory of the credentials for etcd (default those of --credentials)")
	cmd.Flags().StringVar(&workers, "workers-job", "", "on Kubernetes: name of the workers' Job, which the coordinator scales as training needs it")
	cmd.Flags().DurationVar(&cfg.ReplaceAfter, "replace-after", time.Minute, "how long a parameter server may be unreachable before its replicas are rebuilt on other servers")
	cmd.Flags().StringVar(&cfg.CheckpointDir, "checkpoint-dir", "", "absolute path or URL that all processes reach, for the checkpoints and trained models of jobs without spec.checkpoint.dir")
	cmd.Flags().IntVar(&cfg.KeepJobs, "keep-jobs", 100, "how many of each person's ended jobs keep their models in --checkpoint-dir; 0 keeps all")
	cmd.Flags().StringArrayVar(&cfg.Allowed.Data, "allow-data", nil, "absolute path or URL of a `PLACE` from which a submitter's jobs may read data and models; repeatable, and {user} stands for the submitter")
	cmd.Flags().StringArrayVar(&cfg.Allowed.Checkpoints, "allow-checkpoints", nil, "`PLACE` that a submitter may use for spec.checkpoint.dir, written as for --allow-data")
	cmd.Flags().StringArrayVar(&cfg.Allowed.Stores, "allow-stores", nil, "`PLACE` to which a submitter may publish, written as for --allow-data")
	cmd.Flags().BoolVar(&page, "page", false, "show the cluster and its jobs in the browser, at /page of the metrics' address")
	cmd.Flags().StringVar(&etcdData, "embedded-etcd", "", "run etcd inside this process with its data in this directory")
	cmd.MarkFlagsMutuallyExclusive("etcd", "embedded-etcd")
	cmd.MarkFlagsMutuallyExclusive("submit", "follow")
	cmd.MarkFlagsOneRequired("etcd", "embedded-etcd")
	return cmd
}

// secureStore settles how the coordinator talks to etcd.
func secureStore(cfg *coordinator.Config, dir string) (err error) {
	if dir != "" {
		if cfg.EtcdCredentials, err = identity.ExternalDialer(dir); err != nil {
			return fault.Input(err)
		}
	}
	if cfg.Identity == nil && dir == "" {
		return nil
	}
	for _, u := range cfg.Etcd {
		if !strings.HasPrefix(u, "https://") {
			return fault.Input(fmt.Errorf("--etcd %s: with credentials etcd must be reached by https", u))
		}
	}
	return nil
}

// coordinatorProcess is a coordinator and, when it has one, its own store.
type coordinatorProcess struct {
	*coordinator.Service
	etcd *store.Embedded // nil: etcd is elsewhere
	// besides run until their context ends: what looks after the pods, and the page.
	besides []func(context.Context)
}

// Run runs all; the store stops after the coordinator, which still writes
// while it stops.
func (c coordinatorProcess) Run(ctx context.Context) error {
	beside, stop := context.WithCancel(ctx)
	var besides sync.WaitGroup
	defer func() { stop(); besides.Wait() }()
	for _, run := range c.besides {
		besides.Go(func() { run(beside) })
	}
	if c.etcd == nil {
		return c.Service.Run(ctx)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	failed := make(chan error, 1)
	go func() {
		select {
		case err := <-c.etcd.Err():
			failed <- fmt.Errorf("etcd server: %w", err)
			cancel()
		case <-ctx.Done():
			failed <- nil
		}
	}()
	err := c.Service.Run(ctx)
	cancel()
	return errors.Join(<-failed, err, c.etcd.Close())
}

// watcher lets a coordinator serve the page, and returns what keeps it up to date: it asks the coordinator that
// leads, to which this one refers it.
func watcher(a *app.App, p *process.Process, coordinator string) func(context.Context) {
	failed := func(err error) { p.Log.Warn("the page is not kept up to date", "error", err) } // nothing depends on it
	return func(ctx context.Context) {
		c, err := a.Dial([]string{coordinator}, p.Identity)
		if err != nil {
			failed(err)
			return
		}
		defer func() { _ = c.Close() }() // nothing was sent that could be lost
		board := live.NewBoard(a.Now)
		p.ServePage(&live.Page{Board: board, Ask: c})
		go board.WatchCluster(ctx, c)
		board.WatchAlways(ctx, c, failed)
	}
}
