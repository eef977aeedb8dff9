package dataset

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// indexAll indexes every split that has sources.
func (s *Set) indexAll(ctx context.Context, sources map[string][]source.Source, badMax int64) error {
	if len(sources["train"]) == 0 {
		return &InputError{Msg: "data.train names no files"}
	}
	for _, name := range schema.SplitNames {
		if len(sources[name]) == 0 {
			continue
		}
		s.holds = name == "train"
		err := s.index(ctx, name, sources[name], badMax)
		s.holds = false
		if err != nil {
			return err
		}
	}
	if s.enough > 0 { // the training has checked all records
		return nil
	}
	s.noteRepeated(sources)
	s.noteLacks(lacksOf(sources["train"]))
	return source.CheckColumns("train", source.Seen(sources["train"], s.schema), sources["train"][0], s.schema)
}

// index scans and decodes all units of a split, several at a time, and takes
// in the results in order.
func (s *Set) index(ctx context.Context, name string, sources []source.Source, badMax int64) error {
	defer context.AfterFunc(ctx, s.files.Stop)()
	var units []*unit
	for _, src := range sources {
		cut, err := s.inventory.scan(ctx, src)
		if err != nil {
			return err
		}
		records := int64(source.Records(cut))
		for _, u := range cut {
			units = append(units, &unit{Unit: u, split: name, number: len(units), fileRecords: records})
		}
		if !s.schema.HeldOut(name) {
			s.found.merge(source.Oddities(src))
			s.scanned[src.Name()] = &inventoried{Habits: source.HabitsOf(src)}
		}
	}
	s.noteStructs(sources)
	if s.recall(sources, units) {
		if err := s.showAll(ctx, units); err != nil {
			return err
		}
		return s.checkSplit(name, s.divided(units), sources)
	}
	s.recalled = slices.ContainsFunc(units, s.taker.has)
	if err := s.indexUnits(ctx, units, &faultLog{set: s, max: badMax}); err != nil {
		return err
	}
	if name == "train" && s.mustRetry(&s.found.Survey) {
		return errNatural
	}
	if s.counted != nil && !s.schema.HeldOut(name) {
		for _, u := range units {
			file := s.scanned[u.Src.Name()]
			file.Units = append(file.Units, entryOf(u.Unit, 0, u.counted))
			s.dealt[u.place()] = u.splits
		}
	}
	return s.checkSplit(name, units, sources)
}

func (s *Set) indexUnits(ctx context.Context, units []*unit, faults *faultLog) error {
	var records int64
	for _, u := range units {
		records += int64(u.Records)
	}
	if s.enough > 0 && records > s.wholeUpTo {
		return s.indexSome(ctx, units, faults)
	}
	return s.indexInOrder(ctx, units, faults)
}

// noteStructs notes the doubts about the objects in the JSON of a split.
func (s *Set) noteStructs(sources []source.Source) {
	for _, doubt := range source.Structs(sources) {
		if n := (Notice{Text: doubt}); !slices.Contains(s.members, n) {
			s.members = append(s.members, n)
		}
	}
}

// addSplit makes a split of those of the units that have rows.
func (s *Set) addSplit(name string, units []*unit) *Split {
	p := &Split{set: s, name: name, units: slices.DeleteFunc(units, func(u *unit) bool { return u.rows == 0 })}
	p.finish()
	s.splits[name] = p
	return p
}

// checkSplit adds a split whose units are indexed, and refuses one that is of no use.
func (s *Set) checkSplit(name string, units []*unit, sources []source.Source) error {
	read := slices.ContainsFunc(units, func(u *unit) bool { return u.Records > 0 })
	p := s.addSplit(name, units)
	if len(p.units) == 0 && s.mayLack(name) {
		delete(s.splits, name)
		return nil
	}
	if len(p.units) == 0 {
		msg := fmt.Sprintf("data.%s has no rows in %d files", name, len(sources))
		if s.schema.Scoring && s.schema.Held == nil {
			msg = NoRecords + " in " + sources[0].Name()
		}
		if s.schema.Held != nil {
			msg += " by data.holdout, which divides them into the splits"
			if !s.schema.Held.Random() {
				msg += "; set valid_from and test_from within the times of these files, or for a warm start add --set data.holdout.updates=0.1"
			}
		}
		if s.schema.Delayed != nil && !s.settings.LabelDelay.Waits() {
			msg += "; the earlier model has learned the records before " + time.Unix(s.schema.Window.From, 0).UTC().Format(time.DateTime) + ", so they are left out: give the update newer ones"
		} else if s.schema.Delayed != nil {
			msg += "; " + job.NoneMatured + " from " + time.Unix(s.schema.Window.Until, 0).UTC().Format(time.DateTime) + " on, and those that an earlier model has learned"
		}
		if g := s.schema.Identity.Group; g != nil {
			msg += fmt.Sprintf("; column %q may have too few groups", g.Column)
		}
		if s.schema.Weight != nil && !s.schema.Scoring {
			msg += "; records of weight 0 do not count"
		}
		return fault.Caused{Err: &InputError{Msg: msg}, Cause: s.causeOfEmptySplit(read)}
	}
	if name == "train" && s.schema.Positive != nil && p.positives == 0 {
		return &InputError{Msg: fmt.Sprintf("no label of data.train is 1 by data.positive_label, %q (there are: %s)", s.schema.Positive.Text, strings.Join(s.found.Others, ", "))}
	}
	return nil
}

