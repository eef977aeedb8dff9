package request

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
)

// AbsentError says that a record to be scored has left out a column. Its text completes "the record has".
type AbsentError struct {
	Column string
	// Misspelled is a name of the record that nearly is that of the column, or empty.
	Misspelled string
}

func (e *AbsentError) Error() string {
	if e.Misspelled != "" {
		return fmt.Sprintf("no column %q, and the model reads no column %q: correct that name, or set %[1]q to null if its value is missing", e.Column, e.Misspelled)
	}
	return fault.Needed(e.Column)
}

// CheckAbsent decides whether a record to be scored may leave out a column, for all protocols and for JSON Lines. It may if
// training records lacked the column too, unless one of the unread names looks like a misspelling of it.
func CheckAbsent(d *job.Data, column string, unread *UnreadNames) error {
	misspelled := unread.like(column, d)
	if misspelled == "" && !d.Needs(column) {
		return nil
	}
	return &AbsentError{column, misspelled}
}

// UnreadNames collects the names in a request or a file that are no column of the model. The zero value is empty.
type UnreadNames struct {
	text  []byte
	names []unreadName
}

// unreadName has a name as it was written, and its letters and digits.
type unreadName struct{ written, bare []byte }

// These bound the names that are kept, and the length of each.
const unreadNamesMax, unreadBytesMax = 256, 128

// Reset forgets all names.
func (u *UnreadNames) Reset() { u.text, u.names = u.text[:0], u.names[:0] }

// Any reports whether a name was added.
func (u *UnreadNames) Any() bool { return len(u.names) > 0 }

// Add adds a copy of a name.
func (u *UnreadNames) Add(name []byte) {
	if len(u.names) == unreadNamesMax {
		return
	}
	name = name[:min(len(name), unreadBytesMax)]
	from := len(u.text)
	u.text = appendBare(append(u.text, name...), name)
	u.names = append(u.names, unreadName{u.text[from : from+len(name)], u.text[from+len(name):]})
}

// like returns a name that looks like a misspelling of a column, or "". The name of a label is none.
func (u *UnreadNames) like(column string, d *job.Data) string {
	var buf [unreadBytesMax]byte
	bare := appendBare(buf[:0], []byte(column))
	for _, name := range u.names {
		if nearlySame(name.bare, bare) && !slices.Contains(d.LabelColumns(), string(name.written)) {
			return string(name.written)
		}
	}
	return ""
}

// appendBare appends a name in lower case and without punctuation, so that userId equals user_id.
func appendBare(dst, name []byte) []byte {
	for _, b := range name {
		switch {
		case b >= 'A' && b <= 'Z':
			dst = append(dst, b-'A'+'a')
		case bytes.IndexByte([]byte(" _-."), b) < 0:
			dst = append(dst, b)
		}
	}
	return dst
}

// typoLettersMin is the length from which a name with one wrong letter counts as a typo, and not as another word.
const typoLettersMin = 4

// nearlySame reports whether two names differ by at most one letter that is added, dropped, replaced or swapped with its
// neighbor. A digit is no such letter, because tag1 and tag2 are two columns.
func nearlySame(a, b []byte) bool {
	if max(len(a), len(b)) < typoLettersMin {
		return len(a) > 0 && bytes.Equal(a, b)
	}
	for len(a) > 0 && len(b) > 0 && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for len(a) > 0 && len(b) > 0 && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	swapped := len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
	if !swapped && max(len(a), len(b)) > 1 {
		return false
	}
	const digits = "0123456789"
	return !bytes.ContainsAny(a, digits) && !bytes.ContainsAny(b, digits)
}
