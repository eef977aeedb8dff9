package models

import (
	"context"
	"fmt"
	"math"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

func NewSearch(a *app.App) *cobra.Command {
	var o app.Output
	explain := &cobra.Command{
		Use:   "explain RESULT.json",
		Short: "Explain the embedding dimension that a search chose for each field",
		Long: `Explain the embedding dimension that a search chose for each field.

RESULT.json is the file that fathom run wrote, its working directory, or the URL that
fathom launch published to. After --budget, the output has the frontier and every
field with its dimension, also the removed ones (docs/budgets.md). -o json has these
fields after any search. After spec.search, the text shows for each field:

  - the chosen dimension, share of rows and precision;
  - its effective rank in the supernet, which estimates how many dimensions the
    embeddings really use (the exponential of the entropy of their spectrum);
  - what the model would lose with the next smaller choice, and gain with the
    next larger one.

The tables show how validation AUC and log loss change when a single field is
reduced, for the reductions that the search evaluated. Row level 1 is the smallest
share of rows that it tried.

For generated data, the output also compares the chosen dimensions with the true
("planted") ones. For the experimental strategy ihas, it lists the size of each
cluster of records and the dimensions that the cluster uses.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return explainSearch(cmd.Context(), a, o, args[0]) },
	}
	o.Add(explain)
	return app.ParentOf(&cobra.Command{Use: "search", Short: "Inspect the result of an embedding dimension search"}, explain)
}

func explainSearch(ctx context.Context, a *app.App, o app.Output, path string) error {
	if w, err := trained.Resolve(ctx, path); w.Pointer == nil && w.Home != "" {
		path = checkpoint.Join(w.Home, report.ResultFile)
	} else if err == nil { // else it names the file, or reading it says what is wrong
		if path, err = artifact.Locate(ctx, w.Single); err != nil {
			return fault.Input(err)
		}
		path = checkpoint.Join(path, report.ResultFile)
	}
	r, err := report.Read(ctx, path)
	if err != nil {
		return fault.Input(err)
	}
	searched := r.Search != nil && r.Search.Best != nil
	if !searched && r.Frontier == nil && r.Budget == nil {
		return fault.Input(fmt.Errorf("%s is the result of a job without a search: train with --budget auto to get one", path))
	}
	if o == app.OutputJSON {
		fields := r.ChosenFields()
		if len(fields) == 0 {
			return fault.Input(fmt.Errorf("%s lists no fields, because a cluster lists at most %d: train with fathom run", path, frontier.StatusFields))
		}
		return app.WriteJSON(a.Out, map[string]any{"job": r.Job, "fields": fields, "frontier": r.Frontier, "budget": r.Budget})
	}
	if searched {
		a.PrintLines(r.ExplainSearch())
	}
	if lines := report.SmallLines(r.Budget, r.Frontier, math.MaxInt); len(lines) > 0 {
		a.PrintLines(lines[1:])
	}
	return nil
}
