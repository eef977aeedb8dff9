package events

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/machine"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/huge"
)

// Folder is a job.DataFolder that is complete, or an artifact.
type Folder struct {
	Location string `json:"-"`
	Digest   string `json:"digest"`
	// Files are all but the records.
	Files   []artifact.File `json:"files"`
	Notices []string        `json:"notices,omitempty"`
	// Steps has when each step of the held-out choices begins, except for the first.
	Steps []int64 `json:"steps,omitempty"`
	// Update is nil in the folders of release 0.4.
	Update *Update `json:"update,omitempty"`
}

// OpenFolder reads the summary of a folder. The error wraps fs.ErrNotExist unless that is complete.
func OpenFolder(ctx context.Context, location string) (*Folder, error) {
	f := &Folder{Location: location}
	text, err := checkpoint.ReadFile(ctx, location, summaryFile)
	if err == nil {
		err = json.Unmarshal(text, f)
	}
	if err != nil {
		return nil, fmt.Errorf("the records and counts of the event log, beside the checkpoints: %w", err)
	}
	return f, nil
}

// Served lists the files that belong into the artifact.
func (f *Folder) Served(e *job.Events) []artifact.File {
	return slices.DeleteFunc(slices.Clone(f.Files), func(file artifact.File) bool {
		return !slices.Contains([]string{job.EventItems, CountsFile, aboutFile}, file.Name) && (file.Name != UsersFile || !e.HasHistories())
	})
}

// index returns the place of a file in Files, or -1.
func (f *Folder) index(name string) int {
	return slices.IndexFunc(f.Files, func(file artifact.File) bool { return file.Name == name })
}

// read compares a file with its checksum, if use reads all of it.
func (f *Folder) read(ctx context.Context, name string, use func(io.Reader) error) error {
	i := f.index(name)
	if i < 0 {
		return inputError("the model has no histories (%s): continue from its checkpoint, working directory or model store", name)
	}
	return f.Files[i].Read(ctx, f.Location, use)
}

func (f *Folder) whole(ctx context.Context, name string) (file []byte, err error) {
	err = f.read(ctx, name, func(r io.Reader) (err error) { file, err = io.ReadAll(r); return err })
	return file, err
}

// Counts reads a file of counts.
func (f *Folder) Counts(ctx context.Context, name string) (*Counts, error) {
	i := f.index(name)
	if i < 0 {
		return nil, errDamaged
	}
	file := f.Files[i]
	if limit := cmp.Or(machine.Memory(), math.MaxUint32); uint64(file.Bytes) > limit { // a damaged manifest may give any size
		return nil, fmt.Errorf("%s should have %s bytes, and this process has %s of memory", name, show.Grouped(file.Bytes), show.Grouped(limit))
	}
	content := huge.Make[byte](int(file.Bytes))
	err := file.Read(ctx, f.Location, func(r io.Reader) error {
		for piece := range slices.Chunk(content, 256<<10) { // each is summed while it is in a cache
			if _, err := io.ReadFull(r, piece); err != nil {
				return err
			}
		}
		return checkpoint.AtEnd(r)
	})
	if err != nil {
		return nil, err
	}
	return ParseCounts(content)
}

var errComplete = errors.New("other workers have completed the records")

// create writes a file, and adds it to the Files.
func (f *Folder) create(ctx context.Context, name string, write func(io.Writer) error) error {
	b, err := checkpoint.Open(ctx, f.Location)
	if err != nil {
		return err
	}
	var sum summed
	err = b.Create(ctx, name, func(to io.Writer) error {
		sum = summed{Hash: sha256.New()}
		w := bufio.NewWriterSize(io.MultiWriter(to, &sum), 1<<18)
		if err := cmp.Or(write(w), w.Flush()); err != nil {
			return err
		}
		if f.complete(ctx) { // a late worker must not replace a file that is being trained on
			return errComplete
		}
		return nil
	})
	if err == nil {
		f.Files = append(f.Files, artifact.File{Name: name, Bytes: sum.bytes, SHA256: fmt.Sprintf("%x", sum.Sum(nil))})
	}
	return err
}

type summed struct {
	hash.Hash
	bytes int64
}

func (s *summed) Write(b []byte) (int, error) {
	s.bytes += int64(len(b))
	return s.Hash.Write(b)
}

// complete is false if the store cannot tell. The next write then reports why.
func (f *Folder) complete(ctx context.Context) bool {
	_, err := OpenFolder(ctx, f.Location)
	return err == nil
}

// scratch is the folder of the files that one round leaves to the next.
const scratch = "scratch/"

// finish makes the folder complete.
func (f *Folder) finish(ctx context.Context) error {
	f.Files = slices.DeleteFunc(f.Files, func(file artifact.File) bool { return strings.Contains(file.Name, "/") })
	if err := f.create(ctx, summaryFile, func(w io.Writer) error { return json.NewEncoder(w).Encode(f) }); err != nil {
		return err
	}
	b, err := checkpoint.Open(ctx, f.Location)
	if err != nil {
		return err
	}
	return checkpoint.Delete(ctx, b, strings.TrimSuffix(scratch, "/"))
}

func inputError(format string, a ...any) error {
	return &dataset.InputError{Msg: fmt.Sprintf(format, a...)}
}