// mayLack reports whether a job trains without a split that is empty. An update may be so small that its holdout draws no record.
func (s *Set) mayLack(split string) bool {
	proven := !s.schema.Scoring && s.schema.Tolerance == schema.AnyFormat
	return proven && s.schema.HeldOut(split) && s.schema.Held.Random()
}

// causeOfEmptySplit returns one of the causes of package job, or none. read says that the files have any records.
func (s *Set) causeOfEmptySplit(read bool) string {
	switch held := s.schema.Held; {
	case s.schema.Scoring && held == nil:
		return job.CauseEmptySplit
	case read && (s.schema.Delayed != nil || held != nil && held.Random()):
		return job.CauseTooFew
	case read && held != nil:
		return job.CauseEmptySplit
	}
	return ""
}

// unitsRun bounds the units that one goroutine decodes one after the other: pages of Parquet
// files are larger than units, and whoever reads on decompresses none twice.
const unitsRun = 16

// indexInOrder decodes runs of units side by side, and takes in what was found in their order, so that the first error is the
// same every time.
func (s *Set) indexInOrder(ctx context.Context, units []*unit, faults *faultLog) error {
	type indexedRun struct {
		units []*indexed
		err   error // of the unit after those
	}
	threads, samples := source.Decoders(), faults.samples()
	runs := min(len(units), threads*max(sharesEach, 1+len(units)/(threads*unitsRun)))
	index := func(ctx context.Context, _, i int, run *indexedRun) error {
		*run = indexedRun{}
		for _, u := range units[i*len(units)/runs : (i+1)*len(units)/runs] {
			found, err := s.indexUnit(ctx, u, samples)
			if err != nil {
				run.err = err
				break
			}
			run.units = append(run.units, found)
		}
		return nil
	}
	return parallel.InOrder(ctx, runs, threads, index, func(_ int, run *indexedRun) error {
		for _, found := range run.units {
			if err := faults.add(found); err != nil {
				return err
			}
			if err := s.learn(&found.odd); err != nil {
				return err
			}
		}
		return run.err
	})
}

// indexed is what indexing a unit found: how many bad records, and the first
// of them; and what is unusual.
type indexed struct {
	bad   int64
	first []*fault.InputError
	odd   findings
}

// examine decodes a unit and returns what it has found. It keeps at most samples bad records.
func (s *Set) examine(ctx context.Context, u *unit, samples int64) (*indexed, *block.Block, error) {
	found := &indexed{}
	if b, ok := s.held.LoadAndDelete(unitName{u.split, u.number}); ok {
		found.odd.Labelled = true
		return found, b.(*block.Block), nil
	}
	if u.census == nil {
		if b := s.taker.block(u); b != nil {
			found.odd.Labelled = true
			return found, b, nil
		}
	}
	b, err := s.load(ctx, u, func(e *encode.Encoder, faults []fault.Record, r *cells.Records) {
		if s.schema.HeldOut(u.split) {
			found.odd.Labelled = true
			return // the training split has counted them
		}
		found.odd.take(e, r)
		if u.census != nil && s.schema.Held != nil {
			u.splits = append(u.splits, e.Splits()...)
		}
		for _, f := range faults {
			if found.bad++; found.bad <= samples {
				found.first = append(found.first, r.Bad(f.Row, f.Col, "%s", f.Msg))
			}
		}
	})
	return found, b, err
}

// indexUnit examines a unit, notes what there is to know about it, and offers the block to the cache.
func (s *Set) indexUnit(ctx context.Context, u *unit, samples int64) (*indexed, error) {
	if s.counted != nil && (u.split == schema.SplitNames[0] || s.schema.Scoring) {
		u.census = new(encode.Census)
	}
	found, b, err := s.examine(ctx, u, samples)
	if err != nil {
		return nil, err
	}
	if u.census != nil {
		s.counted.add(u.Src.Name(), u.census, u.Records, u.fileRecords)
		u.counted, u.census = u.census.Rows, nil
	}
	if u.split == schema.SplitNames[0] || !s.schema.Scoring { // else there is no training split to compare with
		s.vocabulary.add(u.split, b)
	}
	if u.split == schema.SplitNames[0] && !s.schema.Scoring {
		u.marks = b.Marks()
	}
	if u.rows, u.positives, u.bytes = b.Rows, b.Positives(), b.Bytes(); !s.glanced {
		u.sum = b.Sum()
	}
	if b.Rows > 0 && !s.cache.offer(u, b) && !s.glanced {
		u.disk = s.spill.keep(b)
	}
	if s.visit != nil {
		return found, s.show(b)
	}
	return found, nil
}

// NoRecords begins the InputError of OpenScoring for files that have a header at most.
const NoRecords = "there are no records to score"
