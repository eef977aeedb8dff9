package dataset

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
	"github.com/fathom-train/fathom/worker/dataset/internal/synthetic"
)

// Pass is one worker's part in a first pass that several share. It has rounds: one worker calls Merge, which names the
// pieces of the next round; any worker does a Piece; and when all are done, any worker merges their results. The last merge
// makes the index, with which Open gives every worker the Set that the package's Open would, without reading anything.
//
// The index does not depend on the number of pieces, nor on who did which. One method may be called at a time.
type Pass struct {
	set        *Set
	data       job.Data
	files      []passFile // split after split; those that are held out have none
	kept       source.Kept
	decoded    decodedBlocks
	key, shape string
	firstBy    string // how records are identified unless errNatural follows
}

type passFile struct {
	*source.Lazy
	split int
	found *storage.File // nil: generated
}

// indexFormat changes with the structures that workers exchange and store. It is part of every key and shape.
const indexFormat = "fathom index 3"

// recordBytesMin is less than a record takes in any usual file. Data of fewer bytes than that for each row of a shuffle
// window are not worth dividing.
const recordBytesMin = 4

// NewPass lists the files of a job. It returns nil for data that every worker should simply Open. build names the program:
// what another one has stored is not used.
func NewPass(ctx context.Context, d job.Data, build string, log *slog.Logger) (*Pass, error) {
	p, err := listPass(ctx, d, build, log)
	if p != nil && p.bytes() <= recordBytesMin*p.set.windowRows {
		return nil, p.Close()
	}
	return p, err
}

// listPass is NewPass for data of any size.
func listPass(ctx context.Context, d job.Data, build string, log *slog.Logger) (*Pass, error) {
	if d.Format != job.FormatSynthetic && d.Rules < job.RulesNormal {
		return nil, nil // they have other units
	}
	d.Identity.Chosen = "" // the index also serves jobs that have not chosen yet
	s, err := newSet(d, false, true, log)
	if err != nil {
		return nil, err
	}
	s.schema.Tolerance = trainingTolerance(ctx)
	s.parked = new(source.Parked)
	s.files.ReadDirectly()
	p := &Pass{set: s, data: d, firstBy: s.schema.Identity.By}
	p.kept.Reset(s.cache.capacity)
	if err = p.list(ctx); err == nil {
		err = p.identify(ctx, build)
	}
	if err != nil || len(p.files) == 0 || p.files[0].split != 0 {
		return nil, errors.Join(err, s.Close())
	}
	return p, nil
}

// list finds the files without opening any.
func (p *Pass) list(ctx context.Context) error {
	s, d := p.set, p.data
	if d.Format == job.FormatSynthetic {
		sources := map[string][]source.Source{}
		err := s.addSynthetic(d, sources)
		for split, name := range schema.SplitNames {
			for _, src := range sources[name] {
				p.files = append(p.files, passFile{Lazy: source.Ready(src, 2*recordBytesMin*src.(*synthetic.Generated).Rows), split: split})
			}
		}
		return err
	}
	for split, patterns := range [][]string{d.Train, d.Valid, d.Test} {
		if s.schema.HeldOut(schema.SplitNames[split]) {
			continue
		}
		found, err := source.FindReadable(ctx, s.files, d, schema.SplitNames[split], patterns)
		if err != nil {
			return err
		}
		for i, f := range found {
			p.files = append(p.files, passFile{source.NewLazy(s.files, f, d, s.schema, s.parked, &p.kept), split, &found[i]})
		}
	}
	return nil
}

func (p *Pass) bytes() (n int64) {
	for _, f := range p.files {
		n += f.Size
	}
	return n
}

