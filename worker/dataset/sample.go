package dataset

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/internal/huge"
	"github.com/fathom-train/fathom/worker/internal/numbering"
)

const (
	// sampleValues bounds the values of all fields in a Sample.
	sampleValues = 8 << 20
	// sampleUnits is from how many places of large data a Sample is taken at least.
	sampleUnits = 16
	// Data that have more than filesLooked times the records of a Sample are read only in part.
	filesLooked = 16
)

// Sampler draws records from the splits of a job that has been trained. Unlike Open, it decodes only what it needs.
type Sampler struct {
	// Inventory is the argument of NewSampler.
	Inventory Inventory

	set   *Set
	data  job.Data
	units map[string][]*source.Unit // by the split whose files they are
}

// NewSampler takes the data of a trained model's job, whose transforms are fitted, and what is known of their files.
func NewSampler(d job.Data, known Inventory) (*Sampler, error) {
	d.NegativeRate = 1
	s, err := newSet(d, false, true, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	s.schema.Tolerance = schema.AnyFormat
	if err := s.fit(nil); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.taker = known.takerFor(s)
	return &Sampler{Inventory: known, set: s, data: d, units: map[string][]*source.Unit{}}, nil
}

// Close lets go of the files. Samples stay usable.
func (s *Sampler) Close() error { return s.set.Close() }

// Columns returns the columns that the model reads, each once.
func (s *Sampler) Columns() []string { return s.set.schema.InputColumns() }

// Sample is some records of a split, in memory.
type Sample struct {
	set *Set
	raw Batch // of the fields that read a column
}

// Sample draws about want of the rows that a split has, evenly spread and the same every time.
func (s *Sampler) Sample(ctx context.Context, split string, rows, want int64) (*Sample, error) {
	units, err := s.unitsOf(ctx, split, rows > filesLooked*want)
	if err != nil {
		return nil, err
	}
	records := int64(source.Records(units))
	fields := len(s.set.schema.Fields)
	for min(rows, want)*int64(fields) > sampleValues {
		want = min(rows, want) / 2
	}
	share := 1.0
	if rows > want {
		share = float64(want) / float64(min(rows, records))
	}
	taken := min(len(units), max(sampleUnits, int(math.Ceil(share*float64(len(units))))))
	keep := share * float64(len(units)) / float64(taken)

	out := &Sample{set: s.set}
	block.Reset(&out.raw, 0, fields)
	place := func(i int) int { return (2*i + 1) * len(units) / (2 * taken) }
	// Of large data, only the records that are kept are decoded. A random holdout may depend on their places.
	partOf := func(i int, keep float64) *source.Unit {
		u := units[place(i)]
		if taken == len(units) || s.data.Holdout.Random() {
			return u
		}
		return cmp.Or(u.Excerpt(0, int(math.Ceil(keep*float64(u.Records)))), u)
	}
	type decoded struct {
		block   *block.Block
		records int
	}
	decode := func(ctx context.Context, i int, u *source.Unit, to *decoded) (err error) {
		to.records = u.Records
		to.block, err = s.decode(ctx, &unit{Unit: u, split: split, number: place(i)})
		return err
	}
	firstKeep := keep
	ahead := func(ctx context.Context, _, i int, to *decoded) error {
		return decode(ctx, i, partOf(i, firstKeep), to)
	}
	err = parallel.InOrder(ctx, taken, source.Decoders(), ahead, func(i int, d *decoded) error {
		if u := partOf(i, keep); u.Records != d.records { // the sample has been halved meanwhile
			if err := decode(ctx, i, u, d); err != nil {
				return err
			}
		}
		at, b := place(i), d.block
		ofDecoded := keep * (float64(units[at].Records) / float64(d.records))
		if out.raw.N == 0 && b.Rows > 0 { // with a holdout by time, many units have no rows
			n := int(min(rows, want+want/16))
			reserve(&out.raw, n, max(len(b.Keys), b.Rows*fields), b.Rows)
			block.Reset(&out.raw, n, fields)
		}
		for r := range b.Rows {
			if random.Unit64(random.Word(uint64(at), uint64(r))) < ofDecoded {
				b.AppendRow(&out.raw, r)
			}
		}
		for out.raw.N = len(out.raw.Labels); len(out.raw.Keys) > sampleValues; keep /= 2 {
			var half []int
			for r := 0; r+1 < out.raw.N; r += 2 {
				half = append(half, r+int(random.Below(uint64(i), uint64(r), 2)))
			}
			out.raw = out.Subset(half).raw
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	s.set.fixed.Apply(&out.raw)
	return out, nil
}

// decode returns the records of a unit, from the blocks that a worker has handed over if it is among them.
func (s *Sampler) decode(ctx context.Context, u *unit) (*block.Block, error) {
	if b := s.set.taker.block(u); b != nil {
		return b, nil
	}
	return s.set.load(ctx, u, func(*encode.Encoder, []fault.Record, *cells.Records) {})
}

// visitedRows is how many records Visit passes at a time. They stay in a near cache.
const visitedRows = 512

// Visit passes all records of a split to visit, in their order and as the model sees them. It reuses the batch.
func (s *Sampler) Visit(ctx context.Context, split string, visit func(*Batch) error) error {
	units, err := s.unitsOf(ctx, split, false)
	if err != nil {
		return err
	}
	decode := func(ctx context.Context, _, i int, to **block.Block) (err error) {
		*to, err = s.decode(ctx, &unit{Unit: units[i], split: split, number: i})
		return err
	}
	var b Batch
	return parallel.InOrder(ctx, len(units), source.Decoders(), decode, func(_ int, decoded **block.Block) error {
		for rows := range slices.Chunk(numbering.UpTo((*decoded).Rows), visitedRows) {
			block.Reset(&b, len(rows), len(s.set.schema.Fields))
			for _, r := range rows {
				(*decoded).AppendRow(&b, r)
			}
			s.set.fixed.Apply(&b)
			s.set.derived.Apply(&b)
			s.set.numbers.Apply(&b)
			if err := visit(&b); err != nil {
				return err
			}
		}
		return nil
	})
}

// unitsOf cuts the files of a split into units. With some, a few files may stand for all.
func (s *Sampler) unitsOf(ctx context.Context, split string, some bool) (all []*source.Unit, err error) {
	d := s.data
	if s.set.schema.HeldOut(split) {
		split = "train"
	}
	if all := s.units[split]; all != nil {
		return all, nil
	}
	sources := map[string][]source.Source{}
	patterns := map[string][]string{"train": d.Train, "valid": d.Valid, "test": d.Test}[split]
	var files []source.File
	switch {
	case d.Format == job.FormatSynthetic:
		err = s.set.addSynthetic(d, sources)
	case some && (d.Holdout == nil || d.Holdout.Random() && d.IdentifiedBy() != job.ByPosition):
		files, err = source.SomeFiles(ctx, s.set.files, d, split, patterns, 4*filesLooked)
	default:
		files, err = source.Resolve(ctx, s.set.files, d, split, patterns)
	}
	if err != nil {
		return nil, err
	}
	if len(files) > 0 {
		if sources[split], err = source.OpenAll(files, d, s.set.schema); err != nil {
			return nil, err
		}
	}
	for _, src := range sources[split] {
		units, err := s.Inventory.scan(ctx, src)
		if err != nil {
			return nil, err
		}
		all = append(all, units...)
	}
	s.units[split] = all
	return all, nil
}

// Labels returns those of all records.
func (s *Sample) Labels() []float32 { return s.raw.Labels }

// Columns returns the columns that the model reads, each once.
func (s *Sample) Columns() []string { return s.set.schema.InputColumns() }

// Subset returns a sample of some of the records. They lie close together in it, so it is quicker to read many times.
func (s *Sample) Subset(rows []int) *Sample {
	some := &Sample{set: s.set}
	s.pick(&some.raw, rows, nil, "")
	return some
}

// Batch returns some of the records as the model sees them.
func (s *Sample) Batch(rows []int) *Batch { return s.Mixed(nil, rows, nil, "") }

// Mixed is Batch, but record rows[i] has the value that record donors[i] has in a column. All fields that depend on the column
// follow, crosses too. The result is in the memory of reused, unless that is nil.
func (s *Sample) Mixed(reused *Batch, rows, donors []int, column string) *Batch {
	b := cmp.Or(reused, new(Batch))
	s.pick(b, rows, donors, column)
	s.set.derived.Apply(b)
	s.set.numbers.Apply(b)
	return b
}

func (s *Sample) pick(to *Batch, rows, donors []int, column string) {
	from := &s.raw
	reserve(to, len(rows), len(from.Keys), from.N)
	block.Reset(to, len(rows), from.Fields)
	var donated []int
	for f := range from.Fields {
		if donors != nil && s.set.schema.LeadColumn(f) == column {
			donated = append(donated, f)
		}
	}
	to.N = 0
	if donors == nil {
		donors = rows
	}
	for i, r := range rows {
		to.AppendMixed(from, r, from, donors[i], donated)
		for _, in := range s.set.schema.Dense {
			if in.Column == column {
				copy(to.Dense[i*s.set.schema.DenseSize+in.At:][:in.Size], from.DenseOf(donors[i], donors[i]+1)[in.At:])
			}
		}
	}
}

// reserve makes room in an empty batch for n records like some that have so many values. With lists, it would grow several times.
func reserve(b *Batch, n, values, records int) {
	most := min(n*values/max(1, records), sampleValues)
	most += most / 32
	b.Keys = huge.Room(b.Keys, most)
	b.Weights = huge.Room(b.Weights, most)
}
