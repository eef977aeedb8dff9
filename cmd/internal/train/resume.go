package train

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// Resumed is how an interrupted run goes on.
type Resumed struct {
	Job *job.Job
	// Restore is the location of the checkpoint that a new cluster begins with, From what
	// it is of; empty and nil: the run goes on from its servers' logs.
	Restore string
	From    *checkpoint.Manifest
	// DataRoot is where the data lie now; empty: they are generated, or the job says.
	DataRoot string
}

// Resume finds out how the run in a working directory goes on: from its servers' logs if they
// are there and fromCheckpoint does not forbid it, else from its newest checkpoint.
func Resume(ctx context.Context, dir string, sets []string, fromCheckpoint bool) (*Resumed, error) {
	text, err := os.ReadFile(filepath.Join(dir, trained.JobFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fault.Input(fmt.Errorf("%s is not the working directory of a run: it has no %s", dir, trained.JobFile))
	}
	if err != nil {
		return nil, fmt.Errorf("read the job: %w", err)
	}
	if _, err := os.Stat(filepath.Join(dir, report.ResultFile)); err == nil && !fromCheckpoint {
		return nil, fault.Input(fmt.Errorf("the run in %s is done", dir))
	}
	logs, err := processFolders(filepath.Join(dir, DataDir))
	if err != nil {
		return nil, fmt.Errorf("look for the servers' logs: %w", err)
	}
	if len(logs) > 0 && !fromCheckpoint {
		return resumeLogs(ctx, dir, text, sets)
	}
	return resumeCheckpoint(ctx, dir, text, sets)
}

// resumeLogs goes on from the servers' logs, with the job as it was. Only where the
// data lie may have changed.
func resumeLogs(ctx context.Context, dir string, text []byte, sets []string) (*Resumed, error) {
	j, err := job.FromJSON(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", trained.JobFile, err)
	}
	for _, s := range sets {
		root, moved := strings.CutPrefix(s, "spec.data.root=")
		if !moved {
			return nil, fault.Input(errors.New("the run continues from its servers' logs, with the job and the cluster it began with: of --set only spec.data.root is possible, the others and sizes go with --from-checkpoint"))
		}
		if j.Spec.Data.Root, err = bucket.Absolute(root); err != nil {
			return nil, fmt.Errorf("data root %s: %w", root, err)
		}
	}
	r := &Resumed{Job: j}
	if j.Spec.Data.Format != job.FormatSynthetic {
		// Without them the workers would end the job for good.
		if err := discovery.Present(ctx, j.Spec.Data); err != nil {
			return nil, fmt.Errorf("%w\nnothing is lost: the run continues when the data are there", err)
		}
		r.DataRoot = j.Spec.Data.Root
	}
	if len(sets) > 0 {
		err = WriteFile(filepath.Join(dir, trained.JobFile), j.JSON())
	}
	return r, err
}

// resumeCheckpoint goes on from the newest checkpoint, on a new cluster.
func resumeCheckpoint(ctx context.Context, dir string, text []byte, sets []string) (*Resumed, error) {
	j, err := job.ParseStored(filepath.Join(dir, trained.JobFile), text, sets)
	if err != nil {
		return nil, err
	}
	if len(j.Spec.Train.Seeds) > 0 {
		return nil, fault.Input(errors.New("a run of several seeds can be resumed from its servers' logs only, and they are gone"))
	}
	if j.Spec.Checkpoint.Dir == "" {
		return nil, fault.Input(fmt.Errorf("%s has neither the servers' logs nor checkpoints", dir))
	}
	newest, err := checkpoint.NewestIntact(ctx, j.Spec.Checkpoint.Dir)
	if errors.Is(err, checkpoint.ErrNone) {
		return nil, fault.Input(fmt.Errorf("there is no checkpoint in %s", j.Spec.Checkpoint.Dir))
	}
	if err != nil {
		return nil, err
	}
	given := job.Given{}
	for _, s := range sets {
		path, _, _ := strings.Cut(s, "=")
		given[path] = true
	}
	if sized(given) {
		if err := ChooseSharing(dir, given); err != nil {
			return nil, err
		}
	}
	return &Resumed{Job: j, Restore: checkpoint.Join(j.Spec.Checkpoint.Dir, newest.Name), From: newest.Manifest}, setAside(dir)
}
