package processes

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/process"
	"github.com/fathom-train/fathom/cmd/internal/process/scheduling"
	"github.com/fathom-train/fathom/cmd/internal/serve"
	"github.com/fathom-train/fathom/cmd/internal/serve/intake"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"
)

func NewServe(a *app.App) *cobra.Command {
	var (
		f        processFlags
		cfg      serve.Config
		models   []string
		plain    bool
		realtime bool
	)
	cmd := &cobra.Command{
		Use:   "serve --model DIR",
		Short: "Serve a model's predictions over HTTP and gRPC",
		Long: `Serve a model's predictions over HTTP and gRPC.

  fathom serve --model run/artifact
  curl localhost:8080/v1/predict -d '{"records": [{"user": 17, "page": "home"}]}'

DIR is the directory or URL of an artifact, as written by fathom run or fathom
export, or of a model store, as written by --publish. From a store, each new model
is loaded without a restart. fathom store rolls back and labels its versions. With
--model STORE/LABEL, the labelled version answers instead of the newest.

The keys of a record are the column names of the training data. Predictions are
bit-identical to those of fathom predict. Clients of Triton, KServe, Seldon and
TensorFlow Serving's REST API also work.

Without --credentials or --plain, only localhost can connect. See docs/serving.md.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := app.CheckCPU(); err != nil {
				return err
			}
			if len(models) == 0 {
				return fault.Input(errors.New("--model DIR is missing: name the artifact or model store to serve"))
			}
			if cfg.Versions < 1 {
				return fault.Input(fmt.Errorf("--versions %d: want at least 1", cfg.Versions))
			}
			if len(cfg.LogKeep) > 0 && cfg.LogRequests == "" {
				return fault.Input(errors.New("--log-keep needs --log-requests DIR"))
			}
			if cfg.SplitBy != "" && len(cfg.Split) == 0 {
				return fault.Input(errors.New("--split-by needs --split"))
			}
			if cfg.Events.Folder == "" && cfg.Events != intake.Defaults {
				return fault.Input(errors.New("--events-redis, --events-flush, --events-max and --events-rate need --events FOLDER"))
			}
			for _, m := range models {
				from, err := modelFlag(m)
				if err != nil {
					return fault.Input(err)
				}
				cfg.Models = append(cfg.Models, from)
			}
			addresses := []string{cfg.Listen, cfg.GRPC}
			if plain {
				f.security.Insecure, f.security.Anywhere = true, true
			} else if f.security.Dir == "" && os.Getenv(app.CredentialsEnv) == "" {
				if i := slices.IndexFunc(addresses, func(a string) bool { return !app.Loopback(a) }); i >= 0 {
					return fault.Input(fmt.Errorf("%s is reachable from other machines: give --credentials DIR (fathom certs makes one), or --plain if a proxy in front of the server terminates TLS", addresses[i]))
				}
				f.security.Insecure, cfg.Local = true, true
			}
			return runProcess(cmd.Context(), a, identity.Serve, &f, addresses, func(p *process.Process) (process.Component, []string, error) {
				cfg.Identity, cfg.Registry, cfg.Log = p.Identity, p.Registry, p.Log
				if warning := app.SlowCPU(); warning != "" {
					p.Log.Warn(warning)
				}
				s, err := serve.New(cmd.Context(), cfg)
				if err != nil {
					return nil, nil, err
				}
				scheduling.Calm()
				if realtime {
					if err := scheduling.RealTime(); err != nil {
						p.Log.Warn("--realtime is not permitted, so the server runs at normal priority", "error", err)
					}
				}
				http, grpc := s.Addresses()
				return s, []string{"http", http, "grpc", grpc}, nil
			})
		},
	}
	f.addNamed(cmd, "server", "serve")
	cmd.Flags().StringArrayVar(&models, "model", nil, app.ModelHelp+"; NAME=DIR sets the name that requests use (repeatable)")
	cmd.Flags().BoolVar(&cfg.Wait, "wait", false, "wait for the first model of a store instead of failing; until then /readyz reports not ready")
	cmd.Flags().StringVar(&cfg.Decimal, "decimal", "", "decimal separator of a csv or tsv catalog: . or ,")
	cmd.Flags().StringVar(&cfg.Encoding, "encoding", "", "encoding of a text catalog, such as windows-1252")
	cmd.Flags().StringArrayVar(&cfg.Catalog, "catalog", nil, "file, glob, folder or URL with the items to recommend, or whose columns a request for scores may leave out, such as a newer side table; it is read again whenever it changes (repeatable)")
	cmd.Flags().BoolVar(&cfg.ForceCatalog, "force-catalog", false, app.ForceCatalogHelp)
	cmd.Flags().StringVar(&cfg.Events.Folder, "events", "", "take labelled records at POST /v1/feedback, or events at POST /v1/events, and keep them in this directory or URL, which servers and a follower share (docs/guides/feedback.md)")
	cmd.Flags().StringVar(&cfg.Events.Redis, "events-redis", "", "also pass events to other servers at once, through Redis or Valkey at this URL; $"+intake.PasswordEnv+" may have its password")
	cmd.Flags().DurationVar(&cfg.Events.Flush, "events-flush", intake.Defaults.Flush, "longest wait for the file of events that are not sent as durable, which is what a crash can lose")
	cmd.Flags().IntVar(&cfg.Events.Max, "events-max", intake.Defaults.Max, "how many events or labelled records that the model lacks are kept in memory")
	cmd.Flags().IntVar(&cfg.Events.Rate, "events-rate", intake.Defaults.Rate, "how many events or labelled records are taken in a second")
	cmd.Flags().StringSliceVar(&cfg.Split, "split", nil, "share the users among versions or labels, in percent, such as stable=90,current=10 or ranker/stable=90,ranker/current=10")
	cmd.Flags().StringVar(&cfg.SplitBy, "split-by", "", "with --split: the column with the user's id (default: that of the event log, or user)")
	cmd.Flags().StringVar(&cfg.Listen, "listen", "127.0.0.1:8080", "address to listen on for HTTP")
	cmd.Flags().StringVar(&cfg.GRPC, "grpc", "127.0.0.1:8081", "address to listen on for gRPC")
	cmd.Flags().DurationVar(&cfg.Linger, "linger", 0, "at shutdown, report not ready but keep answering for this long, so that a load balancer can stop sending requests")
	cmd.Flags().StringVar(&cfg.LogRequests, "log-requests", "", "write a sample of the requests and lists to this directory or URL as Parquet files, for use as training data")
	cmd.Flags().Float64Var(&cfg.LogShare, "log-sample", 0.01, "with --log-requests: the fraction of requests to log")
	cmd.Flags().StringSliceVar(&cfg.LogKeep, "log-keep", nil, "with --log-requests: also log this column, which the model does not read, such as an impression id (repeatable)")
	cmd.Flags().StringVar(&cfg.TableCache, "table-cache", "", "map the embedding tables from files in this directory on a local disk, so that they need not fit into memory; servers may share it")
	cmd.Flags().IntVar(&cfg.Versions, "versions", 1, "how many recent versions of a model store to serve; labelled versions are always served")
	cmd.Flags().BoolVar(&realtime, "realtime", false, "run at real-time priority, for lower latency at the cost of other processes (needs root or SYS_NICE)")
	cmd.Flags().BoolVar(&plain, "plain", false, "accept requests from anywhere without TLS or authentication; use it behind a proxy that provides both")
	cmd.MarkFlagsMutuallyExclusive("credentials", "plain")
	return cmd
}

// named matches NAME=DIR. URLs and paths have a slash or colon before any equals sign.
var named = regexp.MustCompile(`^[A-Za-z0-9_.-]+=.`)

// modelFlag splits NAME=DIR; a DIR alone has the name of its job.
func modelFlag(text string) (serve.Source, error) {
	name, location, cut := strings.Cut(text, "=")
	switch {
	case named.MatchString(text):
		return serve.Source{Name: name, Location: location}, nil
	case cut && !strings.ContainsAny(name, "/?"):
		return serve.Source{}, fmt.Errorf("--model %q: want NAME=DIR, and a name of letters, digits, dots, dashes and underscores", text)
	}
	return serve.Source{Location: text}, nil
}
