package source

import (
	"bytes"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
)

// syntax says where the records and values of a text file end.
type syntax struct {
	// delim is between two values of a record.
	delim byte
	// quotes says that a value may be in quotes, and then span lines.
	quotes bool
	// backslash says that a quote in such a value has a backslash before it, not another
	// quote.
	backslash bool
	// comments says that a line may be a comment that begins with #.
	comments bool
	// normal is job.RulesNormal: spaces around a quoted value do no harm, and lines
	// that have nothing but separators are no records.
	normal bool
	// returns says that lines end in CR alone.
	returns bool
	// single says that there is one column, so that an empty line is a record.
	single bool
	// recordMark, unless it is 0, makes a line without values a record if the line has this byte.
	recordMark byte
	// header is the first line, which is there again where files were joined.
	header []byte
}

// takes reports whether text is UTF-8. The first parsing rules take any bytes, which are part of their models' keys.
func (s *syntax) takes(text []byte) bool { return !s.normal || utf8.Valid(text) }

// end finds the end of the record at the start of buf.
//
// size counts its bytes with the line break. When more is true the record does
// not end within buf and more input is needed. torn reports a record that is
// only the first line of something whose quotes never close within
// RecordBytesMax or the file. A record whose line alone is longer than that
// has size -1.
func (s *syntax) end(buf []byte, eof bool) (size int, torn, more bool) {
	limited := len(buf) > RecordBytesMax
	if limited {
		buf = buf[:RecordBytesMax]
	}
	size = s.line(buf)
	switch {
	case size > 0:
	case limited:
		return -1, false, false
	case !eof:
		return 0, false, true
	default:
		size = len(buf)
	}
	if !s.quotes || bytes.IndexByte(buf[:size], '"') < 0 {
		return size, false, false
	}
	switch q := s.quotedEnd(buf, eof && !limited); {
	case q >= 0:
		return q, false, false
	case limited || eof:
		return size, true, false
	}
	return 0, false, true
}

func hasQuote(text []byte) bool { return bytes.IndexByte(text, '"') >= 0 }

// line returns the size of the first line with its line break, 0 when it has none.
func (s *syntax) line(buf []byte) int {
	if !s.returns {
		return bytes.IndexByte(buf, '\n') + 1
	}
	n := bytes.IndexAny(buf, "\r\n") + 1
	if bytes.HasPrefix(buf[max(n-1, 0):], []byte("\r\n")) {
		n++
	}
	return n
}

func (s *syntax) breaks(b byte) bool { return b == '\n' || b == '\r' && s.returns }

// quotedEnd returns the size of the record at the start of buf, which has
// quotes, or -1 when it does not end in buf. A quote opens a quoted value only in
// front of it; within one, a doubled quote is a quote.
func (s *syntax) quotedEnd(buf []byte, eof bool) int {
	i := 0
	for {
		if text := s.opening(buf, i); text > 0 {
			i = s.closing(buf, text)
			if i < 0 || i == len(buf) && !eof {
				return -1
			}
		}
		for i < len(buf) && buf[i] != s.delim && !s.breaks(buf[i]) {
			i++
		}
		switch {
		case i < len(buf) && s.breaks(buf[i]):
			return i + s.line(buf[i:])
		case i < len(buf):
			i++
		case eof:
			return i
		default:
			return -1
		}
	}
}

// opening returns where the text of a quoted value begins whose column begins at i,
// 0 when it is not quoted.
func (s *syntax) opening(buf []byte, i int) int {
	if s.normal {
		if bytes.HasPrefix(buf[i:], utf8Mark) {
			i += len(utf8Mark)
		}
		i += s.spaces(buf[i:])
	}
	if i < len(buf) && buf[i] == '"' {
		return i + 1
	}
	return 0
}

// spaces counts the spaces and tabs that a text begins with.
func (s *syntax) spaces(text []byte) int {
	n := 0
	for n < len(text) && (text[n] == ' ' || text[n] == '\t') && text[n] != s.delim {
		n++
	}
	return n
}

// escape is the byte before a quote that belongs to a quoted value.
func (s *syntax) escape() byte {
	if s.backslash {
		return '\\'
	}
	return '"'
}

// closing returns the index after the quote that closes a value whose text starts at i,
// -1 when there is none.
func (s *syntax) closing(buf []byte, i int) int {
	for {
		j := bytes.IndexByte(buf[i:], '"')
		if j < 0 {
			return -1
		}
		if s.backslash {
			escapes := 0
			for k := i + j - 1; k >= i && buf[k] == '\\'; k-- {
				escapes++
			}
			if i += j + 1; escapes%2 == 0 {
				return i
			}
			continue
		}
		if i += j + 1; i >= len(buf) || buf[i] != '"' {
			return i
		}
		i++
	}
}

// unescape appends the text of a quoted value. A backslash before anything but a quote
// or a backslash stands for itself.
func (s *syntax) unescape(dst, v []byte) []byte {
	escape := s.escape()
	for i := 0; i < len(v); i++ {
		if v[i] == escape && i+1 < len(v) && (v[i+1] == '"' || v[i+1] == escape) {
			i++
		}
		dst = append(dst, v[i])
	}
	return dst
}

