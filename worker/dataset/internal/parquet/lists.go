package parquet

import (
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/worker/dataset/internal/arrowipc"
)

// levelBlock is how many levels of lists, or of rows that are passed over, are decoded at a time.
const levelBlock = 4096

// readList appends rows of a list to the output, to the end of the last one.
func (r *leafReader) readList(rows int) error {
	o := &r.out
	for done := 0; ; {
		if r.at == len(r.reps) {
			err := r.readLevels()
			if err == errGroupEnd {
				if done == rows {
					return nil
				}
				err = r.nextGroup()
			}
			if err != nil {
				return err
			}
			continue
		}
		from, elements, stored := r.at, 0, 0
		begun := len(o.offsets)
		for ; r.at < len(r.reps); r.at++ {
			if r.reps[r.at] == 0 {
				if done == rows {
					break
				}
				if r.row == r.groupRows() {
					return errors.New("it has more rows than the footer says")
				}
				done++
				r.row++
				o.offsets = append(o.offsets, int32(o.n+elements))
				o.lists = append(o.lists, either[uint8](r.defs[r.at]+1 >= r.leaf.element, 1, 0))
			} else if done == 0 {
				return errors.New("a list has no beginning")
			}
			if d := r.defs[r.at]; d >= r.leaf.element {
				// Levels that are used make room for who has a value.
				r.defs[from+elements] = 0
				if elements++; d == r.leaf.defMax {
					r.defs[from+elements-1] = 1
					stored++
				}
			}
		}
		if o.lengthOf(begun-1, elements) > arrowipc.ListValuesMax { // the other lists are within the block
			return fmt.Errorf("row %d: %w", r.f.Starts[r.group]+r.row-int64(len(o.offsets)-begun), arrowipc.ErrLongList)
		}
		if err := r.take(elements, r.defs[from:from+elements], stored); err != nil {
			return err
		}
		if r.at < len(r.reps) {
			return nil // at the beginning of the next row
		}
	}
}

// lengthOf returns how many entries a list has so far, given those that are not yet in the output. It is 0 for the list -1.
func (o *output) lengthOf(list, pending int) int {
	switch {
	case list < 0:
		return 0
	case list+1 < len(o.offsets):
		return int(o.offsets[list+1] - o.offsets[list])
	}
	return o.n + pending - int(o.offsets[list])
}

// readLevels decodes the next levels of a list, of the next page if need be.
func (r *leafReader) readLevels() error {
	for r.page.left == 0 {
		if r.group < 0 {
			return errGroupEnd
		}
		if _, err := r.nextPage(0); err != nil {
			return err
		}
	}
	n := min(levelBlock, r.page.left)
	r.page.left -= n
	r.at = 0
	r.reps = slices.Grow(r.reps[:0], n)[:n]
	r.defs = slices.Grow(r.defs[:0], n)[:n]
	return errors.Join(read(&r.page.reps, r.reps), read(&r.page.defs, r.defs))
}

// skipList goes on to the beginning of a row of the row group.
func (r *leafReader) skipList(row int64) error {
	for {
		if r.at == len(r.reps) {
			if err := r.readLevels(); err == errGroupEnd && r.row == row {
				return nil
			} else if err != nil {
				return err
			}
		}
		stored := 0
		for ; r.at < len(r.reps); r.at++ {
			if r.reps[r.at] == 0 {
				if r.row == row {
					return r.page.skip(r.leaf.width, stored)
				}
				r.row++
			}
			if r.defs[r.at] == r.leaf.defMax {
				stored++
			}
		}
		if err := r.page.skip(r.leaf.width, stored); err != nil {
			return err
		}
	}
}
