package train

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/budget"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/trained"
)

// finish has the publishing gate judge the model of a job that is done. The model is exported to trained.CandidateDir, and moves
// to ExportDir once it has passed, so not even a killed run leaves an unchecked model there. folder is that of a seed, or empty.
func (s *Session) finish(ctx context.Context, last *proto.JobStatus, early *finish.EarlyExplanation, folder string) (*finish.Model, error) {
	m, err := finish.New(last, s.DataRoot)
	if err != nil {
		return nil, err
	}
	m.Continue(early)
	if s.ExportDir == "" {
		return m, s.judge(ctx, m)
	}
	workdir := filepath.Dir(s.ExportDir)
	candidate := filepath.Join(workdir, trained.CandidateDir, folder)
	m.Destination = filepath.Join(s.ExportDir, folder)
	to := candidate
	if _, err := os.Lstat(m.Destination); err == nil { // the run was interrupted after the verdict
		to = m.Destination
	}
	if b := m.Job.Spec.Budget; b.Serves() && m.Result.Frontier == nil && s.Begin.Tell != nil {
		s.Begin.Tell("%s: fits the model into its budget of %s", last.GetJob(), b.Serving)
	}
	err = persist(ctx, m.Job, s.Begin.Tell, func() error {
		_, err := m.Export(ctx, to, budget.Options{Keep: true}, func() (*artifact.Manifest, error) { return s.export(ctx, last, to) })
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("export the trained model: %w\nthe servers' data are kept: fathom run --resume --workdir %s tries again", err, workdir)
	}
	if err := s.judge(ctx, m); err != nil {
		return nil, err
	}
	if m.Result.Gate.HoldsBack() {
		return m, m.Move(candidate)
	}
	if err := m.Move(m.Destination); err != nil {
		return nil, err
	}
	if folder != "" {
		_ = os.Remove(filepath.Dir(candidate)) // it stays if the model of another seed is held back
	}
	return m, nil
}

// judge adds the verdict. A model that is held back gets a checkpoint, unless its job has left one.
func (s *Session) judge(ctx context.Context, m *finish.Model) error {
	err := persist(ctx, m.Job, s.Begin.Tell, func() error { return m.Judge(ctx, s.Force) })
	if err == nil && m.Result.Gate.HoldsBack() && m.Checkpoint == "" { // the servers' data are about to be deleted
		m.Result.AddCheckpoint(s.Control.Checkpoint(ctx, &proto.CheckpointRequest{Job: m.Result.Job}))
	}
	return cmp.Or(context.Cause(ctx), err)
}
