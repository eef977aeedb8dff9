package source

import (
	"fmt"

	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
)

// Excerpt returns a unit with up to n records of a whole one, from the record with the number first on. It returns nil unless the
// source is a plain text file, in which the other records can be passed over.
func (u *Unit) Excerpt(first, n int) *Unit {
	if _, ok := u.Src.(*textFile); !ok {
		return nil
	}
	part := *u
	part.excerpt = true
	part.first = first
	part.Records = min(n, u.Records-first)
	return &part
}

// First returns the number of the first record of an excerpt in its whole unit, and whether the unit is an excerpt.
func (u *Unit) First() (first int, excerpt bool) { return u.first, u.excerpt }

// passOver returns the byte and the line, both from 0, at which the records of a unit begin in what has been read of it.
func (t *textFile) passOver(l *loader, u *Unit) (at, line int, err error) {
	s := t.dialect.syntax()
	for left := u.first; left > 0; {
		size, _ := t.sizeAt(l, u, at)
		if size <= 0 {
			return 0, 0, fmt.Errorf("%s: %w", t.Path, fault.ErrChanged)
		}
		record := l.buf[at : at+size]
		if !s.skips(record) {
			left--
		}
		at += size
		line += s.lines(record)
	}
	return at, line, nil
}
