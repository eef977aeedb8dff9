package source

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
)

// readHeader takes the names of the columns from the first record, or counts
// its columns if the file has no header. A line before it may name the delimiter, as
// Excel has it.
func (t *textFile) readHeader(c *csvDialect, header bool, scored *job.ScoredFiles) error {
	in, err := t.Open()
	if err != nil {
		return err
	}
	defer in.Close()
	if t.start, err = textStart(in, &t.File); err != nil {
		return err
	}
	if c.syn.normal {
		if c.syn.returns, err = endsInReturns(in, t.start); err != nil {
			return err
		}
	}
	w := t.walk(in, t.start, 1)
	record, err := w.nextRecord()
	if err != nil {
		return err
	}
	if m := delimiterLine.FindSubmatch(record); m != nil && c.syn.normal {
		c.syn.delim = m[1][0]
		t.start, t.line = w.pos, w.line
		if record, err = w.nextRecord(); err != nil {
			return err
		}
	}
	if header && c.titles {
		if err := t.skipTitle(in, c); err != nil {
			return err
		}
		w = t.walk(in, t.start, t.line)
		if record, err = w.nextRecord(); err != nil {
			return err
		}
	}
	if record == nil {
		return t.Bad("the file is empty, want a first line with the columns")
	}
	line := w.line - c.syn.lines(record)
	if !c.syn.takes(record) {
		return notUTF8(t.Path, line)
	}
	text := c.syn.trim(record)
	if header && c.syn.normal && !c.syn.quotes {
		c.syn.quotes = allQuoted(text, c.syn.delim)
	}
	if header && c.syn.normal && c.semicolons(text) {
		c.syn.delim = ';'
	}
	values, msg := c.split(text)
	if w.torn {
		msg = "a quote is never closed"
	}
	if msg != "" {
		return &fault.InputError{File: t.Path, Line: line, Msg: msg}
	}
	if header {
		t.start, t.line = w.pos, w.line
		c.syn.header = bytes.Clone(text)
		text = c.syn.header // the walker reuses its memory
		values = c.namesOf(values, w)
	}
	c.syn.single = len(values) == 1
	if c.hint = otherDelimiter(text, c.syn.delim); c.hint == "" {
		c.hint = titled(values)
	}
	if header {
		c.names = values
	} else if c.names, err = scored.ColumnNames(len(values)); err != nil {
		return t.Bad("%s", cmp.Or(otherDelimiter(text, c.syn.delim), err.Error()))
	}
	return nil
}

// semicolons reports whether a header has semicolons where commas are expected, as
// spreadsheets write it where the comma is the decimal point.
func (c *csvDialect) semicolons(header []byte) bool {
	if c.syn.delim != ',' || bytes.IndexByte(header, ',') >= 0 {
		return false
	}
	other := csvDialect{syn: c.syn}
	other.syn.delim = ';'
	names, msg := other.split(header)
	return msg == "" && len(names) > 1
}

// titled says that a first line looks like a title, "" when it does not.
func titled(names []string) string {
	empty := 0
	for _, n := range names {
		if n == "" {
			empty++
		}
	}
	if 2*empty < len(names) && !strings.HasPrefix(names[0], "#") {
		return ""
	}
	return fmt.Sprintf("the first line must have the names of the columns, and begins with %s: remove what is above the names", fault.Clip(names[0]))
}

// delimiterLine is a first line that tells Excel the delimiter.
var delimiterLine = regexp.MustCompile(`(?i)^(?:\x{feff})?"?sep=([\t !#-~])"?\r?\n?$`)

// endsInReturns reports whether the lines of a file end in CR alone, by the first one.
func endsInReturns(in io.ReaderAt, start int64) (bool, error) {
	for size := 4 << 10; ; size = min(16*size, RecordBytesMax) { // every worker reads this
		head, err := readUpTo(in, start, size)
		if err != nil {
			return false, err
		}
		var rest []byte // behind the first returns
		i := bytes.IndexAny(head, "\r\n")
		if i >= 0 {
			rest = bytes.TrimLeft(head[i:], "\r")
		}
		if len(rest) > 0 || len(head) < size || size == RecordBytesMax {
			return i >= 0 && !bytes.HasPrefix(rest, []byte{'\n'}), nil
		}
	}
}

// allQuoted reports whether every name of a header is in quotes. Then the values are,
// too, where they need it.
func allQuoted(header []byte, delim byte) bool {
	return !slices.ContainsFunc(bytes.Split(header, []byte{delim}), func(v []byte) bool {
		return len(v) < 2 || v[0] != '"' || v[len(v)-1] != '"'
	})
}

// DoubleColons says how to read files whose delimiter is "::".
const DoubleColons = `a delimiter is one character; convert the file with: awk -F:: -v OFS='\t' '{$1 = $1} 1' FILE > out.tsv`

// otherDelimiter says that the columns of a header are separated by something else,
// "" when they are not.
func otherDelimiter(header []byte, delim byte) string {
	if bytes.IndexByte(header, delim) >= 0 {
		return ""
	}
	for _, d := range []struct{ delim, name, remedy string }{
		{"\t", "tabs", "set data.format to tsv"},
		{";", "semicolons", `set data.delimiter to ";"`},
		{"|", "vertical bars", `set data.delimiter to "|"`},
		{",", "commas", "set data.format to csv"},
		{"::", `"::"`, DoubleColons},
	} {
		if strings.Contains(string(header), d.delim) {
			return fmt.Sprintf("the columns are separated by %s: %s", d.name, d.remedy)
		}
	}
	return ""
}
