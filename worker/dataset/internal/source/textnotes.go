package source

import (
	"bytes"

	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
)

// linesUsual is how many lines a quoted value may span without a word.
const linesUsual = 4

// look notes what is unusual in a record that begins at a line and spans some.
func (t *textFile) look(record []byte, line, spans int, skipped bool) {
	s := t.dialect.syntax()
	if spans > 1 && (spans > linesUsual || s.swallows(record)) {
		t.note(fault.OddQuotes, line, int64(spans))
	}
	switch {
	case !skipped || s.comments || bytes.IndexByte(record, s.delim) < 0:
	case s.repeats(record): // files were joined with their headers
	default:
		t.note(fault.OddRow, line, 1)
	}
}

// note counts an oddity of the file.
func (t *textFile) note(kind fault.Oddity, line int, size int64) {
	o := &t.seen[kind]
	if o.Count == 0 {
		*o = fault.Tally{Kind: kind, First: fault.InputError{File: t.Path, Line: line}}
	}
	o.Add(1, size)
}

// swallows reports whether a line within a record has as many delimiters as the record
// outside its quotes: then it is probably a record of its own, which a stray quote
// took in.
func (s *syntax) swallows(record []byte) bool {
	columns := 0
	for at := 0; at < len(record); {
		if text := s.opening(record, at); text > 0 {
			if at = s.closing(record, text); at < 0 {
				return false
			}
		}
		n := bytes.IndexByte(record[at:], s.delim)
		if n < 0 {
			break
		}
		columns++
		at += n + 1
	}
	if columns < 2 {
		return false // a comma in a sentence says nothing
	}
	for line := range bytes.SplitSeq(record, []byte{'\n'}) {
		if bytes.Count(line, []byte{s.delim}) == columns {
			return true
		}
	}
	return false
}

// Oddities returns what was unusual in a file of text when it was scanned.
func Oddities(src Source) []fault.Tally {
	if t, ok := stored(src).(*textFile); ok {
		return t.seen[:]
	}
	return nil
}
