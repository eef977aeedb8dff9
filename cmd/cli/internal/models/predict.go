package models

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/predict"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
)

// predictFlags are the flags of fathom predict.
type predictFlags struct {
	model, split, root, out, format, part string
	files, keep, background, tables       []string
	reading                               app.ReadFlags
	values                                valueFlags
	allowEmpty                            []string
	escapeFormulas, explain, forceCatalog bool
	// compares says that a second model may be the one to read a file of --catalog.
	compares bool
}

var predictFormats = []string{"csv", "json", "parquet", "arrow"}

func NewPredict(a *app.App) *cobra.Command {
	var f predictFlags
	cmd := &cobra.Command{
		Use:   "predict --model DIR (--data FILE... | --split SPLIT)",
		Short: "Score records with an exported model",
		Long: `Score records with an exported model (batch inference).

DIR is an artifact, a model store, or the working directory of fathom run or tune. A
tuning stands for its ensemble, if it has one. The model's checksums are verified
first. FILE needs the columns that the model's fields read; labels are optional.
--split scores a split of the model's job instead, and checks that the metrics are
bit-identical to those reported in training. For the model of an event log, FILE needs
only the ids of the users and the items. In place of a side table's columns, it needs
only the table's key.

The output has one line per record, in the order of the files: the columns named by
--keep, the probability of label 1, and the label if there is one. A summary follows on
standard error, or in the output with -o json: AUC, log loss, and the share of values
that did not occur in training. A model with tasks has a column for each of their outputs.

--explain adds the contribution of every input column. The contributions and the base
value add up to the logit of the prediction; see docs/evaluation.md.

--part I/N scores one of N parts of the input, so that N machines can share the work;
see docs/scaling.md. The outputs of parts 0 to N-1 have all records, in their order.`,
		Args:        cobra.ArbitraryArgs,
		Annotations: map[string]string{app.TakesURL: "out"},
		RunE: func(cmd *cobra.Command, args []string) error {
			f.files = append(f.files, args...)
			if err := f.formatByName(cmd, predictFormats...); err != nil {
				return err
			}
			return runPredict(cmd.Context(), a, &f)
		},
	}
	cmd.Flags().StringVar(&f.model, "model", "", app.ModelHelp)
	cmd.Flags().StringArrayVar(&f.files, "data", nil, "file, glob, folder or URL to score, or - for the standard input; repeatable, and more files may follow as arguments")
	cmd.Flags().StringVar(&f.split, "split", "", "score a split of the job instead: train, valid or test")
	cmd.Flags().StringVar(&f.root, "root", "", "directory or URL that file names are relative to (default the current directory)")
	cmd.Flags().StringVar(&f.out, "out", "", "file or URL to write instead of the standard output")
	cmd.Flags().StringVarP(&f.format, "output", "o", "csv", "output format: csv, json, parquet or arrow; inferred from the extension of --out if omitted")
	cmd.Flags().StringSliceVar(&f.keep, "keep", nil, "input columns to copy to the output, such as an id")
	cmd.Flags().StringVar(&f.part, "part", "", "score only part I of N, written I/N and counted from 0: a share of the files, or of the records if there are fewer than N files")
	cmd.Flags().BoolVar(&f.explain, "explain", false, "add the Shapley value of every input column; a record then costs about 2,000 predictions")
	cmd.Flags().StringArrayVar(&f.background, "background", nil, "`FILE` with typical records for --explain to compare with, of which it takes 32 (default: one record of missing values)")
	cmd.Flags().StringArrayVar(&f.allowEmpty, "allow-empty", nil, "`COLUMN` that may have no value in any record, although training mostly had one, or * for all (repeatable)")
	f.addEscapeFormulas(cmd)
	f.addCatalog(cmd)
	f.reading.Add(cmd)
	f.values.add(cmd)
	return cmd
}

func (f *predictFlags) addCatalog(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.tables, "catalog", nil, "`FILE`, glob, folder or URL with a newer version of one of the model's side tables (repeatable; default: the tables of its training)")
	f.addForceCatalog(cmd)
}

func (f *predictFlags) addForceCatalog(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.forceCatalog, "force-catalog", false, app.ForceCatalogHelp)
}

func (f *predictFlags) addEscapeFormulas(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.escapeFormulas, "escape-formulas", false, "in CSV, put an apostrophe before all values that begin like a formula, such as =1+1, and not only before those that call something")
}

// formatByName takes the output's format from the ending of its file, where that names one.
func (f *predictFlags) formatByName(cmd *cobra.Command, formats ...string) error {
	ending := strings.TrimPrefix(strings.ToLower(filepath.Ext(f.out)), ".")
	switch {
	case cmd.Flags().Changed("output"):
	case slices.Contains(formats, ending):
		f.format = ending
	case slices.Contains([]string{"parquet", "arrow", "json"}, ending):
		return fault.Input(fmt.Errorf("--out %s: the output is %s", f.out, strings.Join(formats, " or ")))
	}
	return nil
}

func (f *predictFlags) check() error {
	switch {
	case f.model == "":
		return errors.New("--model DIR is missing: the artifact to score with")
	case len(f.files) == 0 && f.split == "":
		return errors.New("nothing to score: give --data FILE or --split test")
	case len(f.files) > 0 && f.split != "":
		return errors.New("give either --data or --split")
	case len(f.keep) > 0 && f.split != "":
		return errors.New("--keep needs --data: splits of the job are scored without their other columns")
	case len(f.background) > 0 && !f.explain:
		return errors.New("--background needs --explain")
	case len(f.tables) > 0 && f.split != "":
		return errors.New("--catalog needs --data: splits of the job are scored with the side tables of its training")
	case f.part != "" && f.split != "":
		return errors.New("--part needs --data")
	case !slices.Contains(predictFormats, f.format):
		return fmt.Errorf("-o %s: want csv or json, or parquet or arrow", f.format)
	}
	return nil
}

