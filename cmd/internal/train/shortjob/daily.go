package shortjob

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/worker/trained"

	"github.com/fathom-train/fathom/cmd/internal/tune"
	"github.com/fathom-train/fathom/deploy/jobfile"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// The guesses of fathom init change with the data, and a model must keep its features from day to day. So a short job is
// guessed only once: an update takes the job of the earlier run, and a follower keeps its guesses in its model store.

// Store writes the job into a working directory, with its sets and with locations that hold from there.
func (w Whole) Store(path, dir string) error {
	whole, err := w.standalone(path)
	if err != nil {
		return err
	}
	return train.WriteFile(filepath.Join(dir, trained.WholeJobFile), whole)
}

// standalone returns the text that Store writes.
func (w Whole) standalone(path string) ([]byte, error) {
	return jobfile.Standalone(path, w.Text, w.Sets)
}

// earlierJob returns the job of the run in a working directory, or of a model that a run has published, for the files of a short job.
func earlierJob(ctx context.Context, dir string, given job.Data) ([]byte, error) {
	root, err := bucket.Absolute(given.Root)
	if err != nil {
		return nil, err
	}
	lists := [][]string{given.Train, given.Valid, given.Test, given.Catalog}
	for _, t := range given.SideTables {
		lists = append(lists, t.Files)
	}
	for _, files := range lists {
		for i, file := range files {
			if isRelative(file) { // the earlier job has a root of its own
				files[i] = checkpoint.Join(root, file)
			}
		}
	}
	if model, err := artifact.Locate(ctx, dir); err == nil { // else it is no store
		dir = model
	}
	for _, name := range []string{tune.BestJobFile, trained.WholeJobFile} {
		earlier, err := checkpoint.ReadFile(ctx, dir, name)
		if err == nil && bytes.Contains(earlier, []byte("side_tables")) && len(given.Train) > 1 {
			err = takeNewerTables(ctx, dir, &given)
		}
		if err == nil {
			return job.Update(checkpoint.Join(dir, name), earlier, given)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("--from: %w", err)
		}
	}
	return nil, fault.Input(fmt.Errorf("--from: %s has no %s, which an update of a data file or a short job needs: name the working directory of the earlier run, "+
		"or name its job file with --set data.train=FILE", text.Line(dir), trained.WholeJobFile))
}

// guessesFile is where a model store has the proposal that completes its follower's short job.
const guessesFile = "guesses.yaml"

// proposeOnce takes the proposal from a follower's model store, and makes one only if there is none.
func (w *Whole) proposeOnce(ctx context.Context, given *job.Job, o Options) error {
	headers, err := guessesHeaders(given.Spec.Data, o.Flags)
	if err != nil {
		return err
	}
	stored, err := checkpoint.ReadFile(ctx, o.Publish, guessesFile)
	if errors.Is(err, fs.ErrNotExist) {
		err = w.propose(ctx, given, o)
		w.unstored = append(headers[0], w.Proposal...)
		return err
	}
	if err != nil {
		return err
	}
	if w.Proposal = behind(stored, headers); w.Proposal != nil {
		return nil
	}
	if w.Proposal, err = movedGuesses(stored, given.Spec.Data, o.Flags); w.Proposal != nil || err != nil {
		return err
	}
	return fault.Input(fmt.Errorf("the follower began with other files or another label: repeat its first command, "+
		"start over with an empty model store, or edit a copy of %s and name that", text.Line(checkpoint.Join(o.Publish, guessesFile))))
}

// guessesHeaders are the first lines of guessesFile that tell that its proposal was made for a short job. The first is the one to
// write. It leaves out a root that no file is relative to, because cron starts a command in another directory than its user does.
func guessesHeaders(given job.Data, flags *Flags) (headers [][]byte, err error) {
	root, err := bucket.Absolute(given.Root)
	if err != nil {
		return nil, err
	}
	roots := []string{root}
	if !slices.ContainsFunc(given.Files(), isRelative) {
		roots = []string{"", root}
	}
	for _, root := range roots {
		all := []any{root, given.Train, given.Valid, given.Test, given.Catalog, given.Label, given.PositiveLabel}
		if len(given.SideTables) > 0 {
			all = append(all, given.SideTables)
		}
		if flags != nil && flags.Given {
			all = append(all, flags.Options)
		}
		settings, err := json.Marshal(all)
		if err != nil {
			return nil, err
		}
		headers = append(headers, fmt.Appendf(nil, "# fathom has guessed this job for the files and the label with the digest %.8x.\n", sha256.Sum256(settings)))
	}
	return headers, nil
}

func isRelative(file string) bool { return !filepath.IsAbs(file) && !bucket.IsURL(file) }

// behind returns the proposal that follows one of some headers, or nil.
func behind(stored []byte, headers [][]byte) []byte {
	for _, header := range headers {
		if proposal, same := bytes.CutPrefix(stored, header); same {
			return proposal
		}
	}
	return nil
}

// movedGuesses returns the stored proposal with the given root, or nil if more than the root has changed.
func movedGuesses(stored []byte, given job.Data, flags *Flags) ([]byte, error) {
	root, err := bucket.Absolute(given.Root)
	if err != nil {
		return nil, err
	}
	source, err := job.NewSource(guessesFile, stored, nil)
	if err != nil {
		return nil, err
	}
	was, err := source.Job()
	if err != nil {
		return nil, err
	}
	given.Root = was.Spec.Data.Root
	headers, err := guessesHeaders(given, flags)
	if behind(stored, headers) == nil || !slices.ContainsFunc(was.Spec.Data.Train, isRelative) {
		return nil, err
	}
	return source.Standalone(root, "")
}

// KeepGuesses writes the proposal of a new follower into its model store.
func (w Whole) KeepGuesses(ctx context.Context, store string) error {
	if w.unstored == nil {
		return nil
	}
	return checkpoint.WriteFileAt(ctx, store, guessesFile, w.unstored)
}