// skips reports whether a line is no record: an empty line, a comment, or what
// spreadsheets leave of rows without a value.
func (s *syntax) skips(record []byte) bool {
	if s.single {
		return false
	}
	if !s.normal {
		return len(record) == 0 || len(record) == 1 && (record[0] == '\n' || record[0] == '\r') || string(record) == "\r\n"
	}
	for _, b := range record {
		switch b {
		case ' ', '\t', '\r', '\n', s.delim, endOfText:
		default:
			return b == '#' && s.comments || s.repeats(record)
		}
	}
	return s.recordMark == 0 || bytes.IndexByte(record, s.recordMark) < 0
}

// repeats reports whether a record is the header again.
func (s *syntax) repeats(record []byte) bool {
	return len(s.header) > 0 && bytes.HasPrefix(bytes.TrimPrefix(record, utf8Mark), s.header) && bytes.Equal(s.trim(record), s.header)
}

// endOfText is what some programs of DOS end a file with.
const endOfText = 0x1a

// lines counts the line breaks of a record.
func (s *syntax) lines(record []byte) int {
	if !s.quotes || bytes.IndexByte(record, '"') < 0 {
		return 1
	}
	n := bytes.Count(record, []byte{'\n'})
	if s.returns {
		n += bytes.Count(record, []byte{'\r'}) - bytes.Count(record, []byte("\r\n"))
	}
	return n
}

// trim removes the line break, and a byte order mark that files have in their middle
// when they were joined.
func (s *syntax) trim(record []byte) []byte {
	record = bytes.TrimSuffix(record, []byte{'\n'})
	record = bytes.TrimSuffix(record, []byte{'\r'})
	if s.normal {
		record = bytes.TrimPrefix(record, utf8Mark)
	}
	return record
}

// utf8Mark is the byte order mark in UTF-8.
var utf8Mark = []byte("\ufeff")

// walker yields the records of a file in order.
type walker struct {
	in   io.Reader
	path string
	s    *syntax
	buf  []byte
	at   int // of the next record in buf
	eof  bool
	pos  int64 // of buf[at] in the file
	line int   // of the next record, from 1
	torn bool  // about the record returned last
	// plain says that the whole lines in buf have no quotes, which saves looking at each.
	plain bool
	// until, unless it is 0, is about where the reader will stop: little is read beyond it.
	until int64
	// local says that small reads cost no more than large ones.
	local bool
}

// next returns the next record with its line break, nil at the end. It is
// valid until the next call.
func (w *walker) next() ([]byte, error) {
	for {
		if w.eof && w.at == len(w.buf) {
			return nil, nil
		}
		if record := w.plainLine(); record != nil {
			return record, nil
		}
		size, torn, more := w.s.end(w.buf[w.at:], w.eof)
		if size < 0 {
			return nil, &fault.InputError{File: w.path, Line: w.line, Msg: fmt.Sprintf("the line is longer than %d bytes; is this a text file?", RecordBytesMax)}
		}
		if !more {
			record := w.buf[w.at : w.at+size]
			w.at += size
			w.pos += int64(size)
			w.line += w.s.lines(record)
			w.torn = torn
			return record, nil
		}
		if err := w.fill(); err != nil {
			return nil, err
		}
	}
}

// plainLine is next for a whole line of a plain buffer. After the last of those, it returns nil.
func (w *walker) plainLine() []byte {
	if !w.plain {
		return nil
	}
	rest := w.buf[w.at:]
	size := bytes.IndexByte(rest, '\n') + 1
	if size == 0 || size > RecordBytesMax {
		w.plain = false
		return nil
	}
	w.at += size
	w.pos += int64(size)
	w.line++
	w.torn = false
	return rest[:size]
}

// passLine goes behind the next line break, even if that is within quotes.
func (w *walker) passLine() error {
	records := w.s
	lines := *records
	lines.quotes = false
	w.s = &lines
	_, err := w.next()
	w.s = records
	return err
}

// nextRecord is next without the lines that are no records.
func (w *walker) nextRecord() ([]byte, error) {
	for {
		record, err := w.next()
		if err != nil || record == nil || !w.s.skips(record) {
			return record, err
		}
	}
}

// A walker's buffer begins with bufferMin bytes, which hold a small file, and grows
// to bufferMax, which holds more than the longest record. For a local file, only long records make it
// grow beyond bufferLocal, which stays in the processor's cache.
const (
	bufferMin   = 64 << 10
	bufferLocal = 256 << 10
	bufferMax   = 4 * RecordBytesMax
)

// fill reads more input behind the bytes that are not used yet.
func (w *walker) fill() error {
	rest := w.buf[w.at:]
	most := bufferMax
	if w.local && 2*len(rest) <= cap(w.buf) {
		most = bufferLocal
	}
	if size := min(max(bufferMin, 2*cap(w.buf)), most); size > cap(w.buf) {
		w.buf = make([]byte, 0, size)
	}
	n := copy(w.buf[:cap(w.buf)], rest)
	w.buf, w.at = w.buf[:n], 0
	room := w.buf[n:cap(w.buf)]
	if w.until > 0 {
		room = room[:min(int64(len(room)), max(w.until-w.pos-int64(n), bufferMin))]
	}
	got, err := io.ReadFull(w.in, room)
	w.buf = w.buf[:n+got]
	lines := w.buf[:bytes.LastIndexByte(w.buf, '\n')+1]
	w.plain = !w.s.returns && !hasQuote(lines)
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		w.eof, err = true, nil
	}
	if err != nil {
		return fmt.Errorf("read data: %w", err)
	}
	return nil
}
