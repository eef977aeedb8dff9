// Package tokens splits a text into the values of a text field.
//
// Stored models depend on every detail of this, so it must never change. It uses the word breaks of Unicode 15.0, which
// package uniseg has built in. It normalizes only the characters of that version, for which Unicode guarantees the same
// result in all later ones. It does not ask package unicode what a letter is, because that changes with the Go version.
package tokens

import (
	"iter"
	"strings"
	"unicode/utf8"

	"github.com/rivo/uniseg"
	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"github.com/fathom-train/fathom/proto/text/unicode15"
)

// Of yields the words of a text, with their case folded. Words that touch are also yielded as a pair. So a script without
// spaces, whose words Unicode does not know, gives its characters and each two neighbors.
func Of(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if IsASCII(text) {
			splitASCII(strings.ToLower(text), yield)
		} else {
			split(fold(text), yield)
		}
	}
}

// split yields the words of any folded text.
func split(folded string, yield func(string) bool) {
	// before is where the previous word begins, or -1 after a separator.
	for at, before, state := 0, -1, -1; at < len(folded); {
		var word string
		word, _, state = uniseg.FirstWordInString(folded[at:], state)
		end := at + len(word)
		switch {
		case strings.TrimLeftFunc(word, separates) == "":
			before = -1
		case !yield(word), before >= 0 && !yield(folded[before:end]):
			return
		default:
			before = at
		}
		at = end
	}
}

// fold removes the differences of case, and of compatible forms such as wide letters. Newer characters become spaces.
func fold(text string) string {
	text = strings.Map(func(r rune) rune {
		switch {
		case r == '’':
			return '\''
		case r == utf8.RuneError || unicode15.Lacks(r):
			return ' '
		}
		return r
	}, text)
	return norm.NFKC.String(cases.Fold().String(norm.NFKC.String(text)))
}

// IsASCII reports whether a text has no other characters.
func IsASCII(text string) bool {
	var all byte
	for _, c := range []byte(text) {
		all |= c
	}
	return all < utf8.RuneSelf
}

// separates reports whether a character is a space or common punctuation. Other signs, such as emoji, are words.
func separates(r rune) bool {
	switch {
	case 'a' <= r && r <= 'z' || '0' <= r && r <= '9':
		return false
	case r <= 0xBF, 0x2000 <= r && r <= 0x206F, 0x3000 <= r && r <= 0x3004, 0x3008 <= r && r <= 0x3020:
		return true
	}
	return strings.ContainsRune("،؛؟۔।॥・", r)
}
