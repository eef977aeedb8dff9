package dataset

import (
	"context"
	"runtime"
	"slices"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/internal/numbering"
)

// getAll returns the blocks of the units, and decodes on all cores. Of several errors, it reports the first in the files.
func (c *cache) getAll(ctx context.Context, units []*unit) ([]*block.Block, error) {
	blocks := make([]*block.Block, len(units))
	runs := cutIntoRuns(units, runtime.GOMAXPROCS(0))
	_, err := parallel.Map(len(runs), len(runs), func(run int) (none struct{}, err error) {
		for _, i := range runs[run] {
			if blocks[i], err = c.get(ctx, units[i]); err != nil {
				break
			}
		}
		return none, err
	})
	return blocks, err
}

// cutIntoRuns divides the indexes of the units into at most so many runs. Each is in the order of the files, so that a
// reader goes on where it is. Siblings stay in one run, because two threads would both decode their records.
func cutIntoRuns(units []*unit, most int) (runs [][]int) {
	rest := numbering.UpTo(len(units))
	slices.SortStableFunc(rest, func(a, b int) int { return units[a].number - units[b].number })
	for len(rest) > 0 {
		end := (len(rest)-1)/(most-len(runs)) + 1
		for end < len(rest) && units[rest[end]].number == units[rest[end-1]].number {
			end++
		}
		runs = append(runs, rest[:end])
		rest = rest[end:]
	}
	return runs
}
