package models

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/diagnose"
	"github.com/fathom-train/fathom/cmd/internal/process"
	"github.com/fathom-train/fathom/cmd/internal/schema"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/preview"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

func NewData(a *app.App) *cobra.Command {
	return app.ParentOf(&cobra.Command{
		Use:   "data",
		Short: "Inspect training data, or generate synthetic data",
	}, newDataInspect(a), newDataSynth(a))
}

func newDataInspect(a *app.App) *cobra.Command {
	var (
		sets []string
		o    app.Output
		log  app.LogLevel
	)
	cmd := &cobra.Command{
		Use:   "inspect JOB.yaml",
		Short: "Check a job's data and print statistics of its splits and fields",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			j, err := loadToInspect(a, args[0], sets)
			if err != nil {
				return err
			}
			if len(j.Spec.Data.Fields) == 0 && j.Spec.Data.Format != job.FormatSynthetic {
				return proposeFields(cmd.Context(), a, j.Spec.Data, o)
			}
			found, err := inspect(cmd.Context(), j, process.NewLogger(a.Err, log.Level))
			if err != nil {
				return fmt.Errorf("inspect the data of %s: %w", args[0], err)
			}
			if o == app.OutputJSON {
				return app.WriteJSON(a.Out, found)
			}
			report.WriteData(a.Out, found.Report)
			found.Tables.write(a.Out)
			if found.Information != nil {
				fmt.Fprintln(a.Out)
				found.Information.Write(a.Out)
			}
			if len(found.Parts) > 0 {
				writePartSteps(a.Out, j, found.Parts)
			}
			return nil
		},
	}
	app.AddSets(cmd, &sets)
	o.Add(cmd)
	log.Add(cmd)
	return cmd
}

// inspected is what data inspect finds.
type inspected struct {
	*dataset.Report
	// Tables is nil for generated data, whose job tells its size.
	Tables *tableSize `json:"tables,omitempty"`
	// Information is nil where all records have the same label, and with many fields.
	Information *diagnose.Information `json:"information,omitempty"`
}

// informingRows is the sample size for the table of mutual information; fathom diagnose uses a larger one.
const informingRows = 50_000

// informingFields is the most fields that get this table: its cost grows with the square of their number.
const informingFields = 64

// asTrained returns the data without scoring values, so that every field has what training sees.
func asTrained(d job.Data) job.Data {
	d.Fields = slices.Clone(d.Fields)
	for i := range d.Fields {
		d.Fields[i].ScoringValue = ""
	}
	return d
}

// tableSize is what the embedding tables of a job get from its training split.
type tableSize struct {
	Records int64 `json:"records"`
	Rows    int64 `json:"rows"`
	Waiting int64 `json:"waiting"`
}

func tableSizeOf(j *job.Job, data *dataset.Set) (*tableSize, error) {
	train, ok := data.Split("train")
	if !ok || j.Spec.Data.Format == job.FormatSynthetic {
		return nil, nil
	}
	facts := job.Facts{Records: train.Rows(), Positives: -1, Values: map[string]int64{}, Rare: map[string][]int64{}}
	for _, f := range data.FieldValues() {
		facts.Values[f.Field] = f.Distinct
		facts.Rare[f.Field] = f.Rare
	}
	facts.Occurrences = data.Occurrences(j)
	size, err := j.SizeOf(facts)
	return &tableSize{size.Records, size.IDs, size.Waiting}, err
}

// write does nothing if s is nil.
func (s *tableSize) write(w io.Writer) {
	if s == nil || s.Rows == 0 {
		return
	}
	flags := fmt.Sprintf("--train-rows %d --rows %d", s.Records, s.Rows)
	fmt.Fprintf(w, "\nthe embedding tables get about %s rows", show.Grouped(s.Rows))
	if s.Waiting > 0 {
		flags += fmt.Sprintf(" --waiting %d", s.Waiting)
		fmt.Fprintf(w, ", and min_count leaves about %s values without one", show.Grouped(s.Waiting))
	}
	fmt.Fprintf(w, "\nfor fathom job explain and fathom launch: %s\n", flags)
}

func inspect(ctx context.Context, j *job.Job, log *slog.Logger) (*inspected, error) {
	d := asTrained(j.Spec.Data)
	data, err := dataset.Open(ctx, d, log)
	if err != nil {
		return nil, err
	}
	defer data.Close() // read only
	found := &inspected{}
	if found.Report, err = data.Report(ctx); err != nil {
		return nil, err
	}
	found.Format = d.Format
	if found.Tables, err = tableSizeOf(j, data); err != nil {
		return nil, err
	}
	if len(found.Fields) > informingFields {
		return found, nil
	}
	if found.Information, err = inform(ctx, data, d, informingRows); errors.Is(err, probe.ErrOneLabel) {
		err = nil
	}
	return found, err
}

