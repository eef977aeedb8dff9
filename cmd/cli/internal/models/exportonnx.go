package models

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/onnx"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
)

// onnxFlags are the flags of fathom export for ONNX files.
type onnxFlags struct {
	format        string
	lists, values []string
	// encoding applies to the files of values. It is empty for the encoding of the model's job.
	encoding string
}

const (
	formatArtifact = "artifact"
	formatONNX     = "onnx"
)

func (f *onnxFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.format, "format", formatArtifact, "output format of the model: artifact or onnx")
	cmd.Flags().StringArrayVar(&f.values, "values", nil, "with --format onnx: data files whose values the model should recognize as strings, usually the training data (repeatable)")
	cmd.Flags().StringSliceVar(&f.lists, "lists", nil, "with --format onnx: further fields that take several values; those with a separator or a list column in training always do")
}

// chosen reports whether an ONNX file is wanted.
func (f *onnxFlags) chosen(c changesFlags) (bool, error) {
	switch {
	case f.format != formatArtifact && f.format != formatONNX:
		return false, fmt.Errorf("--format %s: want %s or %s", f.format, formatArtifact, formatONNX)
	case f.format == formatArtifact && len(f.values)+len(f.lists) > 0:
		return false, errors.New("--values and --lists need --format onnx")
	case f.format == formatONNX && c.since+c.apply != "":
		return false, errors.New("--since and --apply are for artifacts: an ONNX file is always whole")
	}
	return f.format == formatONNX, nil
}

// onnxResult reports what was written.
type onnxResult struct {
	File      string      `json:"file"`
	Opset     int         `json:"opset"`
	FileBytes int64       `json:"file_bytes"`
	Step      uint64      `json:"step"`
	StateHash string      `json:"state_hash"`
	Inputs    []onnxInput `json:"inputs"`
}

type onnxInput struct {
	Name string `json:"name"`
	Type string `json:"type"`
	Dims string `json:"dims"`
}

// exportONNX converts the artifact at model to ONNX. If model is empty, it first calls whole to export one.
func exportONNX(ctx context.Context, a *app.App, f *onnxFlags, output app.Output, model string, to trained.Destination, whole func(dir string) (*artifact.Manifest, error)) error {
	return withModels(ctx, model, to.Dir, whole, trained.Open, func(from *trained.Models) error {
		o := onnx.Options{Lists: f.lists}
		if len(f.values) > 0 {
			d, err := valuesOf(ctx, from.Members[0].Job.Spec.Data, f.values, f.encoding)
			if err != nil {
				return err
			}
			o.Values = &d
		}
		r, err := onnx.Write(ctx, to.Dir, from, o)
		if errors.Is(err, artifact.ErrExists) || errors.Is(err, onnx.ErrOptions) {
			return fault.Input(err)
		}
		if err == nil {
			err = to.Deliver(ctx, onnx.ModelFile)
		}
		if err != nil {
			return fmt.Errorf("write the ONNX file: %w", err)
		}
		return tellONNX(a, output, checkpoint.Join(to.Name, onnx.ModelFile), from, r)
	})
}

// valuesOf returns the job's data settings with files as the test split.
func valuesOf(ctx context.Context, d job.Data, files []string, encoding string) (_ job.Data, err error) {
	if d.Format == job.FormatSynthetic {
		return d, fault.Input(errors.New("--values: the model was trained on generated data, which have no files"))
	}
	if d.Root, err = bucket.Absolute(""); err != nil {
		return d, err
	}
	d = d.ToScore(files)
	d.Encoding = cmp.Or(encoding, d.Encoding)
	return dataset.Fit(ctx, d)
}

func tellONNX(a *app.App, output app.Output, file string, m *trained.Models, r *onnx.Result) error {
	step := m.Members[0].Manifest.Step
	if output == app.OutputJSON {
		out := onnxResult{File: file, Opset: r.Opset, FileBytes: r.Bytes, Step: step, StateHash: m.Hash}
		for _, p := range r.Inputs {
			out.Inputs = append(out.Inputs, onnxInput{string(p.Name), p.Type.String(), strings.Join(p.Dims, ",")})
		}
		return app.WriteJSON(a.Out, out)
	}
	fmt.Fprintf(a.Out, "%s, step %d: %d inputs, opset %d, %s in %s\n", m.Name, step, len(r.Inputs), r.Opset, show.Bytes(r.Bytes), file)
	return nil
}
