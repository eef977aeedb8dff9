package models

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/predict"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/explain"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// evaluateFlags are the flags of fathom evaluate.
type evaluateFlags struct {
	predictFlags
	predict.Question
	group, metric string
	// weight is nil unless the flag is given.
	weight *string
	// agreed has the columns that replace those of the jobs in a comparison.
	agreed struct{ Weight, Group string }
}

var evaluateFormats = []string{"table", "json", "html"}

// thresholdsMax bounds --threshold, each of which takes memory in every segment.
const thresholdsMax = 10

func NewEvaluate(a *app.App) *cobra.Command {
	var f evaluateFlags
	cmd := &cobra.Command{
		Use:   "evaluate --model DIR (--data FILE... | --split SPLIT)",
		Short: "Measure a model on labelled records, by segment or against another",
		Long: `Measure a model on labelled records, by segment or against another model.

Every metric of every task comes with its 95 % confidence interval. --by measures each
value of a column apart, which need not be a feature. Known and new ids are always
measured apart. With groups, there are also the AUC and the NDCG@10 within them.

--against and --against-column give the paired difference to a second model, or to the
scores of another program. The files may be larger than memory. See docs/evaluation.md.`,
		Args:        cobra.ArbitraryArgs,
		Annotations: map[string]string{app.TakesURL: "out"},
		RunE: func(cmd *cobra.Command, args []string) error {
			f.files, f.compares = append(f.files, args...), f.Name != ""
			ending := strings.TrimPrefix(strings.ToLower(filepath.Ext(f.out)), ".")
			if !cmd.Flags().Changed("output") && slices.Contains(evaluateFormats, ending) {
				f.format = ending
			}
			if err := f.check(); err != nil {
				return fault.Input(err)
			}
			return runEvaluate(cmd.Context(), a, &f)
		},
	}
	cmd.Flags().StringVar(&f.model, "model", "", app.ModelHelp)
	cmd.Flags().StringArrayVar(&f.files, "data", nil, "file, glob, folder or URL with labelled records, or - for the standard input; repeatable, and more files may follow as arguments")
	cmd.Flags().StringVar(&f.split, "split", "", "measure on a split of the job instead: train, valid or test")
	cmd.Flags().StringVar(&f.root, "root", "", "directory or URL that file names are relative to (default the current directory)")
	cmd.Flags().StringArrayVar(&f.By, "by", nil, "`COLUMN` whose values, ranges of numbers or periods of time are measured apart (up to 4 times)")
	cmd.Flags().StringVar(&f.group, "group", "", "`COLUMN` of the groups, such as requests or users (default: that of the job)")
	cmd.Flags().Func("weight", "`COLUMN` of the sample weights, or an empty text for none (default: that of the job)", func(name string) error {
		f.weight = &name
		return nil
	})
	cmd.Flags().StringVar(&f.Name, "against", "", "`DIR` of a second model to compare with")
	cmd.Flags().StringArrayVar(&f.Scores, "against-column", nil, "`COLUMN` with the scores of another program to compare with; repeat it for each prediction of the model")
	cmd.Flags().Func("feedback-delay", "replay the records as a server with feedback would score them if each label came this `DURATION` late, such as 5m, and compare with the frozen model", func(text string) error {
		delay, err := time.ParseDuration(text)
		f.FeedbackDelay = &delay
		return err
	})
	cmd.Flags().Float64SliceVar(&f.Thresholds, "threshold", []float64{0.5}, "probabilities from which on a record counts as positive, for the precision, the recall and the F1 score")
	cmd.Flags().StringVar(&f.metric, "metric", "", "the metric in the tables of segments (default: auc, rmse or accuracy)")
	cmd.Flags().StringVar(&f.out, "out", "", "file or URL to write instead of the standard output")
	cmd.Flags().StringVarP(&f.format, "output", "o", "table", "output format: table, json or html; inferred from the extension of --out if omitted")
	f.addCatalog(cmd)
	f.reading.Add(cmd)
	f.values.add(cmd)
	return cmd
}

func (f *evaluateFlags) check() error {
	switch {
	case f.model == "":
		return errors.New("--model DIR is missing: the artifact to measure")
	case (len(f.files) == 0) == (f.split == ""):
		return errors.New("give either --data FILE or --split test")
	case !slices.Contains(evaluateFormats, f.format):
		return fmt.Errorf("-o %s: want table, json or html", f.format)
	case f.Name != "" && len(f.Scores) > 0:
		return errors.New("give either --against or --against-column")
	case f.FeedbackDelay != nil && (*f.FeedbackDelay < 0 || f.Name != "" || len(f.Scores) > 0):
		return errors.New("--feedback-delay compares with the frozen model: give a delay from 0s on, and neither --against nor --against-column")
	case len(f.By) > explain.ColumnsMax || slices.Contains(f.By, "") || len(slices.Compact(slices.Sorted(slices.Values(f.By)))) < len(f.By):
		return fmt.Errorf("--by: name at most %d different columns", explain.ColumnsMax)
	case len(f.Thresholds) > thresholdsMax || slices.ContainsFunc(f.Thresholds, func(t float64) bool { return math.IsNaN(t) || t < 0 || t > 1 }):
		return fmt.Errorf("--threshold: give at most %d probabilities, from 0 to 1", thresholdsMax)
	}
	return nil
}

