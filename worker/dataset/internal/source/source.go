// Package source reads files of every format (CSV, TSV, JSON Lines, libsvm, libffm, Parquet, Arrow) as Arrow record batches. It cuts
// a file into units, ranges of rows that can be read independently of each other.
//
// CSV has a reader of its own, because encoding/csv neither cuts a file into byte ranges for parallel workers nor reads quotes
// that are escaped with a backslash, as Spark writes them.
package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

// BlockRows bounds the rows of a record batch and is the size of a text unit.
const BlockRows = 8192

// Source is one file, or the generator of one split.
type Source interface {
	// Name names the source in messages.
	Name() string
	// Scan cuts the source into units.
	Scan(ctx context.Context) ([]*Unit, error)
	// Load decodes a unit and calls consume for each of its record batches, in
	// order. It is safe for concurrent use.
	Load(ctx context.Context, u *Unit, consume func(*cells.Records) error) error
}

// scanAs is Scan for a source that wraps another, and loads the units in its place.
func scanAs(ctx context.Context, inner, outer Source) ([]*Unit, error) {
	units, err := inner.Scan(ctx)
	for _, u := range units {
		u.Src = outer
	}
	return units, err
}

// OpenAll opens some files.
func OpenAll(files []File, d job.Data, s *schema.Schema) (sources []Source, err error) {
	sources = make([]Source, len(files))
	for i := 0; i < len(files) && err == nil; i++ {
		sources[i], err = Open(files[i], d, s)
	}
	return sources, err
}

// decodersMax bounds the threads that decode at a time, because each holds several times the text of a unit.
const decodersMax = 16

// Decoders returns how many threads decode units side by side.
func Decoders() int { return parallel.Cores(decodersMax) }

// ReadAll calls consume for all record batches of a source, in order.
func ReadAll(ctx context.Context, src Source, consume func(*cells.Records) error) error {
	units, err := src.Scan(ctx)
	if err != nil {
		return err
	}
	return LoadAll(ctx, units, consume)
}

// LoadAll is ReadAll for some units.
func LoadAll(ctx context.Context, units []*Unit, consume func(*cells.Records) error) (err error) {
	for i := 0; i < len(units) && err == nil; i++ {
		if err = context.Cause(ctx); err == nil {
			err = units[i].Src.Load(ctx, units[i], consume)
		}
	}
	return err
}

// Unit is a range of rows that is read as a whole.
type Unit struct {
	Src Source
	// Lo and Hi bound the unit: bytes of a text file, else rows.
	Lo, Hi int64
	// Line is the number of the line at Lo of a text file, from 1.
	Line int
	// Torn lists where in a text file records with unclosed quotes begin.
	Torn []int64
	// text is the unit's bytes while Cut has them.
	text []byte
	// excerpt says that it has only some records of its bytes, from the one with the number first on.
	excerpt bool
	first   int
	// Records counts rows including bad ones.
	Records int
}

// Records counts those of some units.
func Records(units []*Unit) (n int) {
	for _, u := range units {
		n += u.Records
	}
	return n
}

// Excerpt returns a unit with up to n records of a whole one, from the record with the number first on. It returns nil unless the
// source is a plain text file, in which the other records can be passed over.
func (u *Unit) Excerpt(first, n int) *Unit {
	if _, ok := u.Src.(*textFile); !ok {
		return nil
	}
	part := *u
	part.excerpt = true
	part.first = first
	part.Records = min(n, u.Records-first)
	return &part
}

// First returns the number of the first record of an excerpt in its whole unit, and whether the unit is an excerpt.
func (u *Unit) First() (first int, excerpt bool) { return u.first, u.excerpt }

// input is an open file.
type input = storage.Input

// File is an input file, wherever it lies.
type File struct {
	// Path is the file in messages.
	Path string
	// Size is that of the text or the table in it, also when the file is compressed.
	Size  int64
	Found storage.File
	Plain *storage.Content
	// Head makes a scan of text end after the first unit.
	Head bool
	// parked and kept are nil unless the file is read by shares.
	parked *Parked
	kept   *Kept
	// joins are the side tables of the job, and joined names the columns that only they have.
	joins  []Joined
	joined []string
}

func (f *File) Name() string { return f.Path }

// Open opens the file's content and refuses a file that is not what it was.
func (f *File) Open() (input, error) { return f.Plain.Open() }

// Bad returns an InputError about the file.
func (f *File) Bad(format string, args ...any) *fault.InputError {
	return &fault.InputError{File: f.Path, Msg: fmt.Sprintf(format, args...)}
}

// guard turns a panic of a decoding library into an error: a corrupt file must
// not take the worker down.
func (f *File) guard(err *error) {
	if p := recover(); p != nil {
		*err = f.Bad("the file is damaged: %v", p)
	}
}

