package app

import (
	"os"
	"strings"
	"testing"
)

// TestEscapeCodesAreShownAsText, however the writes are cut.
func TestEscapeCodesAreShownAsText(t *testing.T) {
	var shown strings.Builder
	w := &escaping{to: &shown}
	for _, b := range []byte("id\nKöln\t\x1b]0;title\a\u009b31m\r\u202e\n") {
		if _, err := w.Write([]byte{b}); err != nil {
			t.Fatal(err)
		}
	}
	if want := "id\nKöln\t" + `\x1b]0;title\a\u009b31m\r\u202e` + "\n"; shown.String() != want {
		t.Errorf("%q, want %q", shown.String(), want)
	}
}

func TestOnlyTerminalsGetEscapedText(t *testing.T) {
	for path, want := range map[string]bool{"/dev/ptmx": true, os.DevNull: false, "terminal_test.go": false} {
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if _, got := AsText(f).(*escaping); got != want {
			t.Errorf("%s: escaped is %v", path, got)
		}
	}
}
