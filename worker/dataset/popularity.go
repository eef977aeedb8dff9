package dataset

import (
	"context"
	"encoding/hex"
	"fmt"
	"math"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
)

// The items of a larger training split are counted in so many runs of records, which are spread evenly over it.
const countedRuns, countedRun = 32, 1 << 17

// readItems gives the set of a retrieval task its catalog, and counts the items of the training split if that is open.
func (s *Set) readItems(ctx context.Context, d job.Data) error {
	if !s.schema.Retrieval {
		return nil
	}
	c, err := ReadCatalog(ctx, d.WithFits(s.fits), false)
	if err != nil {
		return err
	}
	sum := xxh3.HashString128(s.digest + c.Text()).Bytes() // it decides when training stops
	s.items, s.digest = new(c.Items), hex.EncodeToString(sum[:])
	if s.splits["train"] == nil {
		return nil
	}
	lacking, repeated, err := s.countItems(ctx, s.splits["train"], d)
	switch {
	case err != nil:
	case d.OfLog: // the whole log was compared with the catalog, and a small update may well lack its items
	case lacking > 0 && lacking == s.items.Counted:
		return &InputError{Msg: fmt.Sprintf("the catalog has no item of data.train: check its column %q", c.Columns[0])}
	case lacking > s.items.Counted/100:
		s.uncatalogued = []Notice{{Field: d.Retrieval().Item[0], Text: fmt.Sprintf(
			"%d %% of the training records have an item that the catalog lacks; evaluations count such records as misses", 100*lacking/s.items.Counted)}}
	}
	if repeated > s.items.Counted/100 {
		s.uncatalogued = append(s.uncatalogued, Notice{Field: d.Retrieval().Item[0], Text: fmt.Sprintf(
			"%d %% of the training records repeat an item of their history, which is never recommended; to allow that, give the task repeats: true", 100*repeated/s.items.Counted)})
	}
	return err
}

// countItems also returns how many of the counted records have an item that is not in the catalog, and one that their history excludes.
func (s *Set) countItems(ctx context.Context, train *Split, d job.Data) (lacking, repeated int64, err error) {
	s.items.Counts, s.items.Counted = map[shard.Key]int32{}, 0
	field, seen := d.ItemID(), d.SeenItems()
	var b Batch
	for run := int64(0); run < train.Rows(); run += max(countedRun, train.Rows()/countedRuns) {
		for lo, end := run, min(run+countedRun, train.Rows()); lo < end; lo += CatalogPiece {
			if err := train.Read(ctx, &b, lo, min(lo+CatalogPiece, end)); err != nil {
				return 0, 0, err
			}
			for i := range b.N {
				id := b.Values(i, field)[0]
				if _, listed := s.items.Places[id]; !listed {
					lacking++
				}
				if slices.ContainsFunc(seen, func(f int) bool { return slices.Contains(b.Values(i, f), id) }) {
					repeated++
				}
				s.items.Counts[id]++
			}
			s.items.Counted += int64(b.N)
		}
	}
	return lacking, repeated, nil
}

// Rankable returns how many records can rank the whole catalog within so many comparisons. Without a catalog, all can.
func (s *Set) Rankable(comparisons int64) int64 {
	if s.items == nil {
		return math.MaxInt64
	}
	return max(64, comparisons/int64(len(s.items.Places)))
}
