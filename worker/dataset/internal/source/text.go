package source

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
)

const (
	// RecordBytesMax bounds one record of a text file.
	RecordBytesMax = 1 << 20
	// unitBytesMax ends a unit early, so that column offsets fit 32 bits.
	unitBytesMax = 256 << 20
	// batchBytes is about how much of a unit is decoded at a time.
	batchBytes = 32 << 20
)

// dialect is one text format in one file.
type dialect interface {
	// syntax says where records end.
	syntax() *syntax
	// decoder returns a new decoder.
	decoder() lineDecoder
	// columns returns the names of the columns, none where the format has none.
	columns() []string
}

// lineDecoder collects the columns of a unit's records.
type lineDecoder interface {
	// add decodes one record without its line break. What it returns is empty
	// or says what is wrong, and in which column of the record batch (-1: the
	// whole record); even then the record takes a row.
	add(record []byte) (col int, msg string)
	// finish returns the columns as a record batch, valid until reset.
	finish() *cells.Records
	// reset empties the decoder for another unit.
	reset()
	// offset returns where column col begins in a record, for messages; -1 if that is not known.
	offset(record []byte, col int) int
}

// textFile is a source whose units are ranges of bytes.
type textFile struct {
	File
	dialect dialect
	// start and line are where the records begin, after a header.
	start int64
	line  int
	// batchRows bounds the rows of a record batch, unless it is 0.
	batchRows int
	// seen is what scan noticed.
	seen [fault.OddKinds]fault.Tally
	// loaders are reused between loads.
	loaders sync.Pool
}

// loader is the memory of one load.
type loader struct {
	buf []byte
	at  []int32 // where each record begins in buf
	on  []int32 // which line that is, from 0
	dec lineDecoder
}

// walk returns a walker over the records from a byte of the file on.
func (t *textFile) walk(in input, start int64, line int) *walker {
	return &walker{in: io.NewSectionReader(in, start, in.Size()-start), path: t.Path, s: t.dialect.syntax(), pos: start, line: line}
}

// walkFrom is walk for a part of the whole file's content.
func (t *textFile) walkFrom(in io.ReaderAt, start int64, line int) *walker {
	w := &walker{in: io.NewSectionReader(in, start, t.Size-start), path: t.Path, s: t.dialect.syntax(), pos: start, line: line}
	w.local = !t.Found.Remote()
	return w
}

// Scan cuts the file into units of BlockRows records.
func (t *textFile) Scan(ctx context.Context) ([]*Unit, error) {
	in, err := t.Open()
	if err != nil {
		return nil, err
	}
	defer in.Close()
	if !t.Head && !t.Found.Remote() {
		if units, ok, err := t.scanInChunks(ctx, in, chunkBytes); ok || err != nil {
			return units, err
		}
	}
	return t.scanInOrder(ctx, in)
}

// scanInOrder is Scan by one walk over the file.
func (t *textFile) scanInOrder(ctx context.Context, in input) ([]*Unit, error) {
	if c, ok := t.dialect.(*csvDialect); ok && c.auto && !c.syn.quotes {
		if err := t.findQuotes(ctx, in, c); err != nil {
			return nil, err
		}
	}
	s := t.dialect.syntax()
	w := t.walk(in, t.start, t.line)
	var units []*Unit
	for u := (*Unit)(nil); ; {
		from, line := w.pos, w.line
		record, err := w.next()
		if err != nil {
			return nil, err
		}
		if record == nil || t.Head && u != nil && u.Records > 0 && u.full(w.pos) {
			return units, nil
		}
		if u == nil || u.full(w.pos) {
			if err := ctx.Err(); err != nil {
				return nil, context.Cause(ctx)
			}
			u = &Unit{Src: t, Lo: from, Line: line}
			units = append(units, u)
		}
		skipped := s.skips(record)
		u.take(w, from, skipped)
		if skipped || !w.plain {
			t.look(record, line, w.line-line, skipped)
		}
	}
}

// full reports whether a unit has no room for a line that ends at a byte.
func (u *Unit) full(end int64) bool { return u.Records == BlockRows || end-u.Lo > unitBytesMax }

// take adds the line that a walker has just passed, which began at from.
func (u *Unit) take(w *walker, from int64, skipped bool) {
	u.Hi = w.pos
	if w.torn {
		u.Torn = append(u.Torn, from)
	}
	if !skipped {
		u.Records++
	}
}

// Load decodes a unit.
func (t *textFile) Load(ctx context.Context, u *Unit, consume func(*cells.Records) error) error {
	l, _ := t.loaders.Get().(*loader)
	if l == nil {
		l = &loader{dec: t.dialect.decoder()}
	}
	defer t.loaders.Put(l)
	for rest := *u; ; {
		r, err := t.decode(l, &rest)
		if err != nil {
			return err
		}
		ended := rest.Lo == rest.Hi || rest.excerpt && rest.Records == 0
		if rest.Records < 0 || ended && rest.Records > 0 {
			return fmt.Errorf("%s: %w", t.Path, fault.ErrChanged)
		}
		if err := consume(r); err != nil || ended {
			return err
		}
	}
}

