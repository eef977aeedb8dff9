package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/cmd/internal/training/draft"
	"github.com/fathom-train/fathom/cmd/internal/training/train"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/bucket"
)

// jobSource is the text of a whole job, with the sets that are still to be applied to it.
type jobSource struct {
	text []byte
	sets []string
	// guesses is what fathom init would say, if the user has named data or a short job.
	guesses   []string
	completed bool
}

// source reads a job. Data and a short job are completed by the code of fathom init. daily says that the job will be read
// again for other data.
func (a *app) source(path string, sets []string, daily bool) (s jobSource, err error) {
	if namesData(path) {
		s.text, err = shortJobFor(path)
	} else {
		s.text, err = a.jobText(path)
	}
	if err != nil || !job.IsShort(s.text) {
		return jobSource{text: s.text, sets: sets}, err
	}
	s.completed = true
	s.text, s.sets, err = job.Complete(path, s.text, sets, func(given *job.Job) (proposal []byte, err error) {
		d := given.Spec.Data
		if (daily || given.Spec.From != nil) && d.Format != job.FormatSynthetic {
			return nil, fault.Input(errShortDaily)
		}
		if err := train.CheckLocations(&d); err != nil {
			return nil, err
		}
		proposal, s.guesses, err = draft.Propose(a.interrupts.ctx, given)
		if err != nil && initFlag.MatchString(err.Error()) {
			err = fmt.Errorf("%w\nfathom init takes these flags, and writes a job that you can edit", err)
		}
		return proposal, err
	})
	return s, err
}

var errShortDaily = errors.New("--from and --follow need a whole job, because the guesses for a short one change with the data: " +
	"use job.yaml of the earlier working directory with --set data.train=FILE --set 'data.holdout={valid: 0.1}', or write one with fathom init")

var (
	initFlag = regexp.MustCompile(`[\s(]--[a-z]`)
	// jobKey finds the beginning of a job whose file has an unusual name.
	jobKey = regexp.MustCompile(`apiVersion"?\s*:|(?m)^(spec|data):`)
)

// namesData reports whether an argument is a file, folder, pattern or URL with records, and not a job.
func namesData(path string) bool {
	if path == "-" || slices.Contains([]string{".yaml", ".yml"}, strings.ToLower(filepath.Ext(path))) {
		return false
	}
	info, err := os.Stat(path)
	if err != nil {
		return bucket.IsURL(path) || strings.ContainsAny(path, "*?[")
	}
	if !info.Mode().IsRegular() {
		return info.IsDir()
	}
	f, err := os.Open(path)
	if err != nil {
		return false // reading it as a job reports that
	}
	defer f.Close() // read only
	head, err := io.ReadAll(io.LimitReader(f, jobBytesMax+1))
	return err == nil && len(head) > 0 && !jobKey.Match(head)
}

// shortJobFor returns the short job that trains on the data at a path.
func shortJobFor(path string) ([]byte, error) {
	if _, err := os.Stat(filepath.Join(path, "job.json")); err == nil {
		return nil, fault.Input(fmt.Errorf("%s is a working directory: name a job file or data, or continue there with fathom run --resume --workdir %s", text.Line(path), text.Shell(path)))
	}
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	return json.Marshal(map[string]any{"data": map[string]string{"root": root, "train": path}})
}

// wholeJobFile is where a working directory has the job that a short one has become.
const wholeJobFile = "job.yaml"

// store writes the job into a working directory, with its sets.
func (s jobSource) store(path, dir string) error {
	text, err := job.Edit(path, s.text, s.sets)
	if err != nil {
		return err
	}
	return writeNew(filepath.Join(dir, wholeJobFile), text)
}
