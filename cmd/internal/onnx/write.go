package onnx

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/worker/trained"
)

// The files of a directory. That of the tensors is there when the model is too large for one file.
const (
	ModelFile   = "model.onnx"
	TensorsFile = "model.onnx.data"
)

// place says which tensors go to TensorsFile: those of large bytes or more, once all of them together
// have more than inside.
type place struct{ inside, large int64 }

// places leaves some of an ONNX file for the nodes.
var places = place{inside: onnx.FileMax - 64<<20, large: 1 << 20}

// ErrOptions is wrapped by errors about Options, and about fields that have the name of something else
// in the file.
var ErrOptions = errors.New("this model cannot be written so")

// Options say what the inputs are like.
type Options struct {
	// Lists are fields with several values, besides those whose data say so.
	Lists []string
	// Values are data, named as the test split, whose values the model then takes as texts. Nil: it
	// takes keys.
	Values *job.Data
}

// Result reports what was written.
type Result struct {
	Opset  int
	Inputs []onnx.Port
	Bytes  int64 // of all files
}

// Write writes the model to a directory, which must not exist and is there whole or not at all.
func Write(ctx context.Context, dir string, models *trained.Models, o Options) (*Result, error) {
	return write(ctx, dir, models, o, places)
}

func write(ctx context.Context, dir string, models *trained.Models, o Options, to place) (r *Result, err error) {
	if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
		return nil, errors.Join(fmt.Errorf("%s: %w", dir, artifact.ErrExists), err)
	}
	g, err := graphOf(ctx, models, o)
	if err != nil {
		return nil, err
	}
	dir = filepath.Clean(dir)
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return nil, err
	}
	temporary, err := newfile.Mkdir(filepath.Dir(dir), "."+filepath.Base(dir)+".tmp-")
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(temporary))
		}
	}()
	r = &Result{Opset: g.Opset(), Inputs: g.Inputs}
	if g.Bytes() > to.inside && g.Outside(TensorsFile, to.large) {
		if err := r.file(filepath.Join(temporary, TensorsFile), g.WriteOutside); err != nil {
			return nil, err
		}
	}
	m := models.Members[0].Manifest
	facts := map[string]string{"job": models.Name, "state_hash": models.Hash, "step": strconv.FormatUint(m.Step, 10), "program": m.Program}
	if err := r.file(filepath.Join(temporary, ModelFile), func(w io.Writer) error { return g.Write(w, facts) }); err != nil {
		return nil, err
	}
	return r, os.Rename(temporary, dir)
}

// file writes one file durably.
func (r *Result) file(path string, write func(io.Writer) error) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(f, 1<<20)
	err = errors.Join(write(w), w.Flush(), f.Sync())
	if info, e := f.Stat(); e == nil {
		r.Bytes += info.Size()
	}
	return errors.Join(err, f.Close())
}
