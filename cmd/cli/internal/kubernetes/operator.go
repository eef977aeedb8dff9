package kubernetes

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/deploy/kube/operator"
	"github.com/fathom-train/fathom/deploy/kube/operator/manager"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
)

func NewOperator(a *app.App) *cobra.Command {
	var (
		kube     app.KubeFlags
		options  manager.Options
		level    app.LogLevel
		defaults string
	)
	o := &operator.Operator{Dial: a.Dial, Explain: app.ErrorText, Now: a.Now}
	cmd := &cobra.Command{
		Use:   "operator",
		Short: "Run the Kubernetes operator, which launches every TrainingJob resource",
		Long: `Run the Kubernetes operator, which launches every TrainingJob resource.

The Helm chart in deploy/chart runs this command. Afterwards, kubectl apply takes the
same job files as fathom run. See docs/operator.md.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if err = json.Unmarshal([]byte(defaults), &o.Defaults); err == nil {
				_, err = job.ParseResource("", []byte(`{"spec": {"launch": `+defaults+"}}"), nil)
			}
			if o.Defaults["publish"] != nil {
				err = errors.New("all jobs would replace each other's models: give --models instead of publish")
			}
			if err != nil {
				return fault.Input(fmt.Errorf("--defaults: %w", err))
			}
			if o.Cluster, err = kube.Connect(cmd.Context()); err != nil {
				return err
			}
			if len(options.Namespaces) == 0 {
				options.Namespaces = []string{o.Cluster.Namespace()}
			}
			options.Log = slog.New(slog.NewTextHandler(a.Err, &slog.HandlerOptions{Level: level.Level}))
			return manager.Run(cmd.Context(), o, options)
		},
	}
	kube.Add(cmd)
	level.Add(cmd)
	flags := cmd.Flags()
	flags.StringSliceVar(&options.Namespaces, "watch", nil, "namespaces whose TrainingJobs are run (default the operator's own)")
	flags.StringVar(&defaults, "defaults", "{}", "settings of spec.launch for jobs that leave them out, as JSON")
	flags.StringVar(&o.Models, "models", "", "URL of a bucket; a job without spec.launch.publish publishes to URL/NAMESPACE/NAME")
	flags.StringVar(&options.Health, "health", "", "HTTP address of /healthz (default none)")
	flags.StringVar(&options.Metrics, "metrics", "", "HTTP address of /metrics (default none)")
	flags.StringVar(&options.Lease, "lease", "fathom-operator", "name of the lease that elects the leader among operators that watch the same namespaces")
	return cmd
}
