package show

import (
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestNumbersAreWrittenForPeople(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ got, want string }{
		{Grouped(0), "0"}, {Grouped(999), "999"}, {Grouped(1000), "1,000"}, {Grouped(uint64(1234567)), "1,234,567"},
		{Bytes(uint64(1023)), "1023 B"}, {Bytes(int64(1024)), "1.0 KiB"}, {Bytes(int64(5 << 20)), "5.0 MiB"}, {Bytes(uint64(1 << 40)), "1.0 TiB"},
		{Seconds(4.24), "4.2s"}, {Seconds(187), "3m07s"}, {Seconds(7500), "2h05m"}, {Seconds(-1), "?"}, {Seconds(math.NaN()), "?"},
		{Rate(152300.4), "152,300"}, {Rate(0), "-"}, {Rate(math.Inf(1)), "-"},
		{Clip("short", 5), "short"}, {Clip("longer", 5), "long…"}, {Clip("x", 0), ""},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}

func TestColumnsAlign(t *testing.T) {
	t.Parallel()
	got := Columns("lrl", [][]string{{"a", "long", "x"}, {"bcd", "1", ""}})
	if got[0] != "a    long  x" || got[1] != "bcd     1" {
		t.Errorf("got %q", got)
	}
}

func TestWrapKeepsAllWords(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][]string{
		"":                          {""},
		"fits as it is":             {"fits as it is"},
		"a line that is too long":   {"a line that is", "  too long"},
		"äöü äöü äöü äöü äöü":       {"äöü äöü äöü äöü", "  äöü"},
		strings.Repeat("x", 20):     {strings.Repeat("x", 14) + "…"},
		"two columns     and a gap": {"two columns", "  and a gap"},
	} {
		if d := cmp.Diff(want, Wrap(text, 15)); d != "" {
			t.Errorf("%q (-want +got):\n%s", text, d)
		}
	}
}
