package source

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
)

// titleRecords is how many records are looked at to find a header below a title.
const titleRecords = 60

// skipTitle moves the start of a file past what reports have above the names of the columns: a first line that fills
// half of the columns at most, and all further lines up to the first full one, if that one has no numbers.
func (t *textFile) skipTitle(in input, c *csvDialect) error {
	type row struct {
		values []string
		filled int
		pos    int64
		line   int
	}
	var rows []row
	for w := t.walk(in, t.start, t.line); len(rows) < titleRecords; {
		record, err := w.nextRecord()
		if err != nil && len(rows) == 0 {
			return err
		}
		if record == nil { // Scan reports the error of a later line
			break
		}
		r := row{pos: w.pos - int64(len(record)), line: w.line - c.syn.lines(record)}
		r.values, _ = c.split(c.syn.trim(record)) // none if its quotes are wrong
		for _, v := range r.values {
			if strings.TrimSpace(v) != "" {
				r.filled++
			}
		}
		rows = append(rows, r)
	}
	if len(rows) < 3 || len(rows[0].values) == 0 || rows[0].values[0] == "" {
		return nil
	}
	first, width := rows[0], len(rows[len(rows)-1].values)
	if width < 2 || 2*first.filled > width && (first.values[0][0] != '#' || len(first.values) == width) {
		return nil
	}
	full := slices.MaxFunc(rows, func(a, b row) int { return a.filled - b.filled }).filled
	at := slices.IndexFunc(rows, func(r row) bool {
		return len(r.values) == width && (r.filled == full || r.filled == full-1 && r.values[0] == "") // pandas does not name its index
	})
	if at <= 0 || at == len(rows)-1 || slices.ContainsFunc(rows[at+1:], func(r row) bool { return len(r.values) == 1 }) ||
		slices.ContainsFunc(rows[at].values, isNumber) {
		return nil
	}
	t.note(fault.OddTitle, rows[at].line, 1)
	t.start, t.line = rows[at].pos, rows[at].line
	return nil
}

// Titled reports whether a CSV or TSV file has a header that cannot be read as a record: it is below a title, or has another width.
func Titled(f File, d job.Data) bool {
	d.Header = nil
	src, err := openCSV(f, d, nil)
	t, ok := src.(*textFile)
	return err == nil && ok && (t.seen[fault.OddTitle].Count > 0 || t.dialect.(*csvDialect).fitted)
}

// findQuotes decides what quotes mean in a file with job.QuotesAuto. pandas and DuckDB quote the values of a TSV file
// that have a quote, a tab or a line break; other programs write all as they are. A file is of the first kind if it has
// such a value and nothing that those programs would not write.
func (t *textFile) findQuotes(ctx context.Context, in input, c *csvDialect) error {
	quoted := csvDialect{syn: c.syn}
	quoted.syn.quotes = true
	s := &quoted.syn
	w := t.walk(in, t.start, t.line)
	w.s = s
	needed := 0 // the first line with a value that needs its quotes
	for ctx.Err() == nil {
		line := w.line
		record, err := w.nextRecord()
		if err != nil {
			return err
		}
		if record == nil || t.Head && line > BlockRows {
			c.syn.quotes = needed > 0
			return nil
		}
		if bytes.IndexByte(record, '"') < 0 {
			continue
		}
		needs, ok := quoted.written(s.trim(record), len(c.names))
		if !ok || w.torn || w.line-line > 1 && s.swallows(record) {
			if needed > 0 {
				t.note(fault.OddQuoted, line, int64(needed))
			}
			return nil
		}
		if needs && needed == 0 {
			needed = line
		}
	}
	return context.Cause(ctx)
}

// written reports whether a record with quotes is as a CSV writer makes it, and whether some value needs its quotes.
func (c *csvDialect) written(record []byte, columns int) (needs, ok bool) {
	dec := csvDecoder{d: c}
	for more := true; more; columns-- {
		quoted := c.syn.opening(record, 0) > 0
		var v []byte
		var msg string
		if v, record, more, msg = dec.cutQuoted(record); msg != "" || !quoted && bytes.IndexByte(v, '"') >= 0 {
			return false, false
		}
		needs = needs || quoted && (len(v) == 0 || bytes.ContainsAny(v, "\"\r\n") || bytes.IndexByte(v, c.syn.delim) >= 0)
	}
	return needs, columns == 0
}

// WithPoint appends a value of a file with decimal commas: 1.234,5 as 1234.5, and what is no such number as it is.
// It is an error if a point could be decimal as well as separate thousands.
func WithPoint(dst, v []byte) ([]byte, error) {
	text := bytes.TrimSpace(v)
	unsigned := bytes.TrimLeft(text, "+-")
	whole, fraction, comma := bytes.Cut(unsigned, []byte{','})
	groups := bytes.Split(whole, []byte{'.'})
	for i, g := range groups {
		if len(bytes.Trim(g, "0123456789")) > 0 || i > 0 && len(g) != 3 || i == 0 && len(groups) > 1 && (len(g) == 0 || len(g) > 3 || g[0] == '0') {
			return append(dst, v...), nil
		}
	}
	if len(bytes.Trim(fraction, "0123456789eE+-")) > 0 {
		return append(dst, v...), nil
	}
	if len(groups) == 2 && !comma {
		return dst, fmt.Errorf("the point in %s could be decimal or separate thousands, since data.decimal is a comma: write numbers without points", text)
	}
	dst = append(append(dst, text[:len(text)-len(unsigned)]...), bytes.Join(groups, nil)...)
	if comma {
		dst = append(append(dst, '.'), fraction...)
	}
	return dst, nil
}
