package models

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/predict"
	"github.com/fathom-train/fathom/cmd/internal/serve"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// recommendFlags are the flags of fathom recommend.
type recommendFlags struct {
	predictFlags
	query            engine.Query
	catalog, filter  []string
	seen, boosts     []string
	rank             string
	similar, measure bool
}

func NewRecommend(a *app.App) *cobra.Command {
	var f recommendFlags
	cmd := &cobra.Command{
		Use:   "recommend --model DIR [--catalog FILE] --data FILE...",
		Short: "Find the best items of a catalog for each user",
		Long: `Find the best items of a catalog for each user, with a two-tower model.

The catalog has one record for each item, and the data have one for each user, with
the user's fields and history. The search is exact. Items of the history are left
out, unless the model's task allows repeats.

The model of an event log has its own catalog. Its data need only the log's user
column, or hist_item instead of the stored history (docs/event-logs.md).

With --rank, a ranking model scores the best candidates and decides their order. It
takes the item's columns from the catalog, and all others from the data.

CSV has one line for each recommended item, and JSON one for each user. See
docs/retrieval.md.`,
		Args:        cobra.ArbitraryArgs,
		Annotations: map[string]string{app.TakesURL: "out"},
		RunE: func(cmd *cobra.Command, args []string) error {
			f.files = append(f.files, args...)
			if err := f.formatByName(cmd, "csv", "json"); err != nil {
				return err
			}
			if err := f.check(); err != nil {
				return fault.Input(err)
			}
			return retrieve(cmd.Context(), a, &f.predictFlags, f.catalog, f.write)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.model, "model", "", "the two-tower model: "+app.ModelHelp)
	flags.StringArrayVar(&f.catalog, "catalog", nil, "file, glob, folder or URL with the items (repeatable)")
	f.addForceCatalog(cmd)
	flags.StringArrayVar(&f.files, "data", nil, "file, glob, folder or URL with the users, or - for the standard input; repeatable, and more files may follow as arguments")
	flags.IntVarP(&f.query.K, "top", "k", 10, "how many items each user gets")
	flags.StringSliceVar(&f.query.Exclude, "exclude", nil, "ids of items that nobody gets")
	flags.StringArrayVar(&f.filter, "filter", nil, "COLUMN=VALUE: only items with this value, or with 'price=< 20' and 'color=!= red' those that pass; repeat it for more columns, or for alternatives in one")
	flags.StringArrayVar(&f.boosts, "boost", nil, `favor some items, such as '{"filter": {"brand": "acme"}, "by": 2}' (repeatable)`)
	flags.StringToIntVar(&f.query.Limit, "limit", nil, "COLUMN=N: at most N items of a list share a value, such as a brand")
	flags.IntVar(&f.query.Offset, "offset", 0, "how many items come before each list, on earlier pages")
	flags.StringSliceVar(&f.query.Like, "item", nil, "ids of items, such as those of a cart: each user gets the items that go with them")
	flags.StringSliceVar(&f.seen, "seen", nil, "the items of a user's history: exclude, allow, only, or the actions whose items are left out (default: allow if the task has repeats, else exclude)")
	flags.IntVar(&f.query.Explore, "explore", 0, "with the model of an event log: how many of the last places go to new items")
	flags.BoolVar(&f.similar, "similar", false, "the data have items instead of users: find the most similar ones")
	flags.BoolVar(&f.measure, "measure", false, "the data also have the item that each user chose next: write the recall and NDCG of the lists, with --rank before and after ranking")
	cmd.MarkFlagsMutuallyExclusive("similar", "measure")
	cmd.MarkFlagsMutuallyExclusive("similar", "item")
	flags.StringVar(&f.rank, "rank", "", "directory or URL of a ranking model that reorders the candidates")
	flags.IntVar(&f.query.Candidates, "candidates", 0, "with --rank: how many candidates it scores (default 100)")
	flags.StringVar(&f.query.Output, "rank-by", "", "with --rank: the task that decides the order (default the first)")
	flags.StringSliceVar(&f.keep, "keep", nil, "input columns to copy to the output, such as the user's id")
	flags.StringVar(&f.root, "root", "", "directory or URL that file names are relative to (default the current directory)")
	flags.StringVar(&f.out, "out", "", "file or URL to write instead of the standard output")
	flags.StringVarP(&f.format, "output", "o", "csv", "output format: csv or json (one object per line); inferred from the extension of --out if omitted")
	f.addEscapeFormulas(cmd)
	f.reading.Add(cmd)
	f.values.add(cmd)
	return cmd
}

// check also completes the query.
func (f *recommendFlags) check() error {
	switch q := &f.query; {
	case f.model == "" || len(f.files) == 0:
		return errors.New("name the model, the items and the users: fathom recommend --model DIR --catalog FILE --data FILE")
	case f.format != "csv" && f.format != "json":
		return fmt.Errorf("-o %s: want csv or json", f.format)
	case f.rank != "":
		q.Candidates = cmp.Or(q.Candidates, engine.DefaultCandidates(q.K))
	case q.Candidates != 0 || q.Output != "":
		return errors.New("--candidates and --rank-by need --rank DIR")
	}
	serve.SetSeen(&f.query, f.seen)
	for _, text := range f.boosts {
		boost, err := serve.ParseBoost(text)
		if err != nil {
			return fmt.Errorf("--boost: %w", err)
		}
		f.query.Boosts = append(f.query.Boosts, boost)
	}
	f.query.Filter = map[string][]string{}
	for _, text := range f.filter {
		column, value, ok := strings.Cut(text, "=")
		if !ok {
			return fmt.Errorf("--filter %s: want COLUMN=VALUE", text)
		}
		f.query.Filter[column] = append(f.query.Filter[column], value)
	}
	return nil
}

func (f *recommendFlags) write(ctx context.Context, r *predict.Retrieval, to *bufio.Writer) (err error) {
	if f.rank != "" {
		var release func() error
		if r.Ranker, release, err = openKept(ctx, engine.Open, f.rank); err != nil {
			return err
		}
		defer release() // read only
	}
	text := engine.CatalogText{Delimiter: f.reading.Delimiter, Quotes: f.reading.Quotes, Decimal: f.reading.Decimal, Encoding: f.reading.Encoding}
	r.Model.Replacing = func() dataset.Replacement { return dataset.Replacement{Forced: f.forceCatalog} }
	if err := cmp.Or(residentOf(ctx), &resident{}).loadCatalog(ctx, r.Model, r.Data.Root, f.catalog, text); err != nil {
		return err
	}
	if warning := r.Model.Catalog.Warning(); warning != "" {
		r.Warnings = append(r.Warnings, warning)
	}
	if r.Similar = f.similar; f.measure {
		return r.WriteRecall(ctx, to, f.query)
	}
	return r.WriteItems(ctx, to, f.query)
}

// retrieve opens a two-tower model, the data and the output for write, which may also read a catalog.
func retrieve(ctx context.Context, a *app.App, f *predictFlags, catalog []string, write func(context.Context, *predict.Retrieval, *bufio.Writer) error) (err error) {
	if err := a.BeginComputing(); err != nil {
		return err
	}
	r := &predict.Retrieval{Keep: f.keep, Format: f.format, Formulas: predict.Formulas{Escape: f.escapeFormulas}}
	var release func() error
	if r.Model, release, err = openKept(ctx, engine.Open, f.model); err != nil {
		return err
	}
	defer release() // read only
	copies, err := spool(ctx, a, f.files)
	defer func() { err = errors.Join(err, copies.remove()) }()
	if err = cmp.Or(err, r.Model.Retrieves()); err != nil {
		return err
	}
	if r.Data, _, err = f.data(ctx, r.Model.Data); err != nil {
		return err
	}
	if err := checkOut(ctx, a, f.out, r.Data, catalog...); err != nil {
		return err
	}
	if err := writeOut(ctx, a, f.out, func(to *bufio.Writer) error { return write(ctx, r, to) }); err != nil {
		return err
	}
	fmt.Fprintf(a.Err, "%s: %s records\n", r.Model.Name, show.Grouped(r.Records))
	if r.Strangers > 0 {
		fmt.Fprintf(a.Err, "%s of them got popular items, because the model knows neither their id nor an item of their history\n", show.Grouped(r.Strangers))
	}
	if r.Unmatched > 0 {
		a.Warnf("in %s records, %s", show.Grouped(r.Unmatched), r.Model.StrangerWarning())
	}
	a.Warn(r.Warnings...)
	a.Warn(r.Unfilled.Warning(r.Model))
	return nil
}
