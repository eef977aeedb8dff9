package dataset

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// Piece does a piece of a round. A fault of the data is not its error but part of its result, so that the first one in
// the files is told, whoever is fastest. failed says that there is one, and that later pieces are not needed.
func (p *Pass) Piece(ctx context.Context, piece []byte) (found []byte, failed bool, err error) {
	defer context.AfterFunc(ctx, p.set.files.Stop)()
	var t task
	if err := decodeGob(piece, &t); err != nil {
		return nil, false, err
	}
	r := &result{Key: p.key}
	p.set.schema.Identity.By = t.By
	if t.Alone && !slices.ContainsFunc(p.files, passFile.remote) {
		p.kept.Reset(0) // the page cache has the text, so the memory goes to decoded records
		if len(t.Scans) > 0 {
			p.decoded.begin(p.set, job.FormatNamed(p.data.Format).Text)
		}
	}
	if len(t.Runs) > 0 {
		failed, err = p.decodeRuns(ctx, t.Runs, r)
	} else {
		err = p.scanAll(ctx, t.Scans, r)
	}
	if bad := (*InputError)(nil); errors.As(err, &bad) {
		r.Fault, failed, err = bad, true, nil
	}
	return encodeGob(r), failed, err
}

func (f passFile) remote() bool { return f.found != nil && f.found.Remote() }

// scansAtOnce is how many files a piece opens at a time. Most of that is waiting for a store.
const scansAtOnce = 8

func (p *Pass) scanAll(ctx context.Context, scans []scan, r *result) error {
	found, err := parallel.Map(len(scans), scansAtOnce, func(i int) (*source.Section, error) { return p.scan(ctx, scans[i]) })
	for i, s := range scans {
		if found[i] != nil {
			r.Sections = append(r.Sections, section{s.File, found[i]})
		}
	}
	return err
}

// scan returns nil for a later section of a file that can only be scanned as a whole.
func (p *Pass) scan(ctx context.Context, s scan) (*source.Section, error) {
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	f := p.files[s.File]
	if !s.Whole && job.FormatNamed(p.data.Format).Text {
		plain, err := p.set.files.Plain(ctx, f.found, source.TextOf(p.data))
		if err != nil {
			return nil, source.FaultOf(err, "")
		}
		if plain && f.Size > 0 {
			return f.ScanSection(ctx, s.Lo, s.Hi)
		}
	}
	if s.Lo > 0 {
		return nil, nil
	}
	return f.ScanWhole(ctx)
}

// errTooBad ends a piece that has too many bad records.
var errTooBad = errors.New("too many bad records")

// decodeRuns decodes the runs on all cores. tooBad says that they alone have too many bad records.
func (p *Pass) decodeRuns(ctx context.Context, runs []run, r *result) (tooBad bool, err error) {
	for _, run := range runs {
		p.files[run.File].Follow(run.Habits)
	}
	values, counted, surveyed := newSampledVocabulary(p.set), &censuses{files: map[string]*fileCensus{}}, new(surveys)
	shares := p.sharesOf(runs, source.Decoders())
	decode := func(ctx context.Context, _, i int, d *runDecoder) error {
		*d = runDecoder{pass: p, values: values, counted: counted, surveyed: surveyed}
		for n := 0; n < len(shares[i]) && d.err == nil; n++ {
			d.err = d.run(ctx, shares[i][n])
		}
		return nil // the units before an error count
	}
	var bad int64
	takeIn := func(_ int, d *runDecoder) error {
		r.Units, r.FaultSplit = append(r.Units, d.units...), d.split
		for split := range r.Findings {
			r.Findings[split].add(&d.findings[split])
		}
		if bad += d.bad; bad > p.data.MaxBadRecords {
			return errTooBad
		}
		return d.err
	}
	if err := parallel.InOrder(ctx, len(shares), source.Decoders(), decode, takeIn); err == errTooBad {
		return true, nil
	} else if err != nil {
		return false, err
	}
	for split := range r.Findings {
		r.Findings[split].Survey = surveyed.of[split]
	}
	var read []source.Source
	for _, run := range runs {
		if f := p.files[run.File]; f.split == 0 {
			src, err := f.Opened(ctx)
			if err != nil {
				return false, err
			}
			read = append(read, src)
		}
	}
	r.Counted = counted.files
	r.Lacks = lacksOf(slices.Compact(slices.Clone(read)))
	r.Values, r.Numbers, r.Seen = values.facts(), values.numbers.numberFacts, source.Seen(slices.Compact(read), p.set.schema)
	return false, nil
}

// runDecoder decodes runs one after the other.
type runDecoder struct {
	pass     *Pass
	values   *vocabulary
	counted  *censuses
	surveyed *surveys
	split    int // of the last run
	units    []unitEntry
	bad      int64
	findings [len(schema.SplitNames)]findings
	err      error
}

// surveys has the survey of the files of each split. All threads add to the same, because a new one takes in every record.
type surveys struct {
	mu sync.Mutex
	of [len(schema.SplitNames)]survey
}

// take moves the sightings out of some findings.
func (s *surveys) take(split int, f *findings) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.of[split].take(f)
	f.sightings = nil
}

func (d *runDecoder) run(ctx context.Context, r run) error {
	s, file := d.pass.set, d.pass.files[r.File]
	d.split = file.split
	// One decoding serves the training split and those that are held out of it.
	splits := []int{file.split}
	for split, name := range schema.SplitNames {
		if file.split == 0 && s.schema.HeldOut(name) {
			splits = append(splits, split)
		}
	}
	encoders := make([]*encode.Encoder, len(splits))
	for i := range encoders {
		pool := &s.encoders
		if i > 0 {
			pool = &s.alsoEncoders
		}
		encoders[i] = pool.Get().(*encode.Encoder)
		defer pool.Put(encoders[i])
	}
	e := encoders[0]
	e.Also = encoders[1:]
	defer func() { e.Also = nil }()
	number := r.Number
	return file.Cut(ctx, r.Run, func(u *source.Unit) error {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		for i, split := range splits {
			encoders[i].Begin(schema.SplitNames[split], number, u.Records)
		}
		number, e.Surveys = number+1, true
		if file.split == 0 && file.found != nil && r.Records >= countedRecordsMin {
			e.Census = new(encode.Census)
		}
		entry := entryOf(u, r.File, 0)
		var found findings
		err := encodeUnit(ctx, e, u, func(e *encode.Encoder, faults []fault.Record, records *cells.Records) {
			found.take(e, records)
			entry.Bad += int64(len(faults))
		})
		if err != nil {
			return err
		}
		for i, split := range splits {
			entry.Of = append(entry.Of, d.portion(split, encoders[i].Out.Block()))
		}
		if e.Census != nil {
			entry.Counted = e.Census.Rows
			d.counted.add(file.Name(), e.Census, u.Records, r.Records)
		}
		d.units = append(d.units, entry)
		d.surveyed.take(file.split, &found)
		d.findings[file.split].add(&found)
		if d.bad += entry.Bad; d.bad > d.pass.data.MaxBadRecords {
			return errTooBad
		}
		return nil
	})
}

func (d *runDecoder) portion(split int, b *block.Block) unitPortion {
	d.values.add(schema.SplitNames[split], b)
	o := unitPortion{Split: split, Rows: b.Rows, Positives: b.Positives(), Bytes: b.Bytes(), Sum: b.Sum()}
	if split == 0 {
		o.Marks = b.Marks()
	}
	d.pass.decoded.offer(b, o.Sum)
	return o
}
