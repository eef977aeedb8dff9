package unicode15

import (
	"crypto/sha256"
	"fmt"
	"testing"
	"unicode"
)

// digestOfAll hashes what a function makes of every character, alone and among letters and accents.
func digestOfAll(convert func(string) string) string {
	h := sha256.New()
	for r := range rune(unicode.MaxRune + 1) {
		if r < 0x34000 || r >= 0xE0000 && r < 0xE1000 { // the other planes have nothing but private characters
			fmt.Fprintln(h, convert(fmt.Sprintf("%[1]c e%[1]c\u0301 %[1]c\u0307 %[1]c%[1]c a\u0301%[1]c\u0323\xff", r)))
		}
	}
	return fmt.Sprintf("%.8x", h.Sum(nil))
}

// The digests are those of norm.NFC and of %q under Go 1.26, which has Unicode 15.0. Do not change them.
func TestEveryCharacterIsHandledAsInUnicode15(t *testing.T) {
	t.Parallel()
	if got := digestOfAll(NFC); got != "fba5b3915f6c930f" {
		t.Errorf("NFC has the digest %s", got)
	}
	if got := digestOfAll(func(text string) string { return Escape(fmt.Sprintf("%q", text)) }); got != "8127a6c5261d819c" {
		t.Errorf("Escape has the digest %s", got)
	}
}
