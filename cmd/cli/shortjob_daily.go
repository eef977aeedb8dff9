package cli

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/fathom-train/fathom/cmd/internal/training/tune"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/artifact"
)

// The guesses of fathom init change with the data, and a model must keep its features from day to day. So a short job is
// guessed only once: an update takes the job of the earlier run, and a follower keeps its guesses in its model store.

// earlierJob returns the job of the run in a working directory, for the files of a short job.
func earlierJob(ctx context.Context, dir string, given job.Data) ([]byte, error) {
	root, err := bucket.Absolute(given.Root)
	if err != nil {
		return nil, err
	}
	for _, files := range [][]string{given.Train, given.Valid, given.Test, given.Catalog} {
		for i, file := range files {
			if !filepath.IsAbs(file) && !bucket.IsURL(file) { // the earlier job has a root of its own
				files[i] = checkpoint.Join(root, file)
			}
		}
	}
	for _, name := range []string{tune.BestJobFile, wholeJobFile} {
		earlier, err := checkpoint.ReadFile(ctx, dir, name)
		if err == nil {
			return job.Update(checkpoint.Join(dir, name), earlier, given)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("--from: %w", err)
		}
	}
	return nil, fault.Input(fmt.Errorf("--from: %s has no %s, which an update of a data file or a short job needs: name the working directory of the earlier run, "+
		"or name its job file with --set data.train=FILE", text.Line(dir), wholeJobFile))
}

// guessesFile is where a model store has the proposal that completes its follower's short job.
const guessesFile = "guesses.yaml"

// guessesHeader is the first line of that file. It tells which short job the proposal was made for.
func guessesHeader(given job.Data, flags *guessFlags) ([]byte, error) {
	root, err := bucket.Absolute(given.Root)
	if err != nil {
		return nil, err
	}
	all := []any{root, given.Train, given.Valid, given.Test, given.Catalog, given.Label, given.PositiveLabel}
	if flags.given() {
		o, err := flags.options()
		if err != nil {
			return nil, err
		}
		all = append(all, o)
	}
	settings, err := json.Marshal(all)
	return fmt.Appendf(nil, "# fathom has guessed this job for the files and the label with the digest %.8x.\n", sha256.Sum256(settings)), err
}

// storedGuesses returns the proposal that a model store has behind a header, or nil if it has none yet.
func storedGuesses(ctx context.Context, store string, header []byte) ([]byte, error) {
	stored, err := checkpoint.ReadFile(ctx, store, guessesFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	proposal, same := bytes.CutPrefix(stored, header)
	if !same {
		return nil, fault.Input(fmt.Errorf("the follower began with other files or another label, or in another directory: repeat its first command, "+
			"start over with an empty model store, or edit a copy of %s and name that", text.Line(checkpoint.Join(store, guessesFile))))
	}
	return proposal, nil
}

// keepGuesses writes the proposal of a new follower into its model store.
func (s jobSource) keepGuesses(ctx context.Context, store string) error {
	if s.unstored == nil {
		return nil
	}
	return artifact.WithBucket(ctx, store, func(b checkpoint.Bucket) error {
		return b.Create(ctx, guessesFile, func(w io.Writer) error {
			_, err := w.Write(s.unstored)
			return err
		})
	})
}

// workdirBeside returns the default working directory of a follower, or "" unless it follows a local folder. It must not
// lie within that folder, where its files would be taken for data.
func workdirBeside(path string) string {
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
