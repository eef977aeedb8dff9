package dataset

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// scoringCacheBytes bounds the decoded records in memory where they are only scored.
const scoringCacheBytes = 64 << 20

// OpenScoring opens one split of a job's data to be scored, like Open. Files need
// no label, weight or group; see Labelled. Records of weight 0 are kept. The job's own files are read as an update reads them
// (see Proven). Data without training files are somebody else's, and must have all columns.
func OpenScoring(ctx context.Context, d job.Data, split string, log *slog.Logger) (*Set, error) {
	tolerance := schema.Strict
	if len(d.Train) > 0 {
		tolerance = schema.AnyFormat
	}
	return openChoosing(ctx, d, split, tolerance, log)
}

// openChoosing is openScoring that chooses how records are identified, if that is still open.
func openChoosing(ctx context.Context, d job.Data, split string, tolerance schema.Tolerance, log *slog.Logger) (*Set, error) {
	if d.ChoosesIdentity() && d.Identity.Chosen == "" { // the job has not been trained
		return choosingIdentity(d, func(d job.Data) (*Set, error) {
			return openScoring(ctx, d, split, tolerance, log, func(s *Set) { s.chooses = true })
		})
	}
	return openScoring(ctx, d, split, tolerance, log, func(*Set) {})
}

// visitRows is the most records that VisitTest shows at a time. They stay in the processor's cache.
const visitRows = 128

// VisitTest is OpenScoring of the test split for a caller that needs every record once, and only a few later. It shows the
// records to visit as they are checked, in any order and on several goroutines at once. visit must not keep the batch.
func VisitTest(ctx context.Context, d job.Data, log *slog.Logger, visit func(*Batch)) (*Set, error) {
	d.Learned = nil
	return openScoring(ctx, d, "test", schema.AnyFormat, log, func(s *Set) { s.visit, s.glanced = visit, true })
}

// showAll shows the records of some units to the set's visitor, if it has one.
func (s *Set) showAll(ctx context.Context, units []*unit) error {
	if s.visit == nil {
		return nil
	}
	_, err := parallel.Map(len(units), source.Decoders(), func(i int) (none struct{}, err error) {
		b, err := s.cache.get(ctx, units[i])
		if err != nil {
			return none, err
		}
		return none, s.show(b)
	})
	return err
}

// show hands the records of a block to the set's visitor.
func (s *Set) show(b *block.Block) error {
	batch := new(Batch)
	for lo := 0; lo < b.Rows; lo += visitRows {
		block.Reset(batch, min(visitRows, b.Rows-lo), b.Fields)
		for r := range batch.N {
			b.AppendRow(batch, lo+r)
		}
		if s.derived != nil || len(batch.Dense) > 0 {
			hashRawNumbers(batch)
		}
		s.fixed.Apply(batch)
		if err := s.deliver(batch); err != nil {
			return err
		}
		s.visit(batch)
	}
	return nil
}

