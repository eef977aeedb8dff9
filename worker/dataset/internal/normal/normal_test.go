package normal

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestSpellingsOfOneValueAreOneText(t *testing.T) {
	t.Parallel()
	n := New(nil, job.RulesDefault)
	for want, spellings := range map[string][]string{
		"17":     {"17", "17.0", "17.000", " 17", "17\t", "\ufeff17", "\u00a017 ", "1.7e1", "1.7E+01", "1.70e+001", "170.0e-1"},
		"100000": {"1e+05", "1E+5", "1.0e5", "100000.0"},
		"-3":     {"-3", "-3.0", "-3.0e0"},
		"0":      {"0", "0.0", "-0", "-0.0", "0.000000e+00"},
		// A float64 would lose the last digit of the first, and the second does not fit one.
		"9007199254740993":             {"9007199254740993.0", "9.007199254740993e15"},
		"3" + strings.Repeat("0", 400): {"3e+400"},
		"0.00015":                      {"1.5e-04", "0.00015"},
		"1.25":                         {"1.25", "1.25e+00", "12.5e-1"},
		"true":                         {"true", "True", "TRUE", " True"},
		"false":                        {"False", "FALSE"},
		"Z\u00fcrich":                  {"Z\u00fcrich", "Zu\u0308rich", "Z\u00fcrich "},
		"":                             {"", " ", "\t\u00a0", "NULL", "null", "NaN", " nan", "None", `\N`, "N/A", "#N/A", "<NA>"},
		"007":                          {"007"},
		"007.0":                        {"007.0"},
		"1.10":                         {"1.10"},
		"1e5":                          {"1e5"},
		"+5":                           {"+5"},
		"05db9164":                     {"05db9164"},
		"1.2.3":                        {"1.2.3"},
		"2026-12-20":                   {"2026-12-20"},
		"NA":                           {"NA"},
		"tRUE":                         {"tRUE"},
		"New York, N.Y.":               {"New York, N.Y.", "  New York, N.Y.", "New\u00a0York, N.Y."},
		"1e+999":                       {"1e+999"}, // beyond any float
		"a\x00":                        {"a\x00"},
		"\xff ":                        {"\xff "}, // bytes that are no text stay
		strings.Repeat("9", numberBytesMax) + ".0": {strings.Repeat("9", numberBytesMax) + ".0"},
	} {
		for _, v := range spellings {
			var buf []byte
			if got := string(n.Value(&buf, []byte(v))); got != want {
				t.Errorf("%q is %q, want %q", v, got, want)
			}
		}
	}
	n = New([]string{"-", "-999", "?"}, job.RulesDefault)
	for _, v := range []string{"-", "-999", "-999.0", " ?"} {
		if got := n.Value(new([]byte), []byte(v)); len(got) > 0 {
			t.Errorf("%q is %q, want missing", v, got)
		}
	}
	if got := string(n.Value(new([]byte), []byte("NULL"))); got != "NULL" {
		t.Errorf("NULL is %q though the job lists other texts", got)
	}
}

// FuzzNormal: a normal form is its own normal form, and what passes for plain is one.
func FuzzNormal(f *testing.F) {
	for _, s := range []string{"17.0", " x ", "1.5e-3", "-0.0", "Zu\u0308rich\u00a0", "TRUE", "1e+05", "N/A", "0.0e+00", "12345678.0", "\u2126"} {
		f.Add(s)
	}
	n := New(nil, job.RulesDefault)
	f.Fuzz(func(t *testing.T, s string) {
		once := string(n.Value(new([]byte), []byte(s)))
		if twice := string(n.Value(new([]byte), []byte(once))); twice != once {
			t.Errorf("%q is %q, and that %q", s, once, twice)
		}
		if s != "" && n.Plain([]byte(s)) {
			if slow := string(n.Unusual(new([]byte), []byte(s))); slow != s {
				t.Errorf("%q passes for plain and is %q", s, slow)
			}
		}
	})
}

// BenchmarkNormal is one value of each kind that files are full of.
func BenchmarkNormal(b *testing.B) {
	n := New(nil, job.RulesDefault)
	for _, v := range []string{"05db9164", "1012", "1012.0", "New York", "2026-12-20", "M\u00fcnchen"} {
		b.Run(v, func(b *testing.B) {
			var buf []byte
			for text := []byte(v); b.Loop(); {
				n.Value(&buf, text)
			}
		})
	}
}

func TestTimestampsAreWrittenInUTC(t *testing.T) {
	t.Parallel()
	n, older := New(nil, job.RulesPortable), New(nil, job.RulesNormal)
	for text, want := range map[string]string{
		"2026-12-20 13:45:00":              "2026-12-20 13:45:00",
		"2026-12-20T13:45:00.000000":       "2026-12-20 13:45:00",
		"2026-12-20 13:45:00.250":          "2026-12-20 13:45:00.25",
		"2026-12-20T13:45:00Z":             "2026-12-20 13:45:00",
		"2026-12-20 13:45:00 UTC":          "2026-12-20 13:45:00",
		"2026-12-20 20:45:00-07":           "2026-12-21 03:45:00",
		"2026-12-20T13:45:00.5+0100":       "2026-12-20 12:45:00.5",
		"2026-12-20 13:45:00+05:30":        "2026-12-20 08:15:00",
		"2026-13-20T13:45:00":              "2026-13-20T13:45:00",
		"2026-12-20T13:45:00 in Paris":     "2026-12-20T13:45:00 in Paris",
		"2026-12-20T13:45:00.123456789012": "2026-12-20T13:45:00.123456789012",
	} {
		if got := n.Value(new([]byte), []byte(text)); string(got) != want {
			t.Errorf("%s is read as %s, want %s", text, got, want)
		}
		if got := older.Value(new([]byte), []byte(text)); string(got) != text {
			t.Errorf("%s is read as %s by the older rules", text, got)
		}
	}
}

// Stored models have the keys that Unicode 15.0 gives. Unicode 17 would compose or reorder each of these texts.
func TestNewerCharactersKeepTheirKeys(t *testing.T) {
	t.Parallel()
	n := New(nil, job.RulesDefault)
	for text, want := range map[string]string{
		"\U000105D2\u0307":             "\U000105D2\u0307",
		"e\u1add\u0301":                "e\u1add\u0301",
		"u\u0308 \U00016D67\U00016D67": "\u00fc \U00016D67\U00016D67",
		"a\u0897\u0323 e\u0301":        "a\u0897\u0323 \u00e9",
	} {
		if got := string(n.Value(new([]byte), []byte(text))); got != want {
			t.Errorf("%+q becomes %+q, want %+q", text, got, want)
		}
	}
}
