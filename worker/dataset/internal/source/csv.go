package source

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// csvDialect is comma or otherwise separated values after RFC 4180, with some
// freedoms: lines may end in LF, CRLF or CR, a quote within a value that does not begin
// with one is an ordinary byte, and so is every quote where the job says so.
type csvDialect struct {
	syn   syntax
	names []string
	slots []int // slots[i] is the column of the record batch that names[i] goes to, -1 for none
	width int   // how many columns the record batch has
	// hint says why columns may not be found, or is empty.
	hint string
	// titles says that a title may be above the header, and auto that the file tells what its quotes mean.
	titles, auto bool
	// fitted says that the header has another width than the records: it lacks a name for row names, or is padded with spaces.
	fitted bool
	// commas says for each column of the record batch whether its numbers have decimal commas, or is nil.
	commas []bool
}

func (c *csvDialect) syntax() *syntax { return &c.syn }
func (c *csvDialect) decoder() lineDecoder {
	return &csvDecoder{d: c, columns: make([]texts, c.width)}
}
func (c *csvDialect) columns() []string { return c.names }

// openCSV reads the header of a file and maps its columns to the schema.
func openCSV(f File, d job.Data, s *schema.Schema) (Source, error) {
	c, err := newCSVDialect(d)
	if err != nil {
		return nil, err
	}
	t := &textFile{File: f, dialect: c, line: 1}
	if err := t.readHeader(c, d.Header == nil || *d.Header, d.Scored); err != nil {
		return nil, err
	}
	if d.Scored != nil {
		c.syn.recordMark = c.syn.delim
	}
	if s == nil {
		return t, nil
	}
	// By the first rules an empty line was never a record in training.
	c.syn.single = c.syn.single && (c.syn.normal || s.Scoring)
	if c.slots, err = schema.SlotsOf(c.names, s); err != nil {
		msg := err.Error()
		if c.hint != "" {
			msg = c.hint
		}
		return nil, &fault.InputError{File: f.Path, Line: t.line - 1, Msg: msg}
	}
	c.width = 1 + len(s.Columns)
	if d.Decimal == "," && !s.Verbatim {
		for _, column := range append([]string{s.Label}, s.Columns...) {
			c.commas = append(c.commas, s.ReadsNumbers(column))
		}
	}
	return t, nil
}

// newCSVDialect takes the syntax from the job.
func newCSVDialect(d job.Data) (*csvDialect, error) {
	delim := d.Delimiter
	switch {
	case d.Format == job.FormatTSV:
		delim = "\t"
	case delim == "":
		delim = ","
	}
	if len(delim) != 1 || strings.ContainsAny(delim, "\"\r\n") || delim[0] >= utf8.RuneSelf {
		return nil, &fault.InputError{Msg: fmt.Sprintf("data.delimiter is %q, want one ASCII character other than a quote or a line break", delim)}
	}
	s := syntax{delim: delim[0], normal: d.Rules >= job.RulesNormal, quotes: d.Quotes != job.QuotesNone, backslash: d.Quotes == job.QuotesBackslash}
	c := &csvDialect{syn: s, titles: d.Rules >= job.RulesPortable}
	if (d.Quotes == "" || d.Quotes == job.QuotesAuto) && s.normal && d.Format == job.FormatTSV {
		c.syn.quotes, c.auto = false, d.Rules >= job.RulesPortable
	}
	return c, nil
}

// csvDecoder is the lineDecoder of csv and tsv.
type csvDecoder struct {
	d       *csvDialect
	columns []texts
	rows    int
	scratch []byte // an unquoted field
	number  []byte // one with a decimal point
	aligned []byte // a record without its padding
	plain   plainRecords
}

// reset implements lineDecoder.
func (c *csvDecoder) reset() {
	c.rows = 0
	c.plain.reset()
	for i := range c.columns {
		c.columns[i].reset()
	}
}