func runEvaluate(ctx context.Context, a *app.App, f *evaluateFlags) (err error) {
	if err := a.BeginComputing(); err != nil {
		return err
	}
	copies, err := spool(ctx, a, f.files)
	defer func() { err = errors.Join(err, copies.remove()) }()
	if err != nil {
		return err
	}
	if f.Name != "" {
		if err := agreeOnTerms(ctx, f); err != nil {
			return err
		}
	}
	var r *report.Evaluation
	err = withPredictions(ctx, a, f, f.model, f.Columns(), func(p *predict.Predictions) error {
		answer := func(other *predict.Predictions) (err error) {
			f.Other = other
			r, err = p.Answer(ctx, &f.Question)
			return err
		}
		if f.Name == "" {
			return answer(nil)
		}
		return withPredictions(ctx, a, f, f.Name, nil, answer)
	})
	if err != nil {
		return err
	}
	if err := r.Show(f.metric); err != nil {
		return fault.Input(err)
	}
	return writeOut(ctx, a, f.out, func(to *bufio.Writer) error {
		defer a.Warn(r.Warnings...)
		return cmp.Or(writeEvaluation(to, r, f.format), to.Flush())
	})
}

// agreeOnTerms chooses the weights and the groups of a comparison, so that it does not matter which model is named first.
func agreeOnTerms(ctx context.Context, f *evaluateFlags) error {
	var weights, groups []string
	for _, location := range []string{f.model, f.Name} {
		models, release, err := openKept(ctx, trained.OpenLazily, location)
		if err != nil {
			return err
		}
		d := models.Members[0].Job.Spec.Data
		weights = append(weights, d.Weight)
		groups = append(groups, d.Group)
		if err := release(); err != nil {
			return err
		}
	}
	agreed := func(flag string, given bool, columns []string) string {
		column := slices.Max(columns) // which is not the empty one
		if !given && columns[0] != columns[1] {
			f.Warnings = append(f.Warnings, fmt.Sprintf("only one of the two models was trained with the %ss of column %q, and both are measured with them: choose with --%[1]s", flag, column))
		}
		return column
	}
	f.agreed.Weight = agreed("weight", f.weight != nil, weights)
	f.agreed.Group = agreed("group", f.group != "", groups)
	return nil
}

// withPredictions opens a model and the records to measure it on, which show some columns.
func withPredictions(ctx context.Context, a *app.App, f *evaluateFlags, location string, shown []string, use func(*predict.Predictions) error) (err error) {
	models, release, err := openKept(ctx, trained.OpenLazily, location)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, release()) }()
	if err := predict.CheckEvaluable(models); err != nil {
		return err
	}
	if hasLearned(models.Members[0].Job, f.split) {
		var remove func() error
		if models, remove, err = openMeasured(ctx, a, location, models, f.split); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, remove()) }()
	}
	d, split, err := f.data(ctx, models.Members[0].Job.Spec.Data)
	if err != nil {
		return err
	}
	if err := checkOut(ctx, a, f.out, d); err != nil {
		return err
	}
	if f.FeedbackDelay != nil {
		column, err := predict.FeedbackTime(models.Members[0].Job)
		if err != nil {
			return err
		}
		shown = append(shown, column)
	}
	if err := f.show(ctx, &d, split, shown); err != nil {
		return err
	}
	p, err := predict.New(ctx, models, d, split, predict.Options{Log: a.WarningLog(), Reported: f.split})
	if err != nil {
		return err
	}
	return errors.Join(use(p), p.Close())
}

// show makes the data read some more columns, and that of --group.
func (f *evaluateFlags) show(ctx context.Context, d *job.Data, split string, columns []string) error {
	d.Shown = columns
	d.Group = cmp.Or(f.group, f.agreed.Group, d.Group)
	d.Weight = cmp.Or(f.agreed.Weight, d.Weight)
	if f.weight != nil {
		d.Weight = *f.weight
	}
	if f.weight != nil && d.Weight != "" {
		columns = append(slices.Clone(columns), d.Weight)
	}
	switch format := job.FormatNamed(d.Format); {
	case format.Columns && f.group != "":
		return dataset.CheckColumns(ctx, *d, split, append(slices.Clone(columns), f.group))
	case format.Columns:
		return dataset.CheckColumns(ctx, *d, split, columns)
	case len(columns) > 0 || f.group != "" && (!format.Sparse() || f.group != job.QueryColumn && f.group != job.QueryFile):
		return fault.Input(fmt.Errorf("--weight, --by, --group and --against-column name columns, and format %s has none", d.Format))
	}
	return nil
}

func writeEvaluation(to io.Writer, r *report.Evaluation, format string) error {
	switch format {
	case "json":
		return app.WriteJSON(to, r)
	case "html":
		return r.WritePage(to)
	}
	_, err := fmt.Fprintln(to, strings.Join(r.Lines(), "\n"))
	return err
}
