package kubernetes

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text"
)

func newManifestServe(a *app.App) *cobra.Command {
	var (
		s           manifest.Serving
		memory      int64 // GiB
		cache       int64 // GiB
		site        siteFlags
		secretsOnly bool
	)
	cmd := &cobra.Command{
		Use:   "serve NAME --model URL --image IMAGE",
		Short: "Print the Kubernetes manifests for serving a model",
		Long: `Print the Kubernetes manifests for serving a model.

  fathom manifest serve clicks -n ml --secrets | sh
  fathom manifest serve clicks -n ml --model s3://bucket/models --image registry.example/fathom:v1 | kubectl apply --server-side -f -

The first command creates a certificate authority in the folder ca, and puts the
servers' certificate into the secret NAME-serve-tls. The second prints a Deployment
of fathom serve with its Service, autoscaler, disruption budget and NetworkPolicy.
If --model is a model store, the pods load each new model without a restart.`,
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) (err error) {
			s.Name, s.Memory, s.TableCache = args[0], memory*gib, cache*gib
			if secretsOnly {
				return printSecrets(a, s.Name, s.Namespace, []manifest.Secret{s.Certificate()})
			}
			if s.Patches, err = site.patches(); err != nil {
				return err
			}
			objects, err := manifest.RenderServing(s)
			if err != nil {
				return fault.Input(err)
			}
			if len(s.Clients) == 0 {
				fmt.Fprintf(a.Err, "the NetworkPolicy admits requests from namespace %s only; --allow-namespace adds others\n", text.Line(s.Namespace))
			}
			return printObjects(a, objects)
		},
	}
	f := cmd.Flags()
	f.StringVar(&s.Model, "model", "", "URL of an artifact or model store; with --claim, its path below /models")
	f.StringVar(&s.Image, "image", "", "image of all containers, with a tag or digest")
	f.StringVarP(&s.Namespace, "namespace", "n", "default", "namespace of all objects")
	f.StringVar(&s.Claim, "claim", "", "PersistentVolumeClaim that holds the models, mounted at /models")
	f.StringVar(&s.EnvSecret, "env-secret", "", "secret whose keys are environment variables of the pods, such as AWS_ACCESS_KEY_ID")
	f.StringVar(&s.Secret, "secret", "", "secret with the servers' certificate (default NAME-serve-tls)")
	f.StringVar(&s.Catalog, "catalog", "", "URL of the catalog of items, or with --claim their path below /models")
	f.StringVar(&s.Encoding, "encoding", "", "encoding of a text catalog, such as windows-1252")
	f.StringVar(&s.Events, "events", "", "take labelled records at POST /v1/feedback, or events at POST /v1/events, and keep them in the folder at this URL (docs/guides/feedback.md)")
	f.StringVar(&s.EventsRedis, "events-redis", "", "URL of the Redis or Valkey server that passes events among the pods at once")
	f.DurationVar(&s.EventsFlush, "events-flush", 0, "time between two files of events or lists (default 5s)")
	f.StringSliceVar(&s.Split, "split", nil, "share the users among labels or versions, such as stable=90,current=10")
	f.StringVar(&s.SplitBy, "split-by", "", "with --split: the column with the user's id")
	f.StringVar(&s.LogRequests, "log-requests", "", "write a sample of the requests and lists to this URL")
	f.Float64Var(&s.LogSample, "log-sample", 0, "with --log-requests: the fraction of requests to log (default 0.01)")
	f.StringVar(&s.Issuer, "issuer", "", "cert-manager issuer that signs and renews the certificates of the servers and of a client: NAME, ClusterIssuer/NAME or KIND.GROUP/NAME")
	f.BoolVar(&s.Plain, "plain", false, "serve without TLS or authentication; use it behind an ingress or service mesh that provides both")
	f.IntVar(&s.Least, "least", 2, "minimum number of replicas")
	f.IntVar(&s.Most, "most", 10, "maximum number of replicas that the autoscaler may start")
	f.IntVar(&s.CPU, "cpu", 2000, "CPU request of each pod, in millicores")
	f.Int64Var(&memory, "memory", 4, "memory of each pod in GiB; without --table-cache-size it must hold two models during an update")
	f.Int64Var(&cache, "table-cache-size", 0, "keep the embedding tables on the node's disk instead of in memory, and request this many GiB of it for each pod")
	f.StringSliceVar(&s.Clients, "allow-namespace", nil, "another namespace whose pods may send requests, such as that of an ingress controller (repeatable)")
	f.BoolVar(&secretsOnly, "secrets", false, "print the commands that create the certificate and its secret, instead of the manifests")
	site.add(cmd, &s.CASecret)
	cmd.MarkFlagsMutuallyExclusive("secrets", "plain")
	return cmd
}