// add implements lineDecoder.
func (c *csvDecoder) add(record []byte) (col int, msg string) {
	c.rows++
	col = -1
	if c.d.syn.delim == ' ' && c.d.titles && c.d.padded(record) {
		c.aligned = c.d.unpadded(c.aligned[:0], record)
		record = c.aligned
	}
	n, quoted := 0, c.d.syn.quotes && bytes.IndexByte(record, '"') >= 0
	if !quoted && c.d.commas == nil && len(record) < plainBytes && bytes.Count(record, []byte{c.d.syn.delim})+1 == len(c.d.slots) {
		if full := c.plain.add(record, c.d.syn.delim); full {
			c.plain.split(c.columns, c.d)
		}
		return -1, ""
	}
	c.plain.split(c.columns, c.d)
	rest, more := record, true
	for more && msg == "" {
		var v []byte
		if quoted {
			v, rest, more, msg = c.cutQuoted(rest)
		} else if i := bytes.IndexByte(rest, c.d.syn.delim); i >= 0 {
			v, rest = rest[:i], rest[i+1:]
		} else {
			v, more = rest, false
		}
		if n < len(c.d.slots) && c.d.slots[n] >= 0 {
			slot := c.d.slots[n]
			if c.d.commas != nil && c.d.commas[slot] && msg == "" {
				var err error
				if c.number, err = WithPoint(c.number[:0], v); err != nil {
					col, msg = slot, err.Error()
				}
				v = c.number
			}
			c.columns[slot].add(v)
		}
		n++
	}
	if msg == "" && n == len(c.d.slots) {
		return -1, ""
	}
	if msg == "" {
		msg = fmt.Sprintf("the record has %d columns, want %d", n, len(c.d.slots))
	}
	c.pad()
	return col, msg
}

// pad gives a broken record an empty value in the columns it did not reach.
func (c *csvDecoder) pad() {
	for i := range c.columns {
		if len(c.columns[i].offsets) == c.rows {
			c.columns[i].add(nil)
		}
	}
}

// cutQuoted cuts the first value off a record with quotes.
func (c *csvDecoder) cutQuoted(rest []byte) (v, after []byte, more bool, msg string) {
	s := &c.d.syn
	text := 0
	if s.quotes {
		text = s.opening(rest, 0)
	}
	if text == 0 {
		v, after, more = bytes.Cut(rest, []byte{s.delim})
		return v, after, more, ""
	}
	end := s.closing(rest, text)
	if end < 0 {
		return nil, nil, false, "a quote is never closed"
	}
	v = rest[text : end-1]
	if bytes.IndexByte(v, s.escape()) >= 0 {
		c.scratch = s.unescape(c.scratch[:0], v)
		v = c.scratch
	}
	if s.normal {
		end += s.spaces(rest[end:])
	}
	if end == len(rest) {
		return v, nil, false, ""
	}
	if rest[end] != s.delim {
		return nil, nil, false, fmt.Sprintf("a quoted value is followed by %s, want %q or the end of the line; a quote within it is written twice (or \\\", with data.quotes backslash)", fault.Clip(string(rest[end:])), s.delim)
	}
	return v, rest[end+1:], true, ""
}

// finish implements lineDecoder.
func (c *csvDecoder) finish() *cells.Records {
	c.plain.split(c.columns, c.d)
	columns := make([]arrow.Array, len(c.columns))
	for i := range columns {
		columns[i] = c.columns[i].array()
	}
	return &cells.Records{Rec: cells.Record(columns, c.rows)}
}

// offset implements lineDecoder.
func (c *csvDecoder) offset(record []byte, col int) int {
	s := &c.d.syn
	at := 0
	for range slices.Index(c.d.slots, col) {
		from := at
		if text := s.opening(record, at); text > 0 && s.quotes {
			if end := s.closing(record, text); end >= 0 {
				from = end
			}
		}
		i := bytes.IndexByte(record[from:], s.delim)
		if i < 0 {
			return at
		}
		at = from + i + 1
	}
	return at
}

// split returns all fields of a record.
func (c *csvDialect) split(record []byte) (values []string, msg string) {
	dec := csvDecoder{d: c}
	values = make([]string, 0, 1+bytes.Count(record, []byte{c.syn.delim}))
	for rest, more := record, true; more; {
		var v []byte
		if v, rest, more, msg = dec.cutQuoted(rest); msg != "" {
			return nil, msg
		}
		values = append(values, string(v))
	}
	return values, ""
}
