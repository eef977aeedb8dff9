package parquet

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/parquet-go/parquet-go/format"

	"github.com/fathom-train/fathom/worker/dataset/internal/arrowipc"
)

// leafReader reads the entries of one physical column: values and nulls, and in lists
// also where rows begin.
type leafReader struct {
	f      *File
	leaf   *leaf
	in     window
	budget *arrowipc.Budget

	// group is the row group, -1 before the first; row counts its rows that have begun.
	group int
	row   int64
	// next is where the next page begins, seen how many entries the pages so far have.
	next int64
	seen int64
	page page
	mem  scratch
	dict *dictionary
	// dictHeld is the claim of dictionaries on the budget.
	dictHeld int64

	// reps and defs are levels of a list's entries, from at on not used yet.
	reps, defs []uint8
	at         int

	out output
}

// errGroupEnd says that a row group has no more pages.
var errGroupEnd = errors.New("end of the row group")

func (r *leafReader) chunkIndex() int { return r.group*r.f.leaves + r.leaf.index }

func (r *leafReader) groupRows() int64 { return r.f.Starts[r.group+1] - r.f.Starts[r.group] }

// enter goes to a page of a row group.
func (r *leafReader) enter(group int, at pageStart) error {
	if r.group != group {
		r.dict = nil
	}
	r.group, r.row, r.next, r.seen = group, at.rows, at.offset, at.values
	r.page.left, r.reps, r.defs, r.at = 0, r.reps[:0], r.defs[:0], 0
	c := &r.f.chunks[r.chunkIndex()]
	if c.missing != "" {
		return errors.New(c.missing)
	}
	if r.leaf.repMax == 0 && c.values != r.groupRows() {
		return fmt.Errorf("it has %d values, the row group %d rows", c.values, r.groupRows())
	}
	return nil
}

// nextGroup goes to the next row group; io.EOF after the last one.
func (r *leafReader) nextGroup() error {
	if r.group >= 0 && r.row != r.groupRows() {
		return fmt.Errorf("it has %d rows, the footer says %d", r.row, r.groupRows())
	}
	for g := r.group + 1; g < r.f.Groups(); g++ {
		if lo, hi := r.f.Rows(g); lo < hi {
			return r.enter(g, pageStart{offset: r.f.chunks[g*r.f.leaves+r.leaf.index].lo})
		}
	}
	return io.EOF
}

// nextPage opens the next data page that has more than skip rows from here on; it passes
// over the others without decoding them and returns how many rows these had.
func (r *leafReader) nextPage(skip int64) (passed int64, err error) {
	c := &r.f.chunks[r.chunkIndex()]
	for r.seen < c.values {
		h, err := r.in.header(r.next, c.hi)
		if err != nil {
			return passed, err
		}
		if h.Type == format.DictionaryPage && skip == 0 { // later pages may do without it: see needDictionary
			if err := r.readDictionary(&r.in, &h, c); err != nil {
				return passed, err
			}
		}
		if h.Type != format.DataPage && h.Type != format.DataPageV2 {
			r.next = h.next
			continue
		}
		r.f.note(r.chunkIndex(), pageStart{offset: r.next, rows: r.row, values: r.seen})
		r.next = h.next
		entries, rows := r.sizes(&h)
		r.seen += entries
		if entries < 0 || r.seen > c.values {
			return passed, errors.New("its pages have more values than the footer says")
		}
		if entries == 0 || rows > 0 && passed+rows <= skip {
			passed += rows
			r.row += rows
			continue
		}
		return passed, r.openPage(&h, c)
	}
	return passed, errGroupEnd
}

// sizes returns the entries of a page and its rows, 0 when these are not known: what
// headers say of the rows of lists is wrong in some files.
func (r *leafReader) sizes(h *pageHeader) (entries, rows int64) {
	if h.Type == format.DataPageV2 {
		entries = int64(h.DataPageHeaderV2.V.NumValues)
	} else {
		entries = int64(h.DataPageHeader.V.NumValues)
	}
	if r.leaf.repMax == 0 {
		rows = entries
	}
	return entries, rows
}

