package finish

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	protobuf "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/gate"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// statusFile has the job's final status in a working directory. The gate needs it when the cluster is gone.
const statusFile = "status.pb"

// Save lets Load find the model in the working directory of its run.
func (m *Model) Save(ctx context.Context, dir string) error {
	encoded, err := protobuf.Marshal(m.status)
	if err != nil {
		return err
	}
	return checkpoint.WriteFileAt(ctx, dir, statusFile, encoded)
}

// Load returns the model of the finished run in a working directory, also if the gate has held it back.
func Load(ctx context.Context, dir string) (*Model, error) {
	encoded, err := checkpoint.ReadFile(ctx, dir, statusFile)
	if err != nil {
		return nil, notPublishable(ctx, dir, err)
	}
	status := new(proto.JobStatus)
	if err := protobuf.Unmarshal(encoded, status); err != nil {
		return nil, fault.Input(fmt.Errorf("%s is damaged: %w", filepath.Join(dir, statusFile), err))
	}
	m, err := New(status, trained.DataRoot(ctx, filepath.Join(dir, trained.ModelDir)))
	if err != nil {
		return nil, err
	}
	if m.Result, err = report.Read(ctx, filepath.Join(dir, report.ResultFile)); err != nil {
		return nil, notPublishable(ctx, dir, err)
	}
	for _, folder := range []string{trained.ModelDir, trained.CandidateDir} {
		m.Artifact = filepath.Join(dir, folder)
		if found, err := artifact.ManifestAt(ctx, m.Artifact); err == nil && found.StateHash == m.Result.ModelHash {
			return m, m.findCheckpoints(ctx, dir)
		}
	}
	return nil, fault.Input(fmt.Errorf("%s lacks the model that the run has trained, or it is damaged: train again, without --no-export", filepath.Join(dir, trained.ModelDir)))
}

// notPublishable says why a file of a finished run cannot be read.
func notPublishable(ctx context.Context, dir string, err error) error {
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if _, err := os.Stat(filepath.Join(dir, trained.TuningFile)); err == nil {
		return fault.Input(fmt.Errorf("%s has a tuning: publish its best model with fathom run %s --publish STORE", dir, filepath.Join(dir, "best.yaml")))
	}
	if _, err := trained.Resolve(ctx, dir); err != nil && !errors.Is(err, artifact.ErrNone) {
		return err
	}
	return fault.Input(fmt.Errorf("%s is not the working directory of a finished run, or an earlier release has made it: "+
		"the gate needs the run's data and its %s, so train with fathom run --publish", dir, statusFile))
}

// findCheckpoints prefers the checkpoints in the working directory to those that the status names, because the directory may have moved.
func (m *Model) findCheckpoints(ctx context.Context, dir string) error {
	found, err := trained.CheckpointOf(ctx, dir, m.Result.ModelHash)
	if found == "" || err != nil {
		return err
	}
	m.Checkpoint, m.Job.Spec.Checkpoint.Dir = found, filepath.Join(dir, trained.CheckpointsDir)
	if m.Measured != "" {
		_, name := checkpoint.Split(m.Measured, 2)
		m.Measured = checkpoint.Join(m.Job.Spec.Checkpoint.Dir, name)
	}
	return nil
}

// AddRun copies the model of a finished run to a store, unless it is there, with all that a cluster publishes beside a model.
// notes is as for JudgeFor. The model's manifest comes last.
func (m *Model) AddRun(ctx context.Context, models, name, notes string) error {
	to := checkpoint.Join(models, name)
	if there, err := hashAt(ctx, to); err != nil || there == m.Result.ModelHash {
		return err
	}
	manifest, err := artifact.ManifestAt(ctx, m.Artifact)
	if err != nil {
		return err
	}
	m.Result.Artifact = report.ArtifactOf(to, manifest)
	for _, name := range []string{report.PageFile, trained.WholeJobFile} {
		text, err := checkpoint.ReadFile(ctx, filepath.Dir(m.Artifact), name)
		if err == nil {
			err = checkpoint.WriteFileAt(ctx, to, name, text)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	err = errors.Join(
		m.copyCheckpoints(ctx, checkpoint.Join(models, trained.CheckpointsDir)),
		gate.Copy(ctx, notes, to),
		trained.WriteFile(ctx, to, report.ResultFile, func(w io.Writer) error { return report.Write(w, m.Result) }))
	if err != nil {
		return err
	}
	return (&staged{models: models, dir: m.Artifact}).store(ctx, to, true)
}

// copyCheckpoints copies what a job needs to continue from the model with its optimizer state. A run need not have kept that.
func (m *Model) copyCheckpoints(ctx context.Context, to string) error {
	if m.Checkpoint == "" {
		return nil
	}
	from, final := checkpoint.Split(m.Checkpoint, 2)
	if _, _, err := checkpoint.OpenManifest(ctx, m.Checkpoint); from == to || errors.Is(err, checkpoint.ErrNone) || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var folders []string
	if m.Job.DataFolder() != "" {
		folders = append(folders, m.Job.DataFolder())
	}
	if m.Measured != "" {
		_, measured := checkpoint.Split(m.Measured, 2)
		folders = append(folders, measured)
	}
	for _, folder := range append(folders, final) {
		if err := trained.CopyFolder(ctx, checkpoint.Join(from, folder), checkpoint.Join(to, folder), checkpoint.ManifestName); err != nil {
			return fmt.Errorf("copy the checkpoint: %w", err)
		}
	}
	return nil
}