// decode returns the first record batch of a unit, and leaves the other records in it.
func (t *textFile) decode(l *loader, rest *Unit) (*cells.Records, error) {
	u := *rest
	u.Hi = min(u.Hi, u.Lo+batchBytes+2*RecordBytesMax) // the last record, and what tells that it ends
	if err := t.read(l, &u); err != nil {
		return nil, err
	}
	s := t.dialect.syntax()
	l.at, l.on = l.at[:0], l.on[:0]
	l.dec.reset()
	var broken []fault.Record
	i, line := 0, 0
	valid := s.takes(l.buf) // one check of the batch is faster than one of each record
	rows := cmp.Or(t.batchRows, math.MaxInt)
	if u.excerpt {
		rows = min(rows, u.Records)
	}
	for i < min(len(l.buf), batchBytes) && len(l.at) < rows {
		size, torn := t.sizeAt(l, &u, i)
		if size <= 0 {
			return nil, fmt.Errorf("%s: %w", t.Path, fault.ErrChanged)
		}
		record := l.buf[i : i+size]
		switch {
		case s.skips(record):
		case rest.first > 0:
			rest.first--
		case !valid && !s.takes(record):
			return nil, notUTF8(t.Path, u.Line+line)
		default:
			col, msg := l.dec.add(s.trim(record))
			if torn {
				col, msg = -1, "a quote is never closed"
			}
			if msg != "" {
				broken = append(broken, fault.Record{Row: len(l.at), Col: col, Msg: msg})
			}
			l.at, l.on = append(l.at, int32(i)), append(l.on, int32(line))
		}
		i += size
		line += s.lines(record)
	}
	rest.Lo += int64(i)
	rest.Line += line
	rest.Records -= len(l.at)
	if rest.text != nil {
		rest.text = rest.text[i:]
	}
	r := l.dec.finish()
	r.Broken = broken
	r.At = func(row, col int) fault.InputError {
		i := int(l.at[row])
		where := fault.InputError{File: t.Path, Line: u.Line + int(l.on[row])}
		if size, _ := t.sizeAt(l, &u, i); col >= 0 {
			where.Column = 1 + l.dec.offset(s.trim(l.buf[i:i+size]), col)
		}
		return where
	}
	return r, nil
}

// notUTF8 refuses a whole file for one line. Skipping such lines as bad records would drop just the values with accents.
func notUTF8(path string, line int) error {
	return &fault.InputError{File: path, Line: line, Msg: "the text is not UTF-8: save the file as UTF-8, or name its encoding " +
		"(such as windows-1252, shift_jis or utf-16le) with --encoding or data.encoding"}
}

// read reads the bytes of a unit.
func (t *textFile) read(l *loader, u *Unit) error {
	if u.text != nil {
		l.buf = append(roomForUnit(l.buf, int(u.Hi-u.Lo)), u.text[:u.Hi-u.Lo]...)
		return nil
	}
	in, err := t.Open()
	if err != nil {
		return err
	}
	defer in.Close()
	l.buf = roomForUnit(l.buf, int(u.Hi-u.Lo))[:u.Hi-u.Lo]
	if _, err := in.ReadAt(l.buf, u.Lo); err != nil {
		return fmt.Errorf("read data: %w", err)
	}
	return nil
}

// roomForUnit empties a buffer for so many bytes. A new one has some to spare, because the next unit may be a little larger.
func roomForUnit(buf []byte, size int) []byte {
	if size > cap(buf) {
		return make([]byte, 0, size+size/16)
	}
	return buf[:0]
}

// sizeAt returns the size of the record at buf[i:]. That a record is torn can
// be seen only with the bytes behind it, so scan has noted those that are.
func (t *textFile) sizeAt(l *loader, u *Unit, i int) (size int, torn bool) {
	if len(u.Torn) > 0 {
		if _, torn := slices.BinarySearch(u.Torn, u.Lo+int64(i)); torn {
			if n := t.dialect.syntax().line(l.buf[i:]); n > 0 {
				return n, true
			}
			return len(l.buf) - i, true
		}
	}
	size, torn, _ = t.dialect.syntax().end(l.buf[i:], true)
	if torn {
		return -1, false
	}
	return size, false
}

// texts collects a column of texts in the layout of an Arrow binary column.
type texts struct {
	offsets []int32
	data    []byte
}

// reset empties the column.
func (t *texts) reset() {
	t.offsets = append(t.offsets[:0], 0)
	t.data = t.data[:0]
}

func (t *texts) add(v []byte) {
	t.data = append(t.data, v...)
	t.offsets = append(t.offsets, int32(len(t.data)))
}

// array returns the column as an Arrow array over its memory.
func (t *texts) array() arrow.Array {
	buffers := append(int32Buffers(t.offsets), memory.NewBufferBytes(t.data))
	return array.NewBinaryData(array.NewData(arrow.BinaryTypes.Binary, len(t.offsets)-1, buffers, nil, 0, 0))
}

// lists returns the texts as a column of lists. ends begins with 0, and then has where each list ends.
func (t *texts) lists(ends []int32) arrow.Array {
	return array.NewListData(array.NewData(arrow.ListOf(arrow.BinaryTypes.Binary), len(ends)-1, int32Buffers(ends), []arrow.ArrayData{t.array().Data()}, 0, 0))
}