func (r *leafReader) openPage(h *pageHeader, c *chunk) error {
	body, err := r.in.load(h, c.hi)
	if err == nil {
		err = r.page.open(r.leaf, h, c, body, &r.mem)
	}
	return err
}

// readDictionary reads the dictionary of the chunk, unless it is there.
func (r *leafReader) readDictionary(in *window, h *pageHeader, c *chunk) error {
	if r.dict != nil {
		return nil
	}
	body, err := in.load(h, c.hi)
	if err != nil {
		return err
	}
	if err := r.budget.Hold(&r.dictHeld, 2*int64(h.UncompressedPageSize)); err != nil { // the page, and its values
		return err
	}
	r.dict, err = newDictionary(r.leaf, h, c.codec, body)
	return err
}

// needDictionary reads the dictionary for a reader that began in the middle of a chunk.
// The page in use may lie in the window, so another one is taken.
func (r *leafReader) needDictionary() error {
	if r.dict != nil {
		return nil
	}
	c := &r.f.chunks[r.chunkIndex()]
	in := window{in: r.in.in}
	h, err := in.header(c.lo, c.hi)
	if err != nil {
		return err
	}
	if h.Type != format.DictionaryPage {
		return errors.New("its values are in a dictionary, and there is none")
	}
	return r.readDictionary(&in, &h, c)
}

// levels reads the presence of the next n entries of a column without lists.
func (r *leafReader) levels(n int) (present []uint8, stored int, err error) {
	most := r.leaf.defMax
	if most == 0 || r.page.defs.all(n, uint32(most)) {
		return nil, n, nil
	}
	r.defs = slices.Grow(r.defs[:0], n)[:n]
	if err := read(&r.page.defs, r.defs); err != nil {
		return nil, 0, err
	}
	defs := r.defs
	for i, d := range defs {
		var is uint8 // without a branch: nulls come at random
		if d == most {
			is = 1
		}
		defs[i] = is
		stored += int(is)
	}
	if stored == n {
		return nil, n, nil
	}
	return r.defs, stored, nil
}

// readFlat appends rows of a column without lists to the output.
func (r *leafReader) readFlat(rows int) error {
	for rows > 0 {
		if r.page.left == 0 {
			if err := r.advance(); err != nil {
				return err
			}
			continue
		}
		n := min(rows, r.page.left)
		present, stored, err := r.levels(n)
		if err == nil {
			err = r.take(n, present, stored)
		}
		if err != nil {
			return err
		}
		r.page.left -= n
		r.row += int64(n)
		rows -= n
	}
	return nil
}

// advance opens the next page, of the next row group if need be.
func (r *leafReader) advance() error {
	if r.group >= 0 {
		if _, err := r.nextPage(0); err != errGroupEnd {
			return err
		}
	}
	return r.nextGroup()
}

// seek goes to a row of a row group, from where it is or from a page that is known.
func (r *leafReader) seek(group int, row int64) error {
	known := r.f.pageBefore(group*r.f.leaves+r.leaf.index, row)
	// r.next lies behind the page in use: only one that begins there or later is nearer.
	if r.group != group || r.row > row || known.offset >= r.next && known.rows > r.row {
		if err := r.enter(group, known); err != nil {
			return err
		}
	}
	if r.leaf.repMax > 0 {
		return r.skipList(row)
	}
	for r.row < row {
		if r.page.left == 0 {
			if _, err := r.nextPage(row - r.row); err != nil {
				return err
			}
			continue
		}
		n := int(min(row-r.row, int64(r.page.left), levelBlock))
		_, stored, err := r.levels(n)
		if err == nil {
			err = r.page.skip(r.leaf.width, stored)
		}
		if err != nil {
			return err
		}
		r.page.left -= n
		r.row += int64(n)
	}
	return nil
}
