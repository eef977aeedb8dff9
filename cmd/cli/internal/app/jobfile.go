package app

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/fathom-train/fathom/cmd/internal/train/shortjob"
	"github.com/fathom-train/fathom/deploy/jobfile"
	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
)

// Source reads a job that is trained once, without --from.
func (a *App) Source(path string, sets []string) (shortjob.Whole, error) {
	return a.SourceFor(path, sets, &JobFlags{})
}

// SourceFor reads a job. Data and a short job are completed, and added columns are examined.
func (a *App) SourceFor(path string, sets []string, f *JobFlags) (shortjob.Whole, error) {
	w, err := a.wholeJob(path, sets, f)
	if err != nil {
		return w, err
	}
	return a.Admit(path, w, f)
}

// Admit examines the columns that a job adds. Only the commands that infer jobs here can reach the model that it continues.
func (a *App) Admit(path string, w shortjob.Whole, f *JobFlags) (shortjob.Whole, error) {
	earlier := shortjob.Earlier{From: f.Guess != nil}
	if f.Guess != nil && f.Follow {
		earlier.Store = f.Publish
	}
	return w.Admit(cmp.Or(a.Looking, a.Interrupts.Ctx), path, earlier)
}

func (a *App) wholeJob(path string, sets []string, f *JobFlags) (w shortjob.Whole, err error) {
	var text []byte
	if shortjob.NamesData(path) {
		text, err = shortjob.ForData(path, f.MoreData...)
	} else if _, err = os.Stat(path); err == nil && len(f.MoreData) > 0 {
		err = fault.Input(fmt.Errorf("%s is a job, which names its own files: give one job, or several files with data", path))
	} else if text, err = a.readJob(path); err != nil {
		err = fault.Input(fmt.Errorf("read job: %w", err))
	}
	if err != nil {
		return w, err
	}
	short := job.IsShort(text)
	if f.Guess.Given() && (!short || f.From != "") {
		return w, ErrGuessed
	}
	if !short {
		return shortjob.Whole{Text: text, Sets: sets}, nil
	}
	o := shortjob.Options{From: f.From, Follow: f.Follow, Publish: f.Publish}
	if f.Guess != nil {
		o.Flags = &shortjob.Flags{Given: f.Guess.Given()}
		if o.Flags.Options, err = f.Guess.Options(); err != nil {
			return w, err
		}
	}
	return shortjob.Complete(cmp.Or(a.Looking, a.Interrupts.Ctx), path, text, sets, o)
}

// LoadJob reads and resolves a job file ("-" is standard input). The data root
// and the directory of checkpoints become absolute, because the processes run in
// other directories.
func (a *App) LoadJob(path string, sets []string) (*job.Job, error) {
	j, _, err := a.LoadGiven(path, sets)
	return j, err
}

// LoadGiven is LoadJob, and reports what the file and the sets give.
func (a *App) LoadGiven(path string, sets []string) (*job.Job, job.Given, error) {
	s, err := a.Source(path, sets)
	if err != nil {
		return nil, nil, err
	}
	return jobfile.Resolve(path, s.Text, s.Sets)
}

// LoadSubmitted is LoadJob for a coordinator, whose file on Kubernetes is a resolved job. That omits settings that are zero or
// false, which would get their defaults if it were resolved again. jobFile is what a model store keeps for later updates. That of a
// resolved job lies beside it, if anywhere.
func (a *App) LoadSubmitted(path string, sets []string) (j *job.Job, jobFile []byte, err error) {
	s, err := a.Source(path, sets)
	if err != nil {
		return nil, nil, err
	}
	text, sets := s.Text, s.Sets
	var compact bytes.Buffer
	if j, err := job.FromJSON(text); err == nil && len(sets) == 0 && json.Compact(&compact, text) == nil && bytes.Equal(compact.Bytes(), j.JSON()) {
		if jobFile, err = os.ReadFile(filepath.Join(filepath.Dir(path), manifest.SourceFile)); errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
		return j, jobFile, err
	}
	if j, _, err = jobfile.Resolve(path, text, sets); err != nil {
		return nil, nil, err
	}
	jobFile, err = jobfile.Standalone(path, text, sets)
	return j, jobFile, err
}

// TellOf warns of a job's settings.
func (a *App) TellOf(j *job.Job, warnings []string) {
	for _, warning := range warnings {
		a.Warnf("%s: %s", j.Metadata.Name, warning)
	}
}

func (a *App) readJob(path string) ([]byte, error) {
	r := a.In
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close() // read only
		r = f
	}
	text, err := io.ReadAll(io.LimitReader(r, shortjob.BytesMax+1))
	if err != nil {
		return nil, err
	}
	if len(text) > shortjob.BytesMax {
		return nil, fmt.Errorf("%s: larger than %d bytes", path, shortjob.BytesMax)
	}
	return text, nil
}