func openScoring(ctx context.Context, d job.Data, split string, tolerance schema.Tolerance, log *slog.Logger, configure func(*Set)) (*Set, error) {
	if d.Events != nil && len(d.Train) > 0 {
		return nil, errEventLog
	}
	if !slices.Contains(schema.SplitNames[:], split) {
		return nil, &InputError{Msg: fault.Unknown("split", split, schema.SplitNames[:])}
	}
	// Every record is read twice: now, and when it is scored.
	if d.CacheBytes <= 0 || d.CacheBytes > scoringCacheBytes {
		d.CacheBytes = scoringCacheBytes
	}
	patterns := map[string]*[]string{"train": &d.Train, "valid": &d.Valid, "test": &d.Test}
	if split == "valid" && d.Holdout.Validates() || split == "test" && d.Holdout.Tests() {
		patterns[split] = &d.Train
	}
	for _, p := range []*[]string{&d.Train, &d.Valid, &d.Test} {
		if p != patterns[split] {
			*p = nil
		}
	}
	labelled := true
	if d.Format != "synthetic" {
		in := source.NewFiles(log)
		defer in.Close() // read only
		files, err := source.Resolve(ctx, in, d, split, *patterns[split])
		if err != nil {
			return nil, err
		}
		if len(files) == 0 {
			return nil, noSplit(split)
		}
		first := d
		if tolerance == schema.AnyFormat {
			first = source.Refit(files[0], d, readColumns(d))
		}
		if labelled, err = hasLabel(files[0], &first); err != nil {
			return nil, err
		}
		d.Group, d.Weight, d.Lacking = first.Group, first.Weight, first.Lacking
		recognized := false
		if labelled {
			if recognized, err = recognizable(files[0], first); err != nil {
				return nil, err
			}
		}
		if !recognized {
			d.Learned = nil
		}
	}
	if len(d.Train) == 0 { // a holdout needs the true values to tell the split of a record
		d.Lacking = slices.Concat(d.Lacking, d.FixedColumns())
	}
	s, sources, err := prepare(ctx, d, true, labelled, tolerance, log)
	if err != nil {
		return nil, err
	}
	configure(s)
	foreign := tolerance == schema.Strict && d.Events == nil // the model of an event log fills in columns
	if foreign {
		source.Demand(sources[split], d.Needs)
	}
	if len(sources[split]) == 0 {
		err = noSplit(split)
	} else if split != "train" {
		err = s.fit(nil)
	}
	if err == nil {
		err = s.index(ctx, split, sources[split], d.MaxBadRecords)
	}
	if err == nil && !s.recalled {
		s.noteLacks(lacksOf(sources[split]))
		err = s.checkSomeMember(sources[split])
	}
	if err == nil && foreign {
		err = s.checkSpellings(&d, sources[split])
	}
	if err == nil && split == "train" {
		err = s.fit(s.vocabulary.fits())
	}
	if err == nil {
		err = s.readItems(ctx, d)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// checkSomeMember refuses JSON Lines that have none of the columns.
func (s *Set) checkSomeMember(sources []source.Source) error {
	absent := source.Absent(sources, s.schema)
	read := len(s.schema.Columns)
	if s.schema.Unlabelled {
		read++ // the first field has the label's place
	}
	if len(absent) >= read {
		return &InputError{File: sources[0].Name(), Msg: absent[0]}
	}
	return nil
}

// checkSpellings applies CheckAbsent to the columns that no line of a JSON Lines file has.
func (s *Set) checkSpellings(d *job.Data, sources []source.Source) error {
	for _, src := range sources {
		absent, others := source.Unmatched(src)
		var unread request.UnreadNames
		for _, name := range others {
			unread.Add([]byte(name))
		}
		for _, column := range absent {
			if err := request.CheckAbsent(d, column, &unread); err != nil {
				return &InputError{File: src.Name(), Msg: "the lines have " + err.Error()}
			}
		}
	}
	return nil
}

// hasLabel reports whether the records of a file have labels. It forgets the group and the weight
// of the data when the file has none, and notes the label columns that it lacks.
func hasLabel(f source.File, d *job.Data) (bool, error) {
	if schema.Sparse(d.Format) {
		return source.StartsWithLabel(f)
	}
	names, err := source.ColumnNames(f, *d)
	if err != nil {
		return false, err
	}
	has := func(column string) bool { return schema.ColumnIndex(names, column) >= 0 }
	if !has(d.Group) {
		d.Group = ""
	}
	d.Lacking = slices.DeleteFunc(d.LabelColumns(), has)
	labelled := len(d.Lacking) < len(d.LabelColumns())
	if !has(d.Weight) || !labelled && len(d.Lacking) > 0 {
		d.Weight = ""
	}
	return labelled, nil
}

func noSplit(name string) error {
	return &InputError{Msg: fmt.Sprintf("the job has no data of the %s split", name)}
}

// Labelled reports whether any record has a label.
func (s *Set) Labelled() bool { return s.found.Labelled }
