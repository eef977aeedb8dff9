package dataset

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/zeebo/xxh3"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/place"
)

// blockRows bounds the rows of a record batch and is the size of a text unit.
const blockRows = 8192

// source is one file, or the generator of one split.
type source interface {
	// name names the source in messages.
	name() string
	// scan cuts the source into units.
	scan(ctx context.Context) ([]*unit, error)
	// load decodes a unit and calls consume for each of its record batches, in
	// order. It is safe for concurrent use.
	load(ctx context.Context, u *unit, consume func(*records) error) error
}

// unit is a range of rows that is read as a whole.
type unit struct {
	src source
	// split and number name the unit: the number-th of its split.
	split  string
	number int
	// lo and hi bound the unit: bytes of a text file, else rows.
	lo, hi int64
	// line is the number of the line at lo of a text file, from 1.
	line int
	// torn lists where in a text file records with unclosed quotes begin.
	torn []int64
	// first is the number of the unit's first row in a Parquet or Arrow file.
	first int64
	// records counts rows including bad ones.
	records int

	// What follows is known after indexing.

	rows      int // without bad ones
	positives int64
	bytes     int64 // of the decoded block
	sum       xxh3.Uint128

	entry entry // guarded by cache.mu
	// disk is where the block is when memory has no room for it; whoever loads the entry
	// has it alone.
	disk spilled
}

// input is an open file.
type input = place.Input

// stamp is what is known of a file's content.
type stamp struct{ size int64 }

// file is an input file, wherever it lies.
type file struct {
	// path is the file in messages.
	path string
	// stamp is that of the text or the table in it, also when the file is compressed.
	stamp stamp
	// recoded says that the text is not UTF-8 where it lies.
	recoded bool
	found   place.File
	plain   *place.Content
}

func (f *file) name() string { return f.path }

// open opens the file's content and refuses a file that is not what it was.
func (f *file) open() (input, error) { return f.plain.Open() }

// bad returns an InputError about the file.
func (f *file) bad(format string, args ...any) *InputError {
	return &InputError{File: f.path, Msg: fmt.Sprintf(format, args...)}
}

// guard turns a panic of a decoding library into an error: a corrupt file must
// not take the worker down.
func (f *file) guard(err *error) {
	if p := recover(); p != nil {
		*err = f.bad("the file is corrupt: %v", p)
	}
}

// diskCache holds what objects and compressed files become.
var diskCache = sync.OnceValue(func() *place.Cache { return place.NewCache(place.DefaultDir(), 0) })

// SetCache says where copies of data from object stores and compressed files are kept on
// disk, and how many bytes of them: "DIR", "DIR,SIZE" or ",SIZE", as in
// "/scratch/fathom,200GB". The default is a folder of the user's caches, and half of what
// is free there. It is for the start of a process.
func SetCache(setting string) error {
	c, err := place.ParseCache(setting)
	if err == nil {
		diskCache = func() *place.Cache { return c }
	}
	return err
}

// newFiles returns the set of the files of some data, which holds on to their copies.
func newFiles(log *slog.Logger) *place.Files { return place.New(diskCache(), log) }

// find returns the files that the patterns of one split name: in the order of the
// patterns, the matches of a glob and what a folder holds by name.
func find(ctx context.Context, in *place.Files, d job.Data, split string, patterns []string) (all []place.File, err error) {
	for _, p := range patterns {
		// The first rules left nothing out.
		found, err := in.Find(ctx, d.Root, p, d.Rules < job.RulesNormal)
		if errors.Is(err, place.ErrPattern) {
			return nil, &InputError{Msg: fmt.Sprintf("data.%s: %q is not a valid pattern", split, p)}
		}
		if err != nil {
			return nil, faultOf(err, "data."+split+": ")
		}
		if len(found) == 0 {
			what := "no such file"
			if strings.ContainsAny(p, "*?[") {
				what = "no file matches"
			}
			where := ""
			if !filepath.IsAbs(p) && !strings.Contains(p, "://") {
				where = fmt.Sprintf(" in data.root %q (another directory: --root DIR, or for a training --set spec.data.root=DIR)", d.Root)
			}
			return nil, &InputError{Msg: fmt.Sprintf("data.%s: %s: %q%s", split, what, p, where)}
		}
		for _, f := range found {
			if slices.ContainsFunc(all, func(g place.File) bool { return f.Name == g.Name }) {
				return nil, &InputError{File: f.Name, Msg: fmt.Sprintf("data.%s names this file twice (again by %q)", split, p)}
			}
			all = append(all, f)
		}
	}
	return all, nil
}

// resolve finds the files of a split and makes them readable.
func resolve(ctx context.Context, in *place.Files, d job.Data, split string, patterns []string) ([]file, error) {
	all, err := find(ctx, in, d, split, patterns)
	if err != nil {
		return nil, err
	}
	if err := checkParts(d, split, len(all)); err != nil {
		return nil, err
	}
	if err := place.CheckEncoding(d.Encoding); err != nil {
		return nil, &InputError{Msg: "data.encoding: " + err.Error()}
	}
	contents, err := in.Prepare(ctx, all, place.Text{Binary: !job.FormatNamed(d.Format).Text, Encoding: d.Encoding})
	if err != nil {
		return nil, faultOf(err, "")
	}
	var files []file
	for i, c := range contents {
		if c.Size > 0 || all[i].Named { // else a compressed part without rows
			files = append(files, file{path: all[i].Name, stamp: stamp{c.Size}, recoded: c.Recoded, found: all[i], plain: c})
		}
	}
	return files, nil
}

// faultOf makes what whoever named the data can mend an InputError.
func faultOf(err error, about string) error {
	var f *place.Fault
	if !errors.As(err, &f) {
		return err
	}
	if f.File == "" {
		return &InputError{Msg: about + f.Msg}
	}
	return &InputError{File: f.File, Msg: f.Msg}
}
