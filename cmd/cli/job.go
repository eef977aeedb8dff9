package cli

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/deploy/kube/request"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/explain"
)

func newJob(a *app.App) *cobra.Command {
	return app.ParentOf(&cobra.Command{
		Use:   "job",
		Short: "Check and explain job files, without running anything",
	}, newJobValidate(a), newJobExplain(a), newJobPropose(a), newJobSchema(a))
}

func newJobValidate(a *app.App) *cobra.Command {
	var (
		sets []string
		o    app.Output
	)
	cmd := &cobra.Command{
		Use:   "validate JOB.yaml",
		Short: "Check a job file and print its digest",
		Long: `Check a job file and print its digest. Two jobs with the same digest train the same
model from the same data. Each error is printed on a line of its own, with its
position in the file.`,
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			j, err := a.LoadJob(args[0], sets)
			if err != nil {
				return err
			}
			if o == app.OutputJSON {
				return app.WriteJSON(a.Out, map[string]string{"job": j.Metadata.Name, "spec_digest": j.Digest()})
			}
			_, err = fmt.Fprintf(a.Out, "%s: job %s is valid, digest %s\n", args[0], j.Metadata.Name, j.Digest())
			return err
		},
	}
	app.AddSets(cmd, &sets)
	o.Add(cmd)
	return cmd
}

func newJobExplain(a *app.App) *cobra.Command {
	var (
		sets      []string
		size      job.Size
		cpu       int
		serverCPU int
		network   bool
		o         app.Output
	)
	cmd := &cobra.Command{
		Use:   "explain JOB.yaml",
		Short: "Print a job with all defaults, and estimate its steps, its parameters and the cluster it needs",
		Args:  cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if o == app.OutputJSON && (network || size != job.Size{} || cpu != 0 || serverCPU != 0) {
				return fault.Input(errors.New("-o json prints only the job: leave out --network, --rows, --waiting, --train-rows, --worker-cpu and --server-cpu"))
			}
			if cpu < 0 {
				return fault.Input(fmt.Errorf("--worker-cpu %d: must not be negative", cpu))
			}
			if serverCPU < 0 {
				return fault.Input(fmt.Errorf("--server-cpu %d: must not be negative", serverCPU))
			}
			if err := request.CheckSize(size); err != nil {
				return err
			}
			j, given, err := a.LoadGiven(args[0], sets)
			if err != nil {
				return err
			}
			if o == app.OutputJSON {
				return app.WriteJSON(a.Out, json.RawMessage(j.JSON()))
			}
			if network {
				return explain.Network(a.Out, j, size.Records)
			}
			if size, err = request.WithCores(j, size, cpu, serverCPU); err != nil {
				return err
			}
			return explain.Write(a.Out, j, given, size)
		},
	}
	app.AddSets(cmd, &sets)
	cmd.Flags().BoolVar(&network, "network", false, "print only the model, as a list of blocks that you can edit")
	cmd.Flags().Int64Var(&size.Records, "train-rows", 0, "number of training records, if known (not needed for synthetic data)")
	cmd.Flags().Int64Var(&size.IDs, "rows", 0, "number of embedding rows, if known (fathom data inspect counts them)")
	cmd.Flags().Int64Var(&size.Waiting, "waiting", 0, "number of values that min_count leaves without a row, if known (fathom data inspect counts them)")
	cmd.Flags().IntVar(&cpu, "worker-cpu", 0, "CPU of a worker for the estimates of time, in thousandths of a processor (default what fathom launch requests)")
	cmd.Flags().IntVar(&serverCPU, "server-cpu", 0, "the same for a parameter server")
	o.Add(cmd)
	return cmd
}

func newJobPropose(a *app.App) *cobra.Command {
	var f app.JobFlags
	var o app.Output
	cmd := &cobra.Command{
		Use:   "propose SHORT.yaml",
		Short: "Print the job that fills in a short one, as fathom infers it from the data",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			f.Follow = f.Publish != ""
			s, err := a.SourceFor(args[0], nil, &f)
			if err != nil {
				return err
			}
			if s.Proposal == nil {
				return fault.Input(errors.New("this job has an apiVersion, so nothing is guessed for it: fathom job explain shows its defaults"))
			}
			if err := s.KeepGuesses(cmd.Context(), f.Publish); err != nil {
				return err
			}
			if o == app.OutputJSON {
				return app.WriteLine(a.Out, map[string]string{"proposal": string(s.Proposal)})
			}
			_, err = a.Out.Write(s.Proposal)
			return err
		},
	}
	cmd.Flags().StringVar(&f.Publish, "publish", "", "model store of a follower, which keeps the schema that was first inferred")
	o.Add(cmd)
	return cmd
}

func newJobSchema(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON Schema of job files, for editors",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			_, err := a.Out.Write(job.JSONSchema())
			return err
		},
	}
}
