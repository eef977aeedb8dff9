package tokens

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode"
)

func TestWordsOfSeveralScripts(t *testing.T) {
	for text, want := range map[string]string{
		"Don’t PANIC: it's 3.5 times e-mail!": "don't panic it's 3.5 times e mail",
		"STRASSE Straße Cafe\u0301 ＡＢＣ":       "strasse strasse café abc",
		"Привет, МИР":                         "привет мир",
		"红色围巾。新":                              "红 色 红色 围 色围 巾 围巾 新",
		"赤いスカーフ":                              "赤 い 赤い スカーフ いスカーフ",
		"great 👍 …":                           "great 👍",
		"a\xffb \U0001FAE9 c":                 "a b c", // the emoji is newer than Unicode 15.0
		" ,. ":                                "",
	} {
		if got := strings.Join(slices.Collect(Of(text)), " "); got != want {
			t.Errorf("%q has the words %q, want %q", text, got, want)
		}
	}
}

// If this fails after an upgrade of Go or of a module, stored models would get other words. Do not change the digest.
func TestEveryCharacterSplitsAsItAlwaysHas(t *testing.T) {
	h := sha256.New()
	for r := range rune(unicode.MaxRune + 1) {
		if r < 0x33000 || r >= 0xE0000 && r < 0xE1000 { // the other planes have nothing but private characters
			for word := range Of(fmt.Sprintf("A%[1]cb 1%[1]c2 %[1]c\u0301", r)) {
				fmt.Fprintln(h, word)
			}
		}
	}
	if got := fmt.Sprintf("%.8x", h.Sum(nil)); got != "aef4fd890e77ce0e" {
		t.Errorf("the digest is %s", got)
	}
}

func FuzzOf(f *testing.F) {
	f.Add("红色 Scarf's 3.5\xff")
	f.Fuzz(func(t *testing.T, text string) {
		for word := range Of(text) {
			if strings.TrimSpace(word) == "" {
				t.Fatalf("%q has the word %q", text, word)
			}
		}
	})
}
