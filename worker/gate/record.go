package gate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

const (
	// recordName is the file beside the manifest of a checkpoint or an artifact; docs/formats/gate.md describes it.
	recordName   = "gate.json"
	recordFormat = 1
)

// record is the content of that file.
type record struct {
	Format  int             `json:"format"`
	Verdict *report.Verdict `json:"verdict,omitempty"`
	// Against is the current model of a store that the verdict has compared the model with, besides the model that it continues.
	Against string `json:"against,omitempty"`
	// Files are the last files that the model and its ancestors were trained on, oldest first.
	Files []report.FileStats `json:"files"`
	// Matured is the same for the records whose labels have matured, in a job with a label delay.
	Matured []report.FileStats `json:"matured,omitempty"`
	// AUC is what the model is known to reach, for as long as no file has an AUC; 0: unknown.
	AUC float64 `json:"auc,omitempty"`
	// HeldOut is the same for the metrics of each task.
	HeldOut byTask `json:"held_out,omitempty"`
	// Fit has the same metrics of a model from scratch on its first training file, for lack of held-out records.
	Fit byTask `json:"fit,omitempty"`
	// Recall is a recommender's held-out recall, or the recall of its last ancestor with enough held-out events.
	Recall *recall `json:"recall,omitempty"`
	// Columns are those that the files of the model and its ancestors have had, whether the job reads them or not.
	Columns []string `json:"columns,omitempty"`
	// Shift is the last lasting change of the label that the model or an ancestor has accepted.
	Shift job.LabelShift `json:"label_shift,omitzero"`
	// Periods are those of the model's own job.
	Periods []Finding `json:"periods,omitempty"`
}

// stands reports whether the record, which may be nil, has a verdict that holds for replacing a model, or for replacing none.
func (r *record) stands(replaces string) bool {
	return r != nil && r.Verdict != nil && (replaces == "" || replaces == r.Against)
}

// load reads the record of the model at a location; nil: it has none that this version can use.
func load(ctx context.Context, model string) (*record, error) {
	if model == "" {
		return nil, nil
	}
	text, err := checkpoint.ReadFile(ctx, model, recordName)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	r := new(record)
	if err := json.Unmarshal(text, r); err != nil || r.Format != recordFormat {
		slog.Warn("the gate's statistics cannot be read, and are collected anew", "model", model, "format", r.Format, "error", err)
		return nil, nil
	}
	return r, nil
}

// store writes the record beside the models at the locations that are not empty.
func (r *record) store(ctx context.Context, models ...string) error {
	for _, model := range models {
		if model == "" {
			continue
		}
		if err := trained.WriteJSON(ctx, model, recordName, r); err != nil {
			return err
		}
	}
	return nil
}

// Copy gives a model in a store the verdict and the statistics of the original, unless it has them. A model that has
// failed gets there only if somebody has accepted it.
func Copy(ctx context.Context, from, to string) error {
	if r, err := load(ctx, to); r != nil || err != nil {
		return err
	}
	return Accept(ctx, from, to)
}

// Accept stores the record of the model at from beside some copies of it. If the verdict is against the model, it then says
// that somebody has accepted the model.
func Accept(ctx context.Context, from string, to ...string) error {
	r, err := load(ctx, from)
	if r == nil {
		return err
	}
	r.Verdict.Accept()
	return r.store(ctx, to...)
}

// Stored returns the verdict that is stored with the model at a location, or nil.
func Stored(ctx context.Context, model string) (*report.Verdict, error) {
	r, err := load(ctx, model)
	return cmp.Or(r, &record{}).Verdict, err
}

// Findings is Stored, and also returns the statistics of the recent records whose labels have matured, oldest first.
func Findings(ctx context.Context, model string) (_ *report.Verdict, matured []report.FileStats, _ error) {
	r, err := load(ctx, model)
	r = cmp.Or(r, &record{})
	return r.Verdict, r.Matured, err
}

// Periods returns what was found about the periods of the job whose model lies at a location.
func Periods(ctx context.Context, model string) ([]Finding, error) {
	r, err := load(ctx, model)
	return cmp.Or(r, &record{}).Periods, err
}

// LabelShift returns the last lasting change of the label up to the model at a location, or the zero value.
func LabelShift(ctx context.Context, model string) (job.LabelShift, error) {
	r, err := load(ctx, model)
	return cmp.Or(r, &record{}).Shift, err
}

// once returns the result that is stored under a name beside a model, and first computes and stores it if there is none. So another
// node can do the work.
func once[T any](ctx context.Context, model, name string, compute func() (T, error)) (result T, err error) {
	text, err := checkpoint.ReadFile(ctx, model, name)
	if err == nil && json.Unmarshal(text, &result) == nil || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return result, err
	}
	if result, err = compute(); err != nil {
		return result, err
	}
	return result, trained.WriteJSON(ctx, model, name, result)
}