// partsMax keeps a number of records times that of the parts far from overflowing.
const partsMax = 1_000_000

// share parses --part.
func (f *predictFlags) share() (job.Share, error) {
	i, n, _ := strings.Cut(cmp.Or(f.part, "0/1"), "/")
	number, err := strconv.Atoi(i)
	of, _ := strconv.Atoi(n)
	if err != nil || number < 0 || number >= of || of > partsMax {
		return job.Share{}, fault.Input(fmt.Errorf("--part %s: want I/N with I from 0 to N-1 and N at most %d, such as 0/8 for the first of eight parts", f.part, partsMax))
	}
	return job.Share{Number: number, Of: of}, nil
}

func runPredict(ctx context.Context, a *app.App, f *predictFlags) (err error) {
	if err := f.check(); err != nil {
		return fault.Input(err)
	}
	part, err := f.share()
	if err != nil {
		return err
	}
	if (f.format == "parquet" || f.format == "arrow") && (f.out == "" || f.out == "-") && app.IsTerminal(a.Out) {
		return fault.Input(fmt.Errorf("-o %s is binary, and the output is a terminal: give --out FILE", f.format))
	}
	if err := a.BeginComputing(); err != nil {
		return err
	}
	model, release, err := openKept(ctx, trained.OpenLazily, f.model)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, release()) }()
	copies, err := spool(ctx, a, f.files)
	defer func() { err = errors.Join(err, copies.remove()) }()
	if err != nil {
		return err
	}
	d, split, err := f.data(ctx, model.Members[0].Job.Spec.Data)
	if err != nil {
		return err
	}
	if err := checkOut(ctx, a, f.out, d, f.background...); err != nil {
		return err
	}
	background, err := f.backgroundData(ctx, model.Members[0].Job.Spec.Data)
	if err != nil {
		return err
	}
	kept := cmp.Or(residentOf(ctx), &resident{})
	o := predict.Options{Format: f.format, Keep: f.keep, Formulas: predict.Formulas{Escape: f.escapeFormulas}, Part: part,
		Reported: f.split, Explain: f.explain, Background: background, Log: a.WarningLog(), Before: kept.scorer}
	o.RefusesEmpty, o.AllowEmpty = f.split == "", f.allowEmpty
	if d.Events != nil && f.split == "" {
		o.Complete = func(ctx context.Context, d job.Data) (job.Data, string, error) {
			return complete(ctx, f.model, d, &copies)
		}
	}
	scorer, err := predict.New(ctx, model, d, split, o)
	if err != nil {
		return err
	}
	kept.scorer = scorer
	defer func() { err = errors.Join(err, scorer.Close()) }()
	if err := writeOut(ctx, a, f.out, func(to *bufio.Writer) error { return scorer.Write(ctx, to) }); err != nil {
		return err
	}
	if f.format != "json" {
		for _, l := range scorer.Summary() {
			fmt.Fprintln(a.Err, text.Lines(l))
		}
	}
	a.Warn(scorer.Warnings()...)
	return nil
}

// data describes the records to score and names the split they are in.
func (f *predictFlags) data(ctx context.Context, d job.Data) (_ job.Data, split string, err error) {
	if !slices.Contains([]string{"", ".", ","}, f.reading.Decimal) {
		return d, "", fault.Input(fmt.Errorf("--decimal %s: want a point or a comma", f.reading.Decimal))
	}
	if d.Root, err = bucket.Absolute(f.root); err != nil {
		return d, "", err
	}
	own := d
	if len(f.tables) > 0 {
		var unused []string
		if d, unused, err = dataset.WithNewerTables(ctx, d, f.tables); err != nil {
			return d, "", err
		}
		if len(unused) > 0 && !f.compares {
			return d, "", dataset.NoSideTable(unused[0])
		}
	}
	if f.split != "" {
		return d, f.split, nil
	}
	if d.Format == job.FormatSynthetic {
		return d, "", fault.Input(errors.New("the model was trained on generated data, which have no files: use --split test"))
	}
	d = d.ToScore(f.files).AsPairs()
	d.MaxBadRecords = 0 // every record gets its line
	f.values.apply(&d)
	f.reading.Apply(&d)
	if f.reading.Format == "" && f.reading.Delimiter == "" {
		d, err = dataset.Fit(ctx, d)
		d.Quotes, d.Decimal = cmp.Or(f.reading.Quotes, d.Quotes), cmp.Or(f.reading.Decimal, d.Decimal)
	}
	if err != nil || len(f.tables) == 0 {
		return d, "test", err
	}
	faults, err := dataset.Replacement{Forced: f.forceCatalog, Readers: []job.Data{own}}.OfData(ctx, own, d)
	return d, "test", cmp.Or(err, faults.Err())
}

// backgroundData describes the files of --background, or is nil.
func (f predictFlags) backgroundData(ctx context.Context, of job.Data) (*job.Data, error) {
	if len(f.background) == 0 {
		return nil, nil
	}
	f.files, f.split = f.background, ""
	d, _, err := f.data(ctx, of)
	return &d, err
}
