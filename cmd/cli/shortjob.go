package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/cmd/internal/training/draft"
	"github.com/fathom-train/fathom/cmd/internal/training/train"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/newfile"
)

// jobSource is the text of a whole job, with the sets that are still to be applied to it.
type jobSource struct {
	text []byte
	sets []string
	// guesses is what fathom init would say, if the user has named data or a short job.
	guesses   []string
	completed bool
	// proposal is the job that has filled in the short one.
	proposal []byte
	// unstored is the content of guessesFile, if the model store of a follower still lacks it.
	unstored []byte
}

// source reads a job that is trained once, without --from.
func (a *app) source(path string, sets []string) (jobSource, error) {
	return a.sourceFor(path, sets, &jobFlags{})
}

// sourceFor reads a job. Data and a short job are completed.
func (a *app) sourceFor(path string, sets []string, f *jobFlags) (s jobSource, err error) {
	if namesData(path) {
		s.text, err = shortJobFor(path)
	} else {
		s.text, err = a.jobText(path)
	}
	if err == nil && f.guess.given() && (!job.IsShort(s.text) || f.from != "") {
		return s, errGuessed
	}
	if err != nil || !job.IsShort(s.text) {
		return jobSource{text: s.text, sets: sets}, err
	}
	s.completed = true
	s.text, s.sets, err = job.Complete(path, s.text, sets, func(given *job.Job) (proposal []byte, err error) {
		defer func() { s.proposal = proposal }()
		if err := train.CheckLocations(&given.Spec.Data); err != nil {
			return nil, err
		}
		if !f.follow || f.publish == "" {
			return s.propose(a.interrupts.ctx, given, f)
		}
		header, err := guessesHeader(given.Spec.Data, f.guess)
		if err != nil {
			return nil, err
		}
		proposal, err = storedGuesses(a.interrupts.ctx, f.publish, header)
		if proposal == nil && err == nil {
			proposal, err = s.propose(a.interrupts.ctx, given, f)
			s.unstored = append(header, proposal...)
		}
		return proposal, err
	})
	return s, err
}

// propose returns the job that fills in a short one: that of the earlier run for a warm start, and else that of fathom init.
func (s *jobSource) propose(ctx context.Context, given *job.Job, f *jobFlags) (proposal []byte, err error) {
	from := f.from
	if given.Spec.From != nil {
		from = cmp.Or(from, given.Spec.From.Model)
	}
	if from != "" && given.Spec.Data.Format != job.FormatSynthetic {
		return earlierJob(ctx, from, given.Spec.Data)
	}
	flags, err := cmp.Or(f.guess, new(guessFlags)).options()
	if err != nil {
		return nil, err
	}
	flags.Follows = f.follow
	proposal, s.guesses, err = draft.Propose(ctx, given, flags)
	if err != nil && f.guess == nil && initFlag.MatchString(err.Error()) {
		err = fmt.Errorf("%w\nfathom init takes these flags, and writes a job that you can edit", err)
	}
	return proposal, err
}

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

// wholeJobFile is where a working directory has its job as a file, with the defaults still open for the next update.
const wholeJobFile = "job.yaml"

// store writes the job into a working directory, with its sets and with locations that hold from there.
func (s jobSource) store(path, dir string) error {
	target := filepath.Join(dir, wholeJobFile)
	named, _ := os.Stat(path) // a missing file is the same as no other
	stored, _ := os.Stat(target)
	if os.SameFile(named, stored) { // a follower is restarted with its stored job
		return nil
	}
	j, _, err := train.ResolveJob(path, s.text, s.sets)
	if err != nil {
		return err
	}
	sets := slices.Clone(s.sets)
	if root := j.Spec.Data.Root; root != "" {
		sets = append(sets, "spec.data.root="+strconv.Quote(root))
	}
	if checkpoints := j.Spec.Checkpoint.Dir; checkpoints != "" {
		sets = append(sets, "spec.checkpoint.dir="+strconv.Quote(checkpoints))
	}
	if j.Spec.From != nil { // the file loses the order of the sets, by which the splits were derived
		splits, err := derivedSplits(j.Spec.Data)
		if err != nil {
			return err
		}
		sets = append(sets, splits...)
		if delay := j.Spec.Data.LabelDelay; delay != nil {
			sets = append(sets, "spec.data.label_delay.column="+strconv.Quote(delay.Column))
		}
		if u := j.Spec.Updates; u != nil && u.TimeColumn != "" { // the holdout may have named it
			sets = append(sets, "spec.updates.time_column="+strconv.Quote(u.TimeColumn))
		}
	}
	whole, err := job.Edit(path, s.text, sets)
	if err != nil {
		return err
	}
	return newfile.Write(target, func(w io.Writer) error {
		_, err := w.Write(whole)
		return err
	})
}

// derivedSplits returns the sets that give a job file the splits of its parsed warm start.
func derivedSplits(d job.Data) ([]string, error) {
	if d.Holdout != nil {
		d.Holdout.Updates = 0
	}
	holdout, err := json.Marshal(d.Holdout)
	sets := []string{"spec.data.holdout=" + string(holdout)}
	if len(d.Valid) == 0 {
		sets = append(sets, "spec.data.valid=null")
	}
	return sets, err
}
