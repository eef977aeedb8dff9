package dataset

import (
	"context"
	"log/slog"
	"slices"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// Excerpt opens the data of a trained model's job for work that needs only some of their records, without a pass over all.
type Excerpt struct {
	Inventory Inventory
	// Rows are enough of a split. They come from units that are drawn at random, the same every time. Of a training split in
	// the order of time, they are the last ones.
	Rows int
	// WholeUpTo is up to how many records in its files a split is read whole all the same.
	WholeUpTo int64
}

// applies reports whether a part of some data is read as in the whole. The choice of their identity and the counts of a
// catalog's items take all records.
func (e Excerpt) applies(d job.Data) bool {
	return d.Retrieval() == nil && (!d.ChoosesIdentity() || d.Identity.Chosen != "")
}

func (e Excerpt) configure(s *Set) {
	s.inventory, s.enough, s.wholeUpTo = e.Inventory, e.Rows, e.WholeUpTo
	s.chooses = false
}

// Open is like the package's Open.
func (e Excerpt) Open(ctx context.Context, d job.Data, log *slog.Logger) (*Set, error) {
	if !e.applies(d) {
		return Open(ctx, d, log)
	}
	return openConfigured(ctx, d, log, e.configure)
}

// OpenScoring is like the package's OpenScoring.
func (e Excerpt) OpenScoring(ctx context.Context, d job.Data, split string, log *slog.Logger) (*Set, error) {
	if !e.applies(d) || len(d.Train) == 0 {
		return OpenScoring(ctx, d, split, log)
	}
	return openScoring(ctx, d, split, schema.AnyFormat, log, e.configure)
}

// OpenSome is OpenScoring of a split of which about so many rows are enough. They come from units that are drawn
// at random, the same every time.
func (v Inventory) OpenSome(ctx context.Context, d job.Data, split string, rows int, log *slog.Logger) (*Set, error) {
	if d.ChoosesIdentity() && d.Identity.Chosen == "" { // which takes all records
		return openChoosing(ctx, d, split, schema.AnyFormat, log)
	}
	return openScoring(ctx, d, split, schema.AnyFormat, log, func(s *Set) {
		s.inventory, s.taker = v, v.takerFor(s)
		s.glanced, s.enough = true, rows
	})
}

// indexSome indexes sampleUnits at a time, until they have enough rows. The others keep none.
func (s *Set) indexSome(ctx context.Context, units []*unit, faults *faultLog) error {
	for next, rows := 0, 0; next < len(units) && rows < s.enough; {
		var wave []*unit
		for ; next < len(units) && len(wave) < sampleUnits; next++ {
			at := int(random.Permute(0, uint64(len(units)), uint64(next)))
			if s.inTime && !s.schema.Scoring && units[0].split == "train" {
				at = len(units) - 1 - next
			}
			wave = append(wave, units[at])
		}
		slices.SortFunc(wave, func(a, b *unit) int { return a.number - b.number })
		if err := s.indexInOrder(ctx, wave, faults); err != nil {
			return err
		}
		for _, u := range wave {
			rows += u.rows
		}
	}
	return nil
}