// diskCache holds what objects and compressed files become.
var diskCache = sync.OnceValue(func() *storage.Cache { return storage.NewCache(storage.DefaultDir(), 0) })

// SetCache is dataset.SetCache.
func SetCache(setting string) error {
	c, err := storage.ParseCache(setting)
	if err == nil {
		diskCache = func() *storage.Cache { return c }
	}
	return err
}

// NewFiles returns the set of the files of some data, which holds on to their copies.
func NewFiles(log *slog.Logger) *storage.Files { return storage.New(diskCache(), log) }

// QuietFiles is NewFiles without a log.
func QuietFiles() *storage.Files { return storage.New(diskCache(), slog.New(slog.DiscardHandler)) }

// Find returns the files that the patterns of one split name: in the order of the
// patterns, the matches of a glob and what a folder holds by name.
func Find(ctx context.Context, in *storage.Files, d job.Data, split string, patterns []string) (all []storage.File, err error) {
	if err := storage.CheckEncoding(d.Encoding); err != nil {
		return nil, &fault.InputError{Msg: "data.encoding: " + err.Error()}
	}
	name := "data." + split
	if split == schema.SplitNames[2] {
		name = cmp.Or(d.TestName, name)
	}
	named := map[string]bool{}
	for _, p := range patterns {
		// The first rules left nothing out.
		found, err := in.Find(ctx, d.Root, p, d.Rules < job.RulesNormal)
		if errors.Is(err, storage.ErrPattern) {
			return nil, &fault.InputError{Msg: fmt.Sprintf("%s: %q is not a valid pattern", name, p)}
		}
		if err != nil {
			return nil, FaultOf(err, name+": ")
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
			return nil, FaultOf(&storage.Fault{Msg: fmt.Sprintf("%s: %q%s", what, p, where)}, name+": ")
		}
		for _, f := range found {
			if slices.Contains(schema.SplitNames[:], split) && (len(d.Train) > 0 || !f.Named) && OfSideTable(d, &f, p) {
				continue
			}
			if named[f.Name] {
				return nil, &fault.InputError{File: f.Name, Msg: fmt.Sprintf("%s names this file twice (again by %q)", name, p)}
			}
			named[f.Name] = true
			if err := findSides(ctx, in, d, split, &f); err != nil {
				return nil, err
			}
			all = append(all, f)
		}
	}
	nameSides(all)
	if split == schema.SplitNames[2] {
		lo, hi := d.TestShare.Range(int64(len(all)))
		all = all[lo:hi]
	}
	return all, nil
}

// VectorsSetting names the setting below spec.data with the pretrained vectors of field i. Find takes it in place of a split.
func VectorsSetting(i int) string { return fmt.Sprintf("fields[%d].vectors.file", i) }

// SideTableSetting is VectorsSetting for the files of a side table.
func SideTableSetting(i int) string { return fmt.Sprintf("side_tables[%d].files", i) }

// Resolve finds the files of a split and makes them readable.
func Resolve(ctx context.Context, in *storage.Files, d job.Data, split string, patterns []string) ([]File, error) {
	all, err := FindReadable(ctx, in, d, split, patterns)
	if err != nil {
		return nil, err
	}
	return prepare(ctx, in, d, all)
}

// FindReadable is Find, and refuses more files than a job in time order can train on.
func FindReadable(ctx context.Context, in *storage.Files, d job.Data, split string, patterns []string) ([]storage.File, error) {
	all, err := Find(ctx, in, d, split, patterns)
	if err != nil {
		return nil, err
	}
	if d.InTime() && split == schema.SplitNames[0] && len(all) > job.PartsMax {
		return nil, &fault.InputError{Msg: fmt.Sprintf("data.train has %d files; with data.order: time it may have %d: "+
			"join some of them, or train them in several jobs with --from", len(all), job.PartsMax)}
	}
	return all, nil
}

// TextOf returns how the files of d are encoded.
func TextOf(d job.Data) storage.Text {
	return storage.Text{Binary: !job.FormatNamed(d.Format).Text, Encoding: d.Encoding}
}

// prepare makes files readable, and leaves out compressed parts without rows.
func prepare(ctx context.Context, in *storage.Files, d job.Data, all []storage.File) ([]File, error) {
	files, err := prepareAs(ctx, in, d, all, TextOf(d))
	return slices.DeleteFunc(files, func(f File) bool { return f.IsEmptyPart() }), err
}

// FaultOf makes what whoever named the data can mend an InputError.
func FaultOf(err error, about string) error {
	f, ok := errors.AsType[*storage.Fault](err)
	if !ok {
		return err
	}
	input := &fault.InputError{File: f.File, Msg: f.Msg}
	if f.File == "" {
		input.Msg = about + f.Msg
	}
	if errors.As(err, new(storage.Damaged)) {
		return input
	}
	return fault.Caused{Err: input, Cause: job.CauseUnreachable, Lasts: errors.As(err, new(storage.Expired))}
}
