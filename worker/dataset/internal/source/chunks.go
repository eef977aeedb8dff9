package source

import (
	"context"
	"errors"
	"io"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
)

// The threads of one process scan a local text file in chunks. A chunk cannot know which of its records begin a unit, so it
// marks all of them. Joined in their order, the chunks give exactly the section that a single scan would.

const (
	chunkBytes = 1 << 20
	// chunksAtOnce bounds the threads of a scan. More would only wait for the memory.
	chunksAtOnce = 16
)

// chunk is the scan of some bytes. Its memory serves one range after the other.
type chunk struct {
	Section
	err error
	buf []byte
}

// scanSection scans the lines that begin in the bytes [lo, hi).
func (t *textFile) scanSection(ctx context.Context, in io.ReaderAt, lo, hi int64) (*Section, error) {
	if t.Found.Remote() { // a store is read in few requests
		var whole chunk
		whole.scan(ctx, t, in, lo, hi, BlockRows)
		sec := whole.Section
		return &sec, whole.err
	}
	return t.scanChunks(ctx, in, lo, hi, chunkBytes)
}

// errUnsure ends a scan whose section is Unsure.
var errUnsure = errors.New("unsure")

// scanChunks is scanSection in chunks of a size.
func (t *textFile) scanChunks(ctx context.Context, in io.ReaderAt, lo, hi, size int64) (sec *Section, err error) {
	bound := func(i int) int64 { return min(lo+int64(i)*size, hi) }
	scan := func(ctx context.Context, _, i int, c *chunk) error {
		c.scan(ctx, t, in, bound(i), bound(i+1), 1)
		return nil // a chunk that has begun in the wrong place may have failed for that
	}
	join := func(i int, c *chunk) error {
		if i == 0 {
			sec = &Section{Lo: c.Lo, Hi: c.Lo, End: c.Lo, Marks: []Mark{{Lo: c.Lo}}, Odd: make([]fault.Tally, fault.OddKinds)}
		} else if c.Lo != sec.Hi { // it has begun within a quoted value
			c.scan(ctx, t, in, sec.Hi, bound(i+1), 1)
		}
		if c.err != nil {
			return c.err
		}
		return sec.extend(&c.Section)
	}
	chunks := max(1, int((hi-lo+size-1)/size))
	err = parallel.InOrder(ctx, chunks, parallel.Cores(chunksAtOnce), scan, join)
	if err == errUnsure {
		return &Section{Unsure: true}, nil
	}
	return sec, err
}

// scan reads the lines that begin in the bytes [lo, hi), and sets a mark behind every so many records.
func (c *chunk) scan(ctx context.Context, t *textFile, in io.ReaderAt, lo, hi, marked int64) {
	w := t.walkFrom(in, max(lo-1, t.start), 0)
	w.buf = c.buf[:0]
	w.until = hi
	c.Section = Section{Marks: c.Marks[:0]}
	c.err = context.Cause(ctx)
	if c.err == nil && lo > t.start {
		c.err = w.passLine() // the line that has the byte before the range is not of it
	}
	if c.err == nil {
		c.err = c.walk(ctx, t, w, hi, marked)
	}
	c.buf = w.buf
}

// walk adds the lines of a walker that begin before the byte hi.
func (sec *Section) walk(ctx context.Context, t *textFile, w *walker, hi, marked int64) error {
	s := w.s
	w.line = 0
	sec.Lo, sec.End = w.pos, w.pos
	sec.Marks = append(sec.Marks, Mark{Lo: w.pos})
	csv, _ := t.dialect.(*csvDialect)
	undecided := csv != nil && csv.auto && !s.quotes // see findQuotes
	notes := &textFile{File: t.File, dialect: t.dialect}
	for next := marked; w.pos < hi; {
		line := w.line
		record, err := w.next()
		if err != nil {
			return err
		}
		if record == nil {
			break
		}
		if w.pos-sec.End > gapMax || undecided && !w.plain && hasQuote(record) {
			sec.Unsure = true
			return nil
		}
		skipped := s.skips(record)
		if skipped || !w.plain {
			notes.look(record, line, w.line-line, skipped)
			sec.torn = sec.torn || w.torn
		}
		if skipped {
			continue
		}
		sec.End = w.pos
		if sec.Records++; sec.Records == next {
			sec.Marks = append(doubled(sec.Marks, 1), Mark{Lo: w.pos, Line: w.line})
			next += marked
		}
		if sec.Records%BlockRows == 0 && ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	sec.Hi, sec.Lines, sec.Odd = w.pos, w.line, notes.seen[:]
	return nil
}

// extend adds the lines that follow, which have a mark behind every record.
func (sec *Section) extend(next *Section) error {
	firstEnd := next.Hi
	if next.Records > 0 {
		firstEnd = next.Marks[1].Lo
	}
	if next.Unsure || firstEnd-sec.End > gapMax {
		return errUnsure
	}
	for n := int64(len(sec.Marks)) * BlockRows; n <= sec.Records+next.Records; n += BlockRows {
		m := next.Marks[n-sec.Records]
		sec.Marks = append(sec.Marks, Mark{Lo: m.Lo, Line: sec.Lines + m.Line})
	}
	addOddities(sec.Odd, next.Odd, sec.Lines)
	if next.Records > 0 {
		sec.End = next.End
	}
	sec.Hi = next.Hi
	sec.Records += next.Records
	sec.Lines += next.Lines
	sec.torn = sec.torn || next.torn
	return nil
}

// addOddities adds those of later lines, which count from a line.
func addOddities(to, later []fault.Tally, line int) {
	for kind, t := range later {
		switch {
		case t.Count == 0:
		case to[kind].Count == 0:
			to[kind] = t
			to[kind].First.Line += line
		default:
			to[kind].Add(t.Count, t.Most)
		}
	}
}

// scanInChunks is Scan on all cores. ok is false for a file whose records only a walk from its start can cut into units.
func (t *textFile) scanInChunks(ctx context.Context, in io.ReaderAt, size int64) (units []*Unit, ok bool, err error) {
	sec, err := t.scanChunks(ctx, in, 0, t.Size, size)
	if errors.As(err, new(*fault.InputError)) { // its line is not known here
		return nil, false, nil
	}
	if err != nil || sec.Unsure || sec.torn {
		return nil, false, err
	}
	for i, m := range sec.Marks {
		u := &Unit{Src: t, Lo: m.Lo, Hi: sec.Hi, Line: t.line + m.Line, Records: int(min(BlockRows, sec.Records-int64(i)*BlockRows))}
		if i+1 < len(sec.Marks) {
			u.Hi = sec.Marks[i+1].Lo
		}
		if u.Hi > u.Lo {
			units = append(units, u)
		}
	}
	addOddities(t.seen[:], sec.Odd, t.line)
	return units, true, nil
}