// identify computes the key and the shape.
func (p *Pass) identify(ctx context.Context, build string) error {
	d := p.data.WithoutFits()
	d.Root, d.CacheBytes, d.ShuffleVersion = "", 0, 0
	shape, key := xxh3.New(), xxh3.New()
	for i, f := range d.Fields {
		if f.Vectors == nil {
			continue
		}
		found, err := source.Find(ctx, p.set.files, p.data, source.VectorsSetting(i), []string{f.Vectors.File})
		if err != nil {
			return fmt.Errorf("vectors of field %s: %w", f.Name, err)
		}
		for _, v := range found {
			fmt.Fprintf(shape, "vectors %d\n", v.Size)
			fmt.Fprintf(key, "%q %q\n", v.Name, v.Version)
		}
		v := *f.Vectors
		v.Width, v.Digest, d.Fields[i].Vectors = 0, "", &v // the first pass fills them in
	}
	settings, err := json.Marshal(d)
	if err != nil {
		return fmt.Errorf("encode the settings of the data: %w", err)
	}
	fmt.Fprintf(shape, "%s\n%s\n", indexFormat, settings)
	versioned := true
	for _, f := range p.files {
		fmt.Fprintf(shape, "%d %d\n", f.split, f.Size)
		fmt.Fprintf(key, "%q %q\n", f.Name(), f.Version)
		if f.found != nil {
			versioned = versioned && f.Version != ""
			fmt.Fprintf(key, "%#v\n", f.found.Partitions) // a table's log may change them
			for _, side := range f.found.Sides {
				fmt.Fprintf(key, "%q %q\n", side.Name, side.Version)
			}
			if f.found.Table != nil {
				fmt.Fprintf(key, "%q %#v\n", f.found.Table.Columns, f.found.Table.Mapping)
			}
			if vector, ok := f.found.Vector(); ok {
				fmt.Fprintf(shape, "%#v\n", vector)
			}
		}
	}
	p.shape = fmt.Sprintf("%x", shape.Sum128().Bytes())
	fmt.Fprintf(key, "%s %q %q %q\n", p.shape, build, p.set.files.Left(), p.set.files.Doubts())
	if versioned {
		p.key = fmt.Sprintf("%x", key.Sum128().Bytes())
	}
	return nil
}

// Key names the settings and the files with their sizes and versions: an index of the same key is one of these data. It is
// empty where a store tells no versions.
func (p *Pass) Key() string { return p.key }

// Shape names the settings and the sizes of the files, which all copies of the data have in common.
func (p *Pass) Shape() string { return p.shape }

// Close ends a pass that was not opened.
func (p *Pass) Close() error { return p.set.Close() }

// index is all that a worker must know of the data without having read them.
type index struct {
	// Key is empty if workers with different ones have made it.
	Key string
	// Small says that the data fit a shuffle window, and nothing else follows: every worker needs all of them anyway.
	Small   bool
	By      string          // see schema.Identity
	Habits  []source.Habits // by file
	Units   []unitEntry
	Report  report
	Counted map[string]*fileCensus
}

// unitEntry is a unit of a file, with what it has of each split.
type unitEntry struct {
	File, Line, Records int
	Lo, Hi, Bad         int64
	Torn                []int64
	Of                  []unitPortion
	Counted             int // see encode.Census.Rows
}

func entryOf(u *source.Unit, file, counted int) unitEntry {
	return unitEntry{File: file, Line: u.Line, Records: u.Records, Lo: u.Lo, Hi: u.Hi, Torn: u.Torn, Counted: counted}
}

func (e *unitEntry) unit(of source.Source) *source.Unit {
	return &source.Unit{Src: of, Lo: e.Lo, Hi: e.Hi, Line: e.Line, Torn: e.Torn, Records: e.Records}
}

type unitPortion struct {
	Split, Rows      int
	Positives, Bytes int64
	Sum              xxh3.Uint128
	Marks            [4]uint16
}

// report is what the methods of a Set say about all of its data.
type report struct {
	Digest     string
	BadRecords int64
	Labelled   bool
	Weighing   weighing
	Vectors    []job.FoundVectors
	Fits       []job.Fit
	Notices    []Notice
	Overlaps   []overlap
	// Occurrences are by the names of the fields.
	Occurrences map[string]occurrences
	// Samples has the text of each split's recordSample.
	Samples [len(schema.SplitNames)]string
	// Fields is JSON, since gob takes a pointer to 0 for none.
	Fields []byte
}