// writePartSteps reports the steps of a job in the order of time.
func writePartSteps(w io.Writer, j *job.Job, parts []dataset.Part) {
	var all int64
	var rows []int64
	for _, p := range parts {
		all, rows = all+p.Rows, append(rows, p.Rows)
	}
	j = j.ForRows(all)
	fmt.Fprintf(w, "\n%s steps of up to %s records, none with records of two files\n", show.Grouped(j.Sequence(rows...).Steps()), show.Grouped(j.Spec.Train.BatchSize))
}

// loadToInspect is LoadJob for a job that may list no fields yet.
func loadToInspect(a *app.App, path string, sets []string) (*job.Job, error) {
	j, err := a.LoadJob(path, sets)
	if faults, ok := errors.AsType[*job.Faults](err); !ok || len(faults.List) != 1 || faults.List[0].Path != "spec.data.fields" || path == "-" {
		return j, err
	}
	full, again := a.LoadJob(path, append(slices.Clone(sets), `spec.data.fields=[{name: "0"}]`))
	if again != nil {
		return nil, err
	}
	full.Spec.Data.Fields = nil
	return full, nil
}

// proposeFields prints the data part of a job that lists no fields, with a proposal for
// them; for programs it describes every column.
func proposeFields(ctx context.Context, a *app.App, d job.Data, o app.Output) error {
	d.Delimiter, d.Header = "", nil // found out, as the job has only defaults
	if d.Quotes == d.DefaultQuotes() {
		d.Quotes = ""
	}
	d, err := preview.Recognise(ctx, d)
	if err != nil {
		return err
	}
	if o == app.OutputJSON {
		found, err := dataset.Inspect(ctx, d, a.WarningLog())
		if err != nil {
			return err
		}
		return app.WriteJSON(a.Out, found)
	}
	made, err := schema.Look(ctx, schema.Options{Data: d})
	if err != nil {
		return err
	}
	fmt.Fprintln(a.Out, "The job lists no fields. This is what the data look like:")
	_, err = a.Out.Write(made.Data())
	return err
}

func newDataSynth(a *app.App) *cobra.Command {
	var (
		s      job.Synthetic
		format string
	)
	cmd := &cobra.Command{
		Use:   "synth DIR",
		Short: "Write synthetic click data as files",
		Long: `Write synthetic click data as files, with the data section of a job that reads them.

The fields resemble those of an advertising log: counters, and ids whose frequencies
follow Zipf's law. The labels come from a hidden teacher model, so the best achievable
AUC is known. With --long-tail, data.yaml states it, and the true dimension of each field.
The output is deterministic: the same flags give the same bytes.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := dataset.WriteSynthetic(cmd.Context(), args[0], s, format); err != nil {
				return fmt.Errorf("write synthetic data: %w", err)
			}
			_, err := fmt.Fprintf(a.Out, "%s: train, valid and test as %s, and data.yaml for a job\n", args[0], format)
			return err
		},
	}
	f := cmd.Flags()
	f.StringVar(&format, "format", "csv", "file format: csv, parquet or arrow")
	f.Int64Var(&s.TrainRows, "train-rows", 100_000, "number of records in the train split")
	f.Int64Var(&s.ValidRows, "valid-rows", 10_000, "number of records in the valid split")
	f.Int64Var(&s.TestRows, "test-rows", 10_000, "number of records in the test split")
	f.IntVar(&s.Numeric, "numeric", 13, "number of numeric fields")
	f.IntVar(&s.Categorical, "categorical", 26, "number of categorical fields")
	f.Int64Var(&s.Vocabulary, "vocabulary", 100_000, "number of distinct ids in the largest field")
	f.Float64Var(&s.Zipf, "zipf", 1.1, "Zipf exponent of the id frequencies")
	f.IntVar(&s.TeacherDim, "teacher-dim", 8, "largest embedding dimension of the teacher model")
	f.BoolVar(&s.LongTail, "long-tail", false, "give every categorical field the whole vocabulary, and let all ids bear on the label, not only the first 200")
	f.Uint64Var(&s.Seed, "seed", 1, "random seed")
	f.IntVar(&s.Day, "day", 0, "day to simulate: each day replaces a tenth of the ids and changes the teacher model slightly")
	return cmd
}
