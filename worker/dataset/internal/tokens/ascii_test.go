package tokens

import (
	"slices"
	"testing"
)

func compareWithSegmenter(t *testing.T, text string) {
	got := slices.Collect(Of(text))
	want := slices.Collect(func(yield func(string) bool) { split(fold(text), yield) })
	if !slices.Equal(got, want) {
		t.Fatalf("%q has the words %q, and by the segmenter %q", text, got, want)
	}
}

func TestEveryShortTextOfASCIISplitsAsByTheSegmenter(t *testing.T) {
	var extend func(text string)
	extend = func(text string) {
		compareWithSegmenter(t, text)
		if len(text) == 5 {
			return
		}
		for _, c := range "a1_.':,\" \n" { // one of each class
			extend(text + string(c))
		}
	}
	extend("")
	for c := range rune(128) {
		for _, side := range []string{"", "Z", "0", "_", "a.b", "1,2"} {
			compareWithSegmenter(t, side+string(c)+side+string(c)+string(c)+side)
		}
	}
}

func FuzzASCIISplitsAsByTheSegmenter(f *testing.F) {
	f.Add([]byte("It's 3.5, or 1,000;2 at a:b __x_ _ e.g. 1.a\r\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		ascii := slices.Clone(text)
		for i := range ascii {
			ascii[i] &= 0x7f
		}
		compareWithSegmenter(t, string(ascii))
	})
}