// Open returns the set of an index, and ends the pass. The index is kept in the disk cache for later jobs.
func (p *Pass) Open(ctx context.Context, encoded []byte) (*Set, error) {
	s := p.set
	var x index
	if err := decodeGob(encoded, &x); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	p.kept.Reset(0)
	if x.Small {
		return p.openWhole(ctx)
	}
	s.schema.Identity.By, s.weighing = x.By, x.Report.Weighing
	s.parked.Clear()
	s.anyOrder = job.FormatNamed(p.data.Format).Text && !slices.ContainsFunc(p.files, passFile.remote)
	if s.anyOrder { // no decoder waits for a store
		s.decoders = make(chan struct{}, source.Decoders())
	}
	for i, h := range x.Habits {
		p.files[i].Follow(h)
	}
	for split, units := range p.units(x.Units) {
		p.decoded.give(units, s.cache)
		if len(units) > 0 {
			s.addSplit(schema.SplitNames[split], units)
		}
	}
	p.decoded = decodedBlocks{}
	s.digest, s.badRecords, s.found.Labelled, s.told = x.Report.Digest, x.Report.BadRecords, x.Report.Labelled, &x.Report
	for _, v := range x.Report.Vectors {
		s.begun = append(s.begun, begun{FoundVectors: v})
	}
	if err := json.Unmarshal(x.Report.Fields, &s.toldFields); err != nil {
		return nil, errors.Join(fmt.Errorf("decode the index of the data: %w", err), p.Close())
	}
	if err := s.fit(x.Report.Fits); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	if err := s.readItems(ctx, p.data); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	if x.Key != "" && x.Key == p.key && s.teacher == nil {
		if err := s.files.Keep(ctx, p.key, encoded); err != nil {
			s.log.Warn("the index of the data is not kept in the disk cache", "error", err)
		}
		files := map[string]*inventoried{}
		for i, h := range x.Habits {
			files[p.files[i].Name()] = &inventoried{Habits: h}
		}
		for _, e := range x.Units {
			file := files[p.files[e.File].Name()]
			e.Of = nil
			file.Units = append(file.Units, e)
		}
		p.keepInventory(ctx, s, files, x.Counted)
	}
	return s, nil
}

// units makes the units of every split, with those that have no rows.
func (p *Pass) units(entries []unitEntry) (all [len(schema.SplitNames)][]*unit) {
	for _, e := range entries {
		of := e.unit(p.files[e.File].Lazy)
		var held []*unit
		for _, o := range e.Of {
			u := &unit{Unit: of, split: schema.SplitNames[o.Split], number: len(all[o.Split]),
				rows: o.Rows, positives: o.Positives, bytes: o.Bytes, sum: o.Sum, marks: o.Marks}
			all[o.Split] = append(all[o.Split], u)
			if o.Split > 0 && o.Rows > 0 {
				held = append(held, u)
			}
		}
		if len(held) == 2 {
			held[0].sibling, held[1].sibling = held[1], held[0]
		}
	}
	return all
}

// task is a piece of a round: sections of files to scan, or runs of units to decode.
type task struct {
	Scans []scan
	Runs  []run
	By    string // see schema.Identity
	// Alone says that there is only one worker, which will train on all that it decodes.
	Alone bool
}

// scan is the bytes [Lo, Hi) of a file, or the Whole of it.
type scan struct {
	File   int
	Lo, Hi int64
	Whole  bool
}

// run is units of a file, the first of which has a Number in its split.
type run struct {
	File, Number int
	source.Run
}

// result is what a task has found, up to its first fault.
type result struct {
	Key      string
	Sections []section
	Units    []unitEntry
	Findings [len(schema.SplitNames)]findings
	Values   []valueFacts // by field
	Numbers  numberFacts
	Counted  map[string]*fileCensus
	Seen     []bool // see source.Seen
	Lacks    []lack
	// Fault is in a file of FaultSplit.
	Fault      *fault.InputError
	FaultSplit int
}

type section struct {
	File int
	*source.Section
}

func encodeGob(v any) []byte {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(v); err != nil {
		panic(fmt.Sprintf("worker/dataset: BUG: encode %T: %v", v, err))
	}
	return b.Bytes()
}

func decodeGob(b []byte, v any) error {
	if err := gob.NewDecoder(bytes.NewReader(b)).Decode(v); err != nil {
		return fmt.Errorf("decode a part of the index of the data: %w", err)
	}
	return nil
}
