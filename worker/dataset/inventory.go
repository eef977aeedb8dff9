package dataset

import (
	"context"
	"log/slog"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// Inventory is what the first pass leaves in the disk cache of every worker for the steps after training: where the units of
// each file are, the gate's counts, and decoded blocks. It only saves time. An empty one reads the files again, with the same results.
type Inventory struct {
	files map[string]*inventoried // by name
	// handed is nil unless blocks were handed over under the name.
	handed *handOver
	name   string
}

// keptInventory is the note in the disk cache. Digest is the set's digest, so that no blocks of other records are taken for its own.
type keptInventory struct {
	Files  map[string]*inventoried
	Digest string
}

type inventoried struct {
	Habits source.Habits
	Units  []unitEntry
	Census *fileCensus // nil unless it is complete, and the one that scoring would take
}

// countedRecordsMin is the size from which a shared pass counts a file. The gate's sample takes all units of a smaller one.
const countedRecordsMin = 16 * source.BlockRows

// countedCacheBytes holds the units of the gate's sample, which it reads twice, also if their records have long histories.
const countedCacheBytes = 256 << 20

const inventoryNote = "inventory 3 "

// keepInventory stores the inventory of an opened set. files and counted are by the names of the files.
func (p *Pass) keepInventory(ctx context.Context, s *Set, files map[string]*inventoried, counted map[string]*fileCensus) {
	listed := map[string]bool{}
	for _, f := range p.files {
		listed[f.Name()] = true
	}
	if p.key == "" || s.teacher != nil || len(listed) < len(p.files) { // the units of a file would be listed twice
		return
	}
	for name, f := range files {
		if c := counted[name]; c != nil && c.Seen == c.Total && !c.Strict {
			f.Census = c
		}
	}
	if err := s.files.Keep(ctx, inventoryNote+p.key, encodeGob(keptInventory{files, s.digest})); err != nil {
		s.log.Warn("the counts of the first pass are not kept in the disk cache, so the publishing gate reads the files again", "error", err)
		return
	}
	s.handOver(p.key + s.digest)
}

// OpenForTraining is Open for data that NewPass does not divide, and leaves their Inventory as a pass does.
func OpenForTraining(ctx context.Context, d job.Data, build string, log *slog.Logger) (*Set, error) {
	if d.Format == job.FormatSynthetic || d.OfLog { // nobody asks for their inventory
		return Open(ctx, d, log)
	}
	p, err := listPass(ctx, d, build, log)
	if err != nil {
		return nil, err
	}
	if p == nil {
		return Open(ctx, d, log)
	}
	return p.openWhole(ctx)
}

// openWhole ends the pass, and opens its data without an index.
func (p *Pass) openWhole(ctx context.Context) (*Set, error) {
	if err := p.Close(); err != nil {
		return nil, err
	}
	s, err := choosingIdentity(p.data, func(d job.Data) (*Set, error) {
		return openConfigured(ctx, d, p.set.log, func(whole *Set) { whole.counted = &censuses{files: map[string]*fileCensus{}} })
	})
	if err == nil {
		p.keepInventory(ctx, s, s.scanned, s.counted.files)
	}
	return s, err
}

// FindInventory returns that of a job's data as they are now, or an empty one. build is as for NewPass.
func FindInventory(ctx context.Context, d job.Data, build string) (v Inventory) {
	if d.Format == job.FormatSynthetic {
		return v
	}
	p, _ := listPass(ctx, d, build, slog.New(slog.DiscardHandler)) // whoever reads the files meets the error again
	if p == nil {
		return v
	}
	defer p.Close() // read only
	var kept keptInventory
	if decodeGob(p.set.files.Note(inventoryNote+p.key), &kept) != nil {
		return v
	}
	name := p.key + kept.Digest
	return Inventory{kept.Files, p.set.readHandOver(name), name}
}

// scan is src.Scan.
func (v Inventory) scan(ctx context.Context, src source.Source) (units []*source.Unit, err error) {
	known := v.files[src.Name()]
	if known == nil {
		return src.Scan(ctx)
	}
	source.Ready(src, 0).Follow(known.Habits)
	for _, e := range known.Units {
		units = append(units, e.unit(src))
	}
	return units, nil
}

// Count is OpenScoring of a test split that is some of the job's training files, and returns their counts. If visit is not nil,
// they are read in any case, as by VisitTest.
func (v Inventory) Count(ctx context.Context, d job.Data, log *slog.Logger, visit func(*Batch)) (*Set, *Counts, error) {
	s, err := openScoring(ctx, d, "test", schema.AnyFormat, log, func(s *Set) {
		s.inventory, s.visit, s.glanced, s.counted = v, visit, true, &censuses{files: map[string]*fileCensus{}}
		s.cache.capacity = countedCacheBytes
		s.taker = v.takerFor(s)
	})
	if err != nil {
		return nil, nil, err
	}
	return s, s.counts(), nil
}

// recall takes the rows and the counts of the files' units from the inventory, and reports whether it has them all.
func (s *Set) recall(files []source.Source, units []*unit) bool {
	unknown := func(file source.Source) bool {
		known := s.inventory.files[file.Name()]
		return known == nil || known.Census == nil
	}
	if s.counted == nil || slices.ContainsFunc(files, unknown) {
		return false
	}
	if s.visit != nil && slices.ContainsFunc(units, func(u *unit) bool { return u.Records > 0 && !s.taker.has(u) }) { // a visitor needs all records
		return false
	}
	for _, file := range files {
		known := s.inventory.files[file.Name()]
		for i, e := range known.Units {
			units[i].rows = e.Counted
		}
		units = units[len(known.Units):]
		s.counted.files[file.Name()] = known.Census
	}
	s.found.Labelled, s.recalled = true, true
	return true
}

const (
	// excerptRows is how many records in a row the gate reads.
	excerptRows = source.BlockRows / 4
	// dividedMax bounds the units that are divided. Beside the training on more, the gate's time does not count.
	dividedMax = 1 << 12
)

// divided cuts recalled units into excerpts where it can, so that a sample decodes little more than it reads.
func (s *Set) divided(units []*unit) (all []*unit) {
	if len(units) > dividedMax {
		return units
	}
	for _, u := range units {
		if u.rows != u.Records || s.taker.has(u) || u.Excerpt(0, excerptRows) == nil {
			u.number = len(all)
			all = append(all, u)
			continue
		}
		for first := 0; first < u.Records; first += excerptRows {
			part := u.Excerpt(first, excerptRows)
			all = append(all, &unit{Unit: part, split: u.split, number: len(all), fileRecords: u.fileRecords, rows: part.Records})
		}
	}
	return all
}
