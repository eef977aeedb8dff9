package schema

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/fathom-train/fathom/proto/text/unicode15"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/normal"
)

// FindColumn returns the index of the column that a job names. Names that differ only
// in white space around them or in how accents are written are the same, and so are
// those that differ in letter case when no other column is nearer.
func FindColumn(names []string, want string) (int, error) {
	wanted := normalName(want)
	for _, same := range []func(name string) bool{
		func(name string) bool { return name == want },
		func(name string) bool { return normalName(name) == wanted },
		func(name string) bool { return strings.EqualFold(normalName(name), wanted) },
	} {
		i := slices.IndexFunc(names, same)
		if i < 0 {
			continue
		}
		if slices.ContainsFunc(names[i+1:], same) {
			return 0, fmt.Errorf("column %q is there twice", want)
		}
		return i, nil
	}
	return 0, errors.New(fault.Unknown("column", want, names))
}

// ColumnIndex is FindColumn with -1 in place of an error.
func ColumnIndex(names []string, want string) int {
	if HasColumn(names, want) { // else FindColumn would compare it with every name, for a suggestion
		if i, err := FindColumn(names, want); err == nil {
			return i
		}
	}
	return -1
}

// SpellingIn returns a function that gives the name which FindColumn finds, or else the wanted one, without searching all names.
func SpellingIn(names []string) func(want string) string {
	folded := func(name string) string { return strings.ToLower(strings.ToUpper(normalName(name))) }
	alike := map[string][]string{}
	for _, name := range names {
		key := folded(name)
		alike[key] = append(alike[key], name)
	}
	return func(want string) string {
		some := alike[folded(want)]
		if i, err := FindColumn(some, want); err == nil {
			return some[i]
		}
		return want
	}
}

// normalName returns the normal form of a column's name.
func normalName(name string) string { return unicode15.NFC(strings.TrimFunc(name, normal.BlankRune)) }

// SlotsOf maps named columns to columns of the record batch; -1 is for none.
func SlotsOf(names []string, s *Schema) ([]int, error) {
	slots := make([]int, len(names))
	exact := make(map[string]int, len(names)) // -1 for a name that is there twice
	for i, name := range names {
		slots[i] = -1
		if _, twice := exact[name]; twice {
			exact[name] = -1
		} else {
			exact[name] = i
		}
	}
	for c, want := range append([]string{s.Label}, s.Columns...) {
		i, found := exact[want]
		if !found || i < 0 {
			var err error
			if i, err = FindColumn(names, want); err != nil {
				return nil, err
			}
		}
		if slots[i] >= 0 {
			return nil, fmt.Errorf("column %q is read under two names, as %q too", names[i], want)
		}
		slots[i] = c
	}
	return slots, nil
}

// AppendFolded appends the form that a column's name shares with all names that FindColumn takes for it.
func AppendFolded(dst, name []byte) []byte {
	from := len(dst)
	for _, b := range name {
		if b <= ' ' || b >= utf8.RuneSelf {
			return appendFoldedRunes(dst[:from], normalName(string(name)))
		}
		if 'a' <= b && b <= 'z' {
			b -= 'a' - 'A'
		}
		dst = append(dst, b)
	}
	return dst
}

// appendFoldedRunes appends the lowest code point among the cases of each letter.
func appendFoldedRunes(dst []byte, name string) []byte {
	for _, r := range name {
		lowest := r
		for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
			lowest = min(lowest, other)
		}
		dst = utf8.AppendRune(dst, lowest)
	}
	return dst
}
