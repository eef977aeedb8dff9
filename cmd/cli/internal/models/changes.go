package models

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// changesFlags are those of fathom export that are about two artifacts.
type changesFlags struct{ since, model, apply string }

func (f *changesFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.since, "since", "", "an earlier model: write only the changes since that model")
	cmd.Flags().StringVar(&f.model, "model", "", "existing model to copy whole, quantize, convert to ONNX or compare with --since, instead of a job")
	cmd.Flags().StringVar(&f.apply, "apply", "", "directory or URL of a delta export: apply it to the artifact --since and write the result")
}

// changesResult reports what fathom export --since has written.
type changesResult struct {
	Dir       string `json:"dir"`
	Step      uint64 `json:"step"`
	StateHash string `json:"state_hash"`
	// SinceHash is that of the model that the changes apply to.
	SinceHash string `json:"since_state_hash"`
	// Rows are written, of so many that the model has; Gone have left it.
	Rows      int64 `json:"rows"`
	ModelRows int64 `json:"model_rows"`
	Gone      int64 `json:"gone"`
	FileBytes int64 `json:"file_bytes"`
}

// exportChanges compares or joins artifacts. whole writes that of the job or checkpoint named on
// the command line, if any is.
func exportChanges(ctx context.Context, a *app.App, f changesFlags, output app.Output, out trained.Destination, none bool, whole func(dir string) (*artifact.Manifest, error)) (err error) {
	switch {
	case f == changesFlags{model: f.model} && none:
		return exportWhole(ctx, a, f.model, output, out)
	case f.since == "":
		return fault.Input(errors.New("--since is missing: the artifact that the changes apply to"))
	case !none && f.model+f.apply != "", f.model != "" && f.apply != "":
		return fault.Input(errors.New("give one of a job, --checkpoint, --model and --apply"))
	}
	since, _, err := openSingle(ctx, a, f.since)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, since.Close()) }()
	if f.apply != "" {
		var m *artifact.Manifest
		err := trained.Local(ctx, f.apply, func(changes string) (err error) {
			m, err = artifact.ApplyChanges(ctx, out.Dir, since, changes)
			return err
		})
		if err := deliver(ctx, out, artifact.ManifestName, err); err != nil {
			return err
		}
		return tellArtifact(a, output, out.Name, m, nil)
	}
	return withModel(ctx, a, f.model, out.Dir, whole, func(to *artifact.Artifact, _ *job.Job) error {
		c, err := artifact.WriteChanges(ctx, out.Dir, since, to)
		if err := deliver(ctx, out, artifact.ChangesName, err); err != nil {
			return err
		}
		return tellChanges(a, output, out.Name, c)
	})
}

// deliver completes an export that has ended with err. last is the file that shows readers that it is complete.
func deliver(ctx context.Context, out trained.Destination, last string, err error) error {
	switch {
	case errors.Is(err, artifact.ErrExists) || errors.Is(err, artifact.ErrOtherModel):
		return fault.Input(err)
	case err != nil:
		return err
	}
	return out.Deliver(ctx, last)
}

// exportWhole writes a copy of an artifact that needs no files of earlier models.
func exportWhole(ctx context.Context, a *app.App, model string, output app.Output, out trained.Destination) error {
	if e, members, err := trained.CopyEnsemble(ctx, model, out); err != nil {
		return err
	} else if e != nil {
		return tellEnsemble(a, output, out.Name, e, members)
	}
	return withModel(ctx, a, model, out.Dir, nil, func(from *artifact.Artifact, _ *job.Job) error {
		m, err := from.Copy(ctx, out.Dir)
		if err := deliver(ctx, out, artifact.ManifestName, err); err != nil {
			return err
		}
		return tellArtifact(a, output, out.Name, m, nil)
	})
}

// withModel calls f with the artifact in a directory. Without one, whole writes it to a temporary
// one beside dir.
func withModel(ctx context.Context, a *app.App, model, dir string, whole func(dir string) (*artifact.Manifest, error), f func(*artifact.Artifact, *job.Job) error) error {
	open := func(ctx context.Context, location string) (*trained.Models, error) {
		m, j, err := openSingle(ctx, a, location)
		if err != nil {
			return nil, err
		}
		return trained.Single(m, j), nil
	}
	return withModels(ctx, model, dir, whole, open, func(m *trained.Models) error { return f(m.Members[0].Artifact, m.Members[0].Job) })
}

// withModels is withModel for those who may take an ensemble, as open does.
func withModels(ctx context.Context, model, dir string, whole func(dir string) (*artifact.Manifest, error), open func(context.Context, string) (*trained.Models, error), f func(*trained.Models) error) (err error) {
	if model == "" {
		if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
			return err
		}
		var temporary string
		if temporary, err = newfile.Mkdir(filepath.Dir(dir), "."+filepath.Base(dir)+".tmp-"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(temporary)) }()
		model = filepath.Join(temporary, trained.ModelDir)
		if _, err := whole(model); err != nil {
			return err
		}
	}
	from, err := open(ctx, model)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	for _, m := range from.Members {
		if err := trained.CheckRange(ctx, m.Artifact); err != nil {
			return fmt.Errorf("%s: %w", model, err)
		}
	}
	return f(from)
}

// tellEnsemble reports the sizes of all members together.
func tellEnsemble(a *app.App, output app.Output, dir string, e *artifact.Ensemble, members []*artifact.Manifest) error {
	all := &report.Artifact{Dir: dir, StateHash: e.StateHash, Step: members[0].Step}
	for _, m := range members {
		one := report.ArtifactOf(dir, m)
		all.Bytes += one.Bytes
		all.TableBytes, all.DenseBytes, all.FileBytes = all.TableBytes+one.TableBytes, all.DenseBytes+one.DenseBytes, all.FileBytes+one.FileBytes
	}
	if output == app.OutputJSON {
		return app.WriteJSON(a.Out, all)
	}
	fmt.Fprintf(a.Out, "%s, an ensemble of %d: %s in %s\n", text.Line(e.Name), len(members), all.Sizes(), dir)
	return nil
}

func tellChanges(a *app.App, output app.Output, dir string, c *artifact.Changes) error {
	r := changesResult{Dir: dir, Step: c.Model.Step, StateHash: c.Model.StateHash, SinceHash: c.Since.StateHash, FileBytes: c.Bytes()}
	for i, t := range c.Tables {
		r.Rows, r.Gone, r.ModelRows = r.Rows+t.Rows, r.Gone+t.Gone, r.ModelRows+c.Model.Tables[i].Rows
	}
	if output == app.OutputJSON {
		return app.WriteJSON(a.Out, r)
	}
	fmt.Fprintf(a.Out, "%s, step %d to step %d: %s of %s rows changed, %s left: %s in %s\n", c.Model.Name, c.Since.Step, r.Step,
		show.Grouped(r.Rows), show.Grouped(r.ModelRows), show.Grouped(r.Gone), show.Bytes(r.FileBytes), dir)
	return nil
}
