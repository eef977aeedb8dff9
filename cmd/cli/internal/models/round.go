package models

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/budget"
	"github.com/fathom-train/fathom/worker/budget/quantize"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// roundFlags are those of fathom export that round the embeddings.
type roundFlags struct {
	precisions []string
	budget     string
	records    predictFlags
}

// budgetRecords is on how many records a model is scored before and after its rounding, at most.
const budgetRecords = 200_000

func (f *roundFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.precisions, "precision", nil, "quantize the embeddings: f16, f8, int8, int4, int3, int2 or int1; FIELD=PRECISION for one field")
	cmd.Flags().StringVar(&f.budget, "quantize-to", "", "quantize the embeddings to fit a size, such as 64MiB or 10% of their size in float32")
	cmd.Flags().StringArrayVar(&f.records.files, "data", nil, "with --quantize-to: file, glob, folder or URL with labelled records to measure the quantization error on")
	cmd.Flags().StringVar(&f.records.reading.Encoding, "encoding", "", "encoding of the text files of --data or --values, such as windows-1252")
	cmd.Flags().StringVar(&f.records.split, "split", "", "with --quantize-to: measure on a split of the model's job instead: train, valid or test")
	cmd.Flags().StringVar(&f.records.root, "root", "", "with a budget: directory or URL that the names of data files are relative to (default the current directory, or for a serving budget that of the job)")
	cmd.MarkFlagsMutuallyExclusive("precision", "quantize-to")
}

// chosen reports whether the model is to be rounded.
func (f *roundFlags) chosen(c changesFlags, onnx bool) (bool, error) {
	rounds, r := len(f.precisions) > 0 || f.budget != "", &f.records
	_, valid := job.ParseBytes(f.budget, 0)
	switch {
	case f.budget == "" && (len(r.files) > 0 || r.split != "" || r.root != "" && c.model != ""):
		return false, errors.New("--data, --split and --root need --quantize-to")
	case f.budget != "" && !valid:
		return false, fmt.Errorf("--quantize-to %q: want bytes such as 64MiB, or a share such as 10%%", f.budget)
	case f.budget != "" && (len(r.files) > 0) == (r.split != ""):
		return false, errors.New("--quantize-to needs labelled records to measure the error on: give either --data FILE or --split valid")
	case rounds && onnx:
		return false, errors.New("quantization writes an artifact: export that with --model and --format onnx afterwards")
	case rounds && c.since+c.apply != "":
		return false, errors.New("quantization writes a whole model: compare it with --since afterwards")
	}
	return rounds, nil
}

// exportRounded writes the model of an artifact, or the one that whole writes, in other precisions.
func exportRounded(ctx context.Context, a *app.App, f *roundFlags, output app.Output, model string, to trained.Destination, whole func(dir string) (*artifact.Manifest, error)) error {
	return withModel(ctx, a, model, to.Dir, whole, func(from *artifact.Artifact, j *job.Job) (err error) {
		var forms []quantize.Form
		var bits *quantize.Bits
		if f.budget == "" {
			forms, err = quantize.ParseForms(ctx, from, j, f.precisions)
			if err != nil && ctx.Err() == nil {
				err = fault.Input(fmt.Errorf("--precision: %w", err))
			}
		} else if bits, err = chooseBits(ctx, a, f, from, j); err == nil {
			forms = bits.Forms
		}
		if err != nil {
			return err
		}
		m, err := quantize.Round(ctx, from, j, forms, to.Dir)
		if err == nil && bits != nil {
			err = bits.Check(ctx, to.Dir)
		}
		switch err := deliver(ctx, to, artifact.ManifestName, err); {
		case err != nil:
			return err
		case output == app.OutputJSON:
			return app.WriteJSON(a.Out, struct {
				*report.Artifact
				Rounding *quantize.Bits `json:"rounding,omitempty"`
			}{report.ArtifactOf(to.Name, m), bits})
		case bits != nil:
			bits.Write(a.Out)
		}
		return tellArtifact(a, output, to.Name, m, nil)
	})
}

// shrink writes a trained model within a serving budget.
func shrink(ctx context.Context, a *app.App, model, dir string, o budget.Options) (*artifact.Manifest, error) {
	if r, err := trained.Resolve(ctx, model); err == nil && r.Single != r.Model { // Shrink reports an error
		a.Warn("a budget is for a single model, so this uses the tuning's best trial and not its ensemble")
	}
	return budget.Shrink(ctx, model, dir, o)
}

// chooseBits spends the budget.
func chooseBits(ctx context.Context, a *app.App, f *roundFlags, from *artifact.Artifact, j *job.Job) (*quantize.Bits, error) {
	if err := a.BeginComputing(); err != nil {
		return nil, err
	}
	opened, err := probe.Open(from, j)
	if err != nil {
		return nil, err
	}
	m := quantize.Model{Model: opened}
	records, err := judging(ctx, a, &f.records, j, budgetRecords)
	if err != nil {
		return nil, err
	}
	budget, _ := job.ParseBytes(f.budget, uint64(m.FullBytes())) // chosen has checked it
	bits, err := m.Bits(ctx, records, int64(budget))
	if errors.Is(err, quantize.ErrBudget) {
		return nil, fault.Input(err)
	}
	return bits, err
}
