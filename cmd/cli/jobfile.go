package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// jobBytesMax bounds a job file, as package job does; real ones have a few kilobytes.
const jobBytesMax = 1 << 20

// loadJob reads and resolves a job file ("-" is standard input). The data root
// and the directory of checkpoints become absolute, because the processes run in
// other directories.
func (a *app) loadJob(path string, sets []string) (*job.Job, error) {
	j, _, err := a.loadGiven(path, sets)
	return j, err
}

// loadGiven is loadJob, and reports what the file and the sets give.
func (a *app) loadGiven(path string, sets []string) (*job.Job, job.Given, error) {
	s, err := a.source(path, sets, false)
	if err != nil {
		return nil, nil, err
	}
	return resolveJob(path, s.text, s.sets)
}

// loadSubmitted is loadJob for a coordinator, whose file on Kubernetes is a resolved job. That omits settings that are zero or
// false, which would get their defaults if it were resolved again.
func (a *app) loadSubmitted(path string, sets []string) (*job.Job, error) {
	s, err := a.source(path, sets, false)
	if err != nil {
		return nil, err
	}
	text, sets := s.text, s.sets
	var compact bytes.Buffer
	if j, err := job.FromJSON(text); err == nil && len(sets) == 0 && json.Compact(&compact, text) == nil && bytes.Equal(compact.Bytes(), j.JSON()) {
		return j, nil
	}
	j, _, err := resolveJob(path, text, sets)
	return j, err
}

// jobText reads a job file without resolving it.
func (a *app) jobText(path string) ([]byte, error) {
	text, err := a.readJob(path)
	if err != nil {
		return nil, fault.Input(fmt.Errorf("read job: %w", err))
	}
	return text, nil
}

// resolveForCluster is resolveJob for a job that is sent to a cluster. It tells what the job loses by the defaults of version 1.
// placed says that the cluster will give it a place for checkpoints.
func (a *app) resolveForCluster(path string, text []byte, sets []string, placed bool) (*job.Job, error) {
	j, given, err := resolveJob(path, text, sets)
	if err != nil {
		return nil, err
	}
	if notice := j.Coupled(given); notice != "" {
		fmt.Fprintf(a.err, "%s: %s\n", j.Metadata.Name, notice)
	}
	if j.LosesBest() && !placed {
		fmt.Fprintf(a.err, "%s: without spec.checkpoint.dir, restore_best is off: the job ends with its last model, and fathom run with the best. Set it to get the same model\n", j.Metadata.Name)
	}
	return j, nil
}

// resolveJob is loadGiven for a text that was read already.
func resolveJob(path string, text []byte, sets []string) (*job.Job, job.Given, error) {
	j, given, err := job.ParseGiven(path, text, sets)
	if err != nil {
		return nil, nil, err
	}
	if j.Spec.Data.Root != "" {
		if j.Spec.Data.Root, err = bucket.Absolute(j.Spec.Data.Root); err != nil {
			return nil, nil, fmt.Errorf("data root %s: %w", j.Spec.Data.Root, err)
		}
	}
	if err := checkLocations(&j.Spec.Data); err != nil {
		return nil, nil, err
	}
	if dir := j.Spec.Checkpoint.Dir; dir != "" {
		// Before it is written anywhere: a location may have a password in it.
		if err := checkpoint.CheckLocation(dir); err != nil {
			return nil, nil, fault.Input(fmt.Errorf("%s: spec.checkpoint.dir: %w", path, err))
		}
	}
	if dir := j.Spec.Checkpoint.Dir; dir != "" && !strings.Contains(dir, "://") {
		if j.Spec.Checkpoint.Dir, err = filepath.Abs(dir); err != nil {
			return nil, nil, fmt.Errorf("directory of checkpoints %s: %w", dir, err)
		}
	}
	return j, given, nil
}

// checkLocations refuses URLs that no worker can open, before they are stored anywhere:
// they may have secrets.
func checkLocations(d *job.Data) error {
	for _, l := range slices.Concat([]string{d.Root}, d.Train, d.Valid, d.Test, d.Catalog) {
		if _, err := bucket.Parse(l); err != nil {
			return fault.Input(fmt.Errorf("spec.data: %w", err))
		}
	}
	return nil
}

func (a *app) readJob(path string) ([]byte, error) {
	r := a.in
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close() // read only
		r = f
	}
	text, err := io.ReadAll(io.LimitReader(r, jobBytesMax+1))
	if err != nil {
		return nil, err
	}
	if len(text) > jobBytesMax {
		return nil, fmt.Errorf("%s: larger than %d bytes", path, jobBytesMax)
	}
	return text, nil
}
