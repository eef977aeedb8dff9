package models

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/budget"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

func NewExport(a *app.App) *cobra.Command {
	var (
		f    app.ControlFlags
		from string
		out  string
		c    changesFlags
		o    onnxFlags
		r    roundFlags
		b    budget.Options

		failOnGate bool
	)
	cmd := &cobra.Command{
		Use:   "export [JOB] --out DIR",
		Short: "Export a trained model for inference: as an artifact, quantized, or as ONNX",
		Long: `Export a trained model for inference: as an artifact, quantized, or as ONNX.

  fathom export --checkpoint run/checkpoints --out model
  fathom export --model run/artifact --precision int8 --out model-int8
  fathom export --model run/artifact --format onnx --values clicks.csv --out onnx

An artifact has the embedding tables as Arrow files, the network as safetensors,
and a manifest (docs/formats/artifact.md). It has no optimizer state. fathom run
writes one by itself. The same model gives the same bytes, whichever cluster
trained it. DIR must not exist. It may be a URL such as s3://models/v1; the files
are then staged in the temporary directory.

The model to export is one of these:
  JOB            a job on a running cluster (default the newest). If it is still
                 training, a checkpoint is taken now. For a job started by fathom
                 launch, add --on kubernetes.
  --checkpoint   a checkpoint, or the newest one in a folder of checkpoints.
  --model        an existing artifact, to quantize, convert or compare. By itself, it
                 copies a model out of a store, with the files that it shares there.

A job or a checkpoint that has failed the publishing gate needs --fail-on-gate=false.

Budgets (docs/budgets.md): a job or checkpoint that was trained with --budget is
exported within that budget, which reads a sample of its data. --serving-budget
fits any full model into a size without training again, also with --model. --point N
writes another point of the frontier that the run has printed.

Quantization (docs/budgets.md): --precision int4 stores all embeddings with 4
bits per weight. --precision FIELD=int8 applies to one field, if that field has its
own table. With int4/dimension or int4/table, all rows share their scales, which
saves a byte per row. --quantize-to 10% --data train.csv chooses the precisions.
It spends the bytes where quantization would change the predictions most, so
frequent values get more bits and rare ones may be dropped. Measure the loss in
accuracy with fathom predict.

ONNX (docs/onnx.md): --format onnx writes DIR/model.onnx, with the embedding tables
inside. With --values FILE, the model takes strings and recognizes those in FILE.
Without it, the model takes the 64-bit keys of the values.

Delta exports: --since OLD writes only what changed since the artifact OLD: new and
changed rows, removed keys, and the network. On the receiving machine, --apply
CHANGES --since OLD --out DIR rebuilds the new artifact, byte for byte.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if out == "" {
				return fault.Input(errors.New("--out DIR is missing: name the directory or URL to write"))
			}
			if strings.EqualFold(filepath.Ext(out), ".onnx") && !cmd.Flags().Changed("format") {
				return fault.Input(errors.New("--out names a directory, and the default format is fathom's own: for DIR/model.onnx, give --format onnx --out DIR"))
			}
			if from != "" && len(args) > 0 {
				return fault.Input(errors.New("give either a job or --checkpoint"))
			}
			var found *frontier.Frontier
			b.Root, b.Found = r.records.root, func(f *frontier.Frontier) { found = f }
			shrunk := "" // the model of --model, if it takes the place of a checkpoint
			if c.model != "" && (b.Serving+b.Cost != "" || b.Point != 0) {
				if from != "" || len(args) > 0 {
					return fault.Input(errors.New("give one of a job, --checkpoint and --model"))
				}
				shrunk, c.model = c.model, ""
			}
			whole := func(dir string) (m *artifact.Manifest, err error) {
				if shrunk != "" {
					return shrink(cmd.Context(), a, shrunk, dir, b)
				}
				if from != "" {
					return exportCheckpoint(cmd.Context(), a, from, dir, b, failOnGate)
				}
				err = a.WithServers(&f, app.OptionalArg(args), func(c control.API, self *identity.Source) (err error) {
					m, err = exportJob(cmd.Context(), a, c, self, app.OptionalArg(args), dir, b, failOnGate)
					return err
				})
				return m, err
			}
			onnx, err := o.chosen(c)
			if err != nil {
				return fault.Input(err)
			}
			rounds, err := r.chosen(c, onnx)
			if err != nil {
				return fault.Input(err)
			}
			return trained.To(cmd.Context(), out, func(to trained.Destination) error {
				switch none := from+shrunk == "" && len(args) == 0; {
				case (onnx || rounds) && c.model != "" && !none:
					return fault.Input(errors.New("give one of a job, --checkpoint and --model"))
				case onnx:
					o.encoding = r.records.reading.Encoding
					return exportONNX(cmd.Context(), a, &o, f.Output, c.model, to, whole)
				case rounds:
					return exportRounded(cmd.Context(), a, &r, f.Output, c.model, to, whole)
				case c != (changesFlags{}):
					return exportChanges(cmd.Context(), a, c, f.Output, to, none, whole)
				}
				m, err := whole(to.Dir)
				if err := deliver(cmd.Context(), to, artifact.ManifestName, err); err != nil {
					return err
				}
				if fitted, err := report.BudgetOf(m); err == nil { // tellArtifact reports the error
					a.Warn(fitted.Warning())
				}
				return tellArtifact(a, f.Output, to.Name, m, found)
			})
		},
		Annotations: map[string]string{app.TakesURL: "out"},
	}
	cmd.Flags().StringVar(&from, "checkpoint", "", "directory or URL of a checkpoint, or of a folder of checkpoints, to export instead of a job")
	cmd.Flags().StringVar(&out, "out", "", "directory or URL to write; it must not exist yet")
	cmd.Flags().Func("serving-budget", "fit the whole model into a `SIZE`, as --budget of fathom run does: auto, 200MB, 5% or 5%,cost=50%; none gives the full model", func(list string) error {
		return app.EachBudget(list, "serving", func(part, size string) error {
			to := map[string]*string{"serving": &b.Serving, "cost": &b.Cost}[part]
			if to == nil {
				return errors.New("a training budget is for fathom run: leave it out")
			}
			*to = size
			return nil
		})
	})
	cmd.Flags().IntVar(&b.Point, "point", 0, "export the point with this `NUMBER` on the frontier of the serving budget")
	cmd.Flags().BoolVar(&failOnGate, "fail-on-gate", true, "refuse a job or a checkpoint that has failed the publishing gate, with exit code 65; =false accepts the model")
	r.add(cmd)
	c.add(cmd)
	o.add(cmd)
	f.Add(cmd)
	return cmd
}

func tellArtifact(a *app.App, output app.Output, dir string, m *artifact.Manifest, found *frontier.Frontier) error {
	b, err := report.BudgetOf(m)
	if err != nil {
		return err
	}
	if output == app.OutputJSON {
		return app.WriteJSON(a.Out, struct {
			*report.Artifact
			Budget   *report.Budget     `json:"budget,omitempty"`
			Frontier *frontier.Frontier `json:"frontier,omitempty"`
		}{report.ArtifactOf(dir, m), b, found})
	}
	fmt.Fprintf(a.Out, "%s, step %d: %s in %s\n", m.Name, m.Step, report.ArtifactOf(dir, m).Sizes(), dir)
	a.PrintLines(report.SmallLines(b, found, report.FieldsInSummary))
	return nil
}
