package models

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/diagnose"
	"github.com/fathom-train/fathom/cmd/internal/schema"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// diagnoseFlags are the flags of fathom diagnose.
type diagnoseFlags struct {
	models         []string
	label, average string
	rows           int64
	records        predictFlags // which records, and how they are read
	output         app.Output
}

func NewDiagnose(a *app.App) *cobra.Command {
	var f diagnoseFlags
	cmd := &cobra.Command{
		Use:   "diagnose (JOB.yaml | DATA... | --model DIR [--model DIR] [--data FILE...])",
		Short: "Measure the importance of fields, embedding dimensions and layers",
		Long: `Analyze data or trained models, and suggest what to change (docs/diagnose.md).

Given a job or data files, it estimates before any training how much each field says
about the label, alone and in addition to the other fields.

Given a model, it reports how many embedding dimensions each field uses. With labelled
records (--data or --split), it also measures the permutation importance of each field
and the effect of skipping each layer.

Experimental: given two models of the same shape and labelled records, it checks whether
averaging their weights gives a better model. --average writes that model.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			if len(f.models) == 0 {
				return diagnoseData(ctx, a, &f, args)
			}
			f.records.files = append(f.records.files, args...)
			return diagnoseModels(ctx, a, &f)
		},
	}
	cmd.Flags().StringArrayVar(&f.models, "model", nil, app.ModelHelp+"; give two to test averaging them (experimental)")
	cmd.Flags().StringArrayVar(&f.records.files, "data", nil, "file, glob, folder or URL with labelled records to evaluate models on; more files may follow as arguments")
	cmd.Flags().StringVar(&f.records.split, "split", "", "evaluate models on a split of their job instead: train, valid or test")
	cmd.Flags().StringVar(&f.records.root, "root", "", "directory or URL that file names are relative to (default the current directory)")
	cmd.Flags().StringVar(&f.average, "average", "", "directory to write the weight average of two models to (experimental)")
	cmd.Flags().StringVar(&f.label, "label", "", "label column of DATA (default: detected from column names and values)")
	cmd.Flags().Int64Var(&f.rows, "rows", 200_000, "maximum number of records to use, sampled evenly from the data")
	f.output.Add(cmd)
	f.records.reading.Add(cmd)
	return cmd
}

func tellDiagnosis(a *app.App, d interface{ Write(io.Writer) }, o app.Output) error {
	if o == app.OutputJSON {
		return app.WriteJSON(a.Out, d)
	}
	d.Write(a.Out)
	return nil
}

// diagnoseData reports how well each field of a job, or of data files, predicts the label.
func diagnoseData(ctx context.Context, a *app.App, f *diagnoseFlags, args []string) error {
	switch {
	case len(args) == 0:
		return fault.Input(errors.New("name a job, files of data, or a model: fathom diagnose job.yaml, or fathom diagnose --model DIR"))
	case len(f.records.files) > 0 || f.records.split != "" || f.average != "":
		return fault.Input(errors.New("--data, --split and --average are for models: add --model DIR"))
	case f.rows < 1:
		return fault.Input(fmt.Errorf("--rows %d: want at least 1", f.rows))
	}
	d, err := describedData(ctx, a, f, args)
	if err != nil {
		return err
	}
	data, err := dataset.OpenScoring(ctx, asTrained(d), "train", a.WarningLog())
	if err != nil {
		return err
	}
	defer data.Close() // read only
	found, err := inform(ctx, data, d, f.rows)
	if err != nil {
		return err
	}
	return tellDiagnosis(a, found, f.output)
}

// inform estimates the mutual information of each field with the label, on a sample of the training split.
func inform(ctx context.Context, data *dataset.Set, d job.Data, rows int64) (*diagnose.Information, error) {
	records, err := probe.Read(ctx, data, "train", rows)
	if err != nil {
		return nil, err
	}
	return diagnose.Inform(ctx, records, d.ResolvedFields())
}

// describedData is the data part of a job, or of the one that fathom init would write for the files.
func describedData(ctx context.Context, a *app.App, f *diagnoseFlags, args []string) (job.Data, error) {
	if isJob := func(name string) bool {
		return slices.Contains([]string{".yaml", ".yml"}, strings.ToLower(filepath.Ext(name)))
	}; len(args) == 1 && isJob(args[0]) {
		if f.label != "" || f.records.reading != (app.ReadFlags{}) {
			return job.Data{}, fault.Input(fmt.Errorf("%s says how its files are read: leave out --label and the like, or name the files instead of the job", args[0]))
		}
		j, err := a.LoadJob(args[0], nil)
		if err == nil && f.records.root != "" {
			j.Spec.Data.Root, err = bucket.Absolute(f.records.root)
		}
		if err != nil {
			return job.Data{}, err
		}
		return j.Spec.Data, nil
	}
	d := job.Data{Rules: job.RulesDefault, Train: args, Root: cmp.Or(f.records.root, ".")}
	f.records.reading.Apply(&d)
	made, err := schema.Look(ctx, schema.Options{Data: d, Label: f.label})
	if err != nil {
		return job.Data{}, err
	}
	a.TellGuesses(append(made.Summary(), "fathom init writes a job with these settings"))
	j, err := job.Parse("job.yaml", made.YAML("diagnosis"), nil)
	if err != nil {
		return job.Data{}, fmt.Errorf("the job that was made is not valid, which is a bug in fathom: %w", err)
	}
	j.Spec.Data.Root = d.Root
	return j.Spec.Data, nil
}

// diagnoseModels analyzes one model, or the interpolation between two.
func diagnoseModels(ctx context.Context, a *app.App, f *diagnoseFlags) (err error) {
	judged := len(f.records.files) > 0 || f.records.split != ""
	switch {
	case len(f.models) > 2:
		return fault.Input(fmt.Errorf("%d models: give one, or two to compare", len(f.models)))
	case len(f.records.files) > 0 && f.records.split != "":
		return fault.Input(errors.New("give either --data or --split"))
	case f.label != "":
		return fault.Input(errors.New("--label is for data without a model: labels are read from the column that the model was trained with"))
	case len(f.models) == 2 && !judged:
		return fault.Input(errors.New("two models are compared by their scores: add --data FILE with labelled records, or --split valid"))
	case f.average != "" && len(f.models) != 2:
		return fault.Input(errors.New("--average needs two models: give --model twice"))
	case f.rows < 1:
		return fault.Input(fmt.Errorf("--rows %d: want at least 1", f.rows))
	}
	if err := a.BeginComputing(); err != nil {
		return err
	}
	var models []*diagnose.Model
	var first *job.Job
	for _, place := range f.models {
		opened, j, err := openSingle(ctx, a, place)
		if err != nil {
			return err
		}
		defer opened.Close() // read only
		// With two models, the average must be that of the exported ones.
		if len(f.models) == 1 && hasLearned(j, f.records.split) {
			measured, release, err := openMeasured(ctx, a, place, trained.Single(opened, j), f.records.split)
			if err != nil {
				return err
			}
			defer release() // read only, and a temporary copy
			opened = measured.Members[0].Artifact
			if j, err = trained.JobOf(opened); err != nil {
				return err
			}
			j = beforeFinalStage(j)
		}
		m, err := diagnose.Open(opened, j)
		if err != nil {
			return fmt.Errorf("model %s: %w", place, err)
		}
		if models = append(models, m); first == nil {
			first = j
		}
	}
	var records *probe.Records
	if judged {
		if records, err = judging(ctx, a, &f.records, first, f.rows); err != nil {
			return err
		}
	}
	if len(models) == 1 {
		use, err := models[0].Use(ctx, records)
		if err != nil {
			return err
		}
		return tellDiagnosis(a, use, f.output)
	}
	valley, err := diagnose.Between(ctx, models[0], models[1], records)
	if errors.Is(err, diagnose.ErrOther) {
		return fault.Input(err)
	}
	if err != nil {
		return err
	}
	if f.average != "" {
		if _, err := valley.WriteAverage(ctx, f.average); err != nil {
			return err
		}
		fmt.Fprintf(a.Err, "wrote the averaged model to %s\n", text.Line(f.average))
	}
	return tellDiagnosis(a, valley, f.output)
}

// judging reads the sample of records that models are evaluated on.
func judging(ctx context.Context, a *app.App, f *predictFlags, j *job.Job, most int64) (*probe.Records, error) {
	if j.Spec.Data.Retrieval() != nil && f.split == "" {
		return nil, fault.Input(errors.New("a retrieval model is measured against the catalog of its job: use --split instead of --data"))
	}
	d, split, err := f.data(ctx, j.Spec.Data)
	if err != nil {
		return nil, err
	}
	data, err := dataset.OpenScoring(ctx, d, split, a.WarningLog())
	if err != nil {
		return nil, err
	}
	defer data.Close() // read only
	a.Warn(data.LearnedWarning(j, split, f.split != ""))
	return probe.Read(ctx, data, split, most)
}
