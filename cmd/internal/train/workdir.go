package train

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/worker/trained"
)

// Names in the working directory of a run, beside those of package trained.
const (
	// DataDir is where a local cluster keeps etcd's and the servers' data.
	DataDir = "data"
	// BaselinesDir has the checkpoints of a comparison until it is finished. That it exists tells --resume to do so.
	BaselinesDir = "baselines"
	// asideDir is where the data go that a run resumed from a checkpoint leaves.
	asideDir = "data-set-aside"
)

// MakeWorkdir makes the working directory of a run. It must be empty: a run
// does not go on where another one ended.
func MakeWorkdir(dir string) (string, error) {
	if dir == "" {
		dir, err := os.MkdirTemp("", "fathom-")
		if err != nil {
			return "", fmt.Errorf("make the working directory: %w", err)
		}
		return dir, nil
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", fmt.Errorf("working directory: %w", err)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", fmt.Errorf("make the working directory: %w", err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", fmt.Errorf("working directory: %w", err)
	}
	if len(entries) > 0 {
		return "", fault.Input(fmt.Errorf("working directory %s is not empty: name a new one", dir))
	}
	return dir, nil
}

// Prepare lets the run in dir be resumed.
func Prepare(j *job.Job, dir string) error {
	if c := &j.Spec.Checkpoint; c.Dir == "" {
		c.Dir = filepath.Join(dir, trained.CheckpointsDir)
	}
	return WriteFile(filepath.Join(dir, trained.JobFile), j.JSON())
}

// KeepRules has a job that begins with a checkpoint read its data by the rules of the
// checkpoint's job, unless its file names others.
func KeepRules(j *job.Job, given job.Given, m *checkpoint.Manifest) error {
	was, err := job.FromJSON(m.Spec)
	if err != nil {
		return fmt.Errorf("job of the checkpoint: %w", err)
	}
	d := &j.Spec.Data
	if given["spec.data.rules"] || d.Format == job.FormatSynthetic || was.Spec.Data.Format == job.FormatSynthetic || d.Rules == was.Spec.Data.Rules {
		return nil
	}
	d.Rules = was.Spec.Data.Rules
	if !given["spec.data.quotes"] {
		d.Quotes = d.DefaultQuotes() // it was a default of the newer rules
	}
	if err := j.Validate(); err != nil {
		return fmt.Errorf("the checkpoint's job reads its data by the rules %d: %w", max(d.Rules, job.RulesFirst), err)
	}
	return nil
}

// WorkdirBeside returns the default working directory of a follower, or "" unless it follows a local folder. It must not
// lie within that folder, where its files would be taken for data.
func WorkdirBeside(path string) string {
	info, err := os.Stat(path)
	if err != nil || !info.IsDir() {
		return ""
	}
	folder, err := filepath.Abs(path)
	if err != nil {
		return ""
	}
	return folder + "-run"
}

// WriteFile writes a file of a working directory in one piece, because a run with half of it cannot be resumed.
func WriteFile(path string, content []byte) error {
	return newfile.Write(path, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}
