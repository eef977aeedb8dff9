package cluster

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/train/hashes"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/identity"
)

func NewHash(a *app.App) *cobra.Command {
	var (
		f    app.ControlFlags
		run  string
		job  string
		step int64
	)
	cmd := &cobra.Command{
		Use:   "hash",
		Short: "Print the model hash after a step",
		Long: `Print the model hash after a step, for the whole model and for each table.

Two models with the same hash are bit-identical, whatever clusters trained them. The
servers keep the hash of every step until the next job begins. A local run saves the
hashes in its working directory, which you name with --run.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if run != "" {
				h, err := hashes.Read(run)
				if err != nil {
					return err
				}
				return printHash(a, h, step, f.Output)
			}
			return a.WithIdentity(&f, func(c control.API, self *identity.Source) error {
				h, err := hashes.Collect(cmd.Context(), c, self, job)
				if err != nil {
					return err
				}
				return printHash(a, h, step, f.Output)
			})
		},
	}
	f.Add(cmd)
	cmd.Flags().StringVar(&job, "job", "", "name of the job (default the newest)")
	cmd.Flags().Int64Var(&step, "step", -1, "the step (default the last one)")
	cmd.Flags().StringVar(&run, "run", "", "working directory of a run, instead of a cluster")
	return cmd
}

func printHash(a *app.App, h *hashes.History, step int64, out app.Output) error {
	j, err := h.At(step)
	if err != nil {
		return err
	}
	if out == app.OutputJSON {
		return app.WriteJSON(a.Out, j)
	}
	fmt.Fprintf(a.Out, "step %d: %s\n", j.Step, j.StateHash)
	for _, t := range slices.Sorted(maps.Keys(j.Tables)) {
		fmt.Fprintf(a.Out, "  %s  %s\n", j.Tables[t], t)
	}
	return nil
}

func NewDiff(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use:   "diff RUN_A RUN_B",
		Short: "Find the first step at which two runs differ",
		Long: `Find the first step at which two runs differ, and the tables and shards that do.

RUN_A and RUN_B are the working directories of two local runs. Tables can always be
compared. Shards are compared only if both runs have the same key ranges.`,
		Args: cobra.ExactArgs(2),
		RunE: func(_ *cobra.Command, args []string) error {
			x, err := hashes.Read(args[0])
			if err != nil {
				return err
			}
			y, err := hashes.Read(args[1])
			if err != nil {
				return err
			}
			text, same, err := hashes.Compare(x, y)
			if err != nil {
				return err
			}
			if !same {
				return errors.New(text)
			}
			fmt.Fprintln(a.Out, text)
			return nil
		},
	}
}
