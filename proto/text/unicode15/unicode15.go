// Package unicode15 handles text by the tables of Unicode 15.0, whichever version Go has. Embedding keys and stored digests
// depend on those tables. Unicode never changes how an assigned character is normalized, so it is enough to keep the newer
// characters away from Go's functions.
package unicode15

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/unicode/rangetable"
)

var assigned = rangetable.Assigned("15.0.0")

// Lacks reports whether a character is unassigned in Unicode 15.0.
func Lacks(r rune) bool { return !unicode.Is(assigned, r) }

// NFC composes accents. A newer character stays as it is, and no accent is moved or composed across it.
func NFC(text string) string {
	if norm.NFC.IsNormalString(text) {
		return text
	}
	var composed []byte
	for {
		at := strings.IndexFunc(text, Lacks)
		if at < 0 {
			return string(composed) + norm.NFC.String(text)
		}
		_, size := utf8.DecodeRuneInString(text[at:])
		composed = append(composed, norm.NFC.String(text[:at])...)
		composed = append(composed, text[at:at+size]...)
		text = text[at+size:]
	}
}

// Escape writes the newer characters in the output of %q as escape sequences. By itself, %q escapes only the characters
// that Go does not know yet, so a digest of its output would change with the Go version.
func Escape(quoted string) string {
	if !strings.ContainsFunc(quoted, Lacks) {
		return quoted
	}
	var escaped strings.Builder
	for _, r := range quoted {
		if Lacks(r) {
			escaped.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			escaped.WriteRune(r)
		}
	}
	return escaped.String()
}
