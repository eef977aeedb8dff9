package spelling

import (
	"slices"
	"strings"
	"testing"
)

func observed(values ...string) (forms Forms) {
	o := Observer{To: &forms}
	for _, v := range values {
		o.Observe([]byte(v))
	}
	return Parse(forms.String())
}

func spell(forms Forms, v string) string {
	s := New(forms)
	if s == nil {
		return v
	}
	got, err := s.Spell(new([]byte), []byte(v))
	if err != nil {
		return "refused"
	}
	return string(got)
}

func TestValuesAreSpelledAsInTraining(t *testing.T) {
	for _, c := range []struct {
		trained Forms
		want    map[string]string
	}{
		{Parse(Timestamp + "," + Shortest), map[string]string{
			"2026-12-01T13:00:00": "2026-12-01 13:00:00", "2026-12-01T14:00:00.250+01:00": "2026-12-01 13:00:00.25", "2026-12-01 13:00:00.000": "2026-12-01 13:00:00",
			"2026-12-01": "2026-12-01 00:00:00", "1796130000": "2026-12-01 13:00:00", "1796130000250": "2026-12-01 13:00:00.25", "1796130000000000001": "2026-12-01 13:00:00.000000001",
			"-26434676750": "1969-03-01 01:02:03.25", "2026-13-01T13:00:00": "2026-13-01T13:00:00", "2026-12-01T13:00:00+1": "2026-12-01T13:00:00+1", "soon": "soon"}},
		{observed("2026-12-01T14:00:00.000000+0100"), map[string]string{"2026-12-01 13:00:00.25": "2026-12-01T14:00:00.250000+0100", "2026-12-01 00:00:00Z": "2026-12-01T01:00:00.000000+0100"}},
		{observed("2026-12-01 14:00:00+01", "2026-07-01 14:00:00+02"), map[string]string{"2026-12-02 14:00:00+01": "2026-12-02 14:00:00+01", "2026-12-01T13:00:00Z": "refused"}},
		{observed("2026-12-01"), map[string]string{"2026-12-02T00:00:00.000": "2026-12-02", "1796169600000": "2026-12-02", "2026-12-02T13:00:00": "2026-12-02 13:00:00"}},
		{observed("13:00:00", "01:02:03.250000"), map[string]string{"13:00:00.000": "13:00:00", "01:02:03.25": "01:02:03.250000"}},
		{Parse("duration,number,shortest"), map[string]string{"PT90S": "90", "-PT1.5S": "-1.5", "P-1DT23H59M58.500S": "-1.5", "1 days 02:00:00": "93600", "-1 days +23:59:58.500000": "-1.5", "PT0S": "0", "P": "P"}},
		{observed("9.90", "5.25", "10"), map[string]string{"9.9": "9.90", "9.900": "9.90", "9.8999996185": "9.90", "9.901": "9.901", "10": "10"}},
		{observed("9.9", "5.25"), map[string]string{"9.899999618530273": "9.9", "9.8999": "9.8999", "1.10": "1.10"}},
		{Parse("number,shortest"), map[string]string{"9.90": "9.9", "9.8999996185": "9.8999996185"}},
		{Parse("float32,number,shortest"), map[string]string{"0.1000000015": "0.1", "30000001024": "30000000000", "16777217": "16777217"}},
		{observed("1.1", "1.10", "1.11"), map[string]string{"1.1": "1.1", "1.10": "1.10", "2.3": "2.3"}},
		{observed("1.10", "beta"), map[string]string{"1.1": "1.1"}},
		{observed("true"), map[string]string{"1": "true", "0": "false", "2": "2"}},
		{observed("true", "1"), map[string]string{"1": "1"}},
	} {
		for v, want := range c.want {
			if got := spell(c.trained, v); got != want {
				t.Errorf("after %v: %q becomes %q, want %q", c.trained, v, got, want)
			}
		}
	}
}

// FuzzTrainedValuesStay: whatever training has, none of it is rewritten. Otherwise an exported model would score its
// own records differently than in training.
func FuzzTrainedValuesStay(f *testing.F) {
	for _, s := range []string{"1.1|1.10|3", "2026-12-01|1796130000|2026-12-01 13:00:00.50", "2026-12-01T13:00:00.000Z|2026-12-01T13:00:00Z", "true|0|-0.50", "13:00:00|9.123456789|0.10"} {
		f.Add(s, "1796130000250")
	}
	f.Fuzz(func(t *testing.T, text, other string) {
		values := strings.Split(text, "|")
		forms := observed(values...)
		for _, v := range values {
			if got := spell(forms, v); got != v {
				t.Errorf("after %v: %q becomes %q", forms, v, got)
			}
		}
		spell(Parse(text), other) // jobs may give any forms
		ParseSeconds([]byte(other))
		Alternatives([]byte(other))
		ParseList(other)
	})
}

func TestTimesAsNumbers(t *testing.T) {
	for text, want := range map[string]float64{"2026-12-20": 1797724800, "2026-12-20T14:45:00.25+01:00": 1797774300.25, "1969-12-31 23:59:59.5": -0.5, "13:45:00.5": 49500.5, "-PT0.25S": -0.25} {
		if got, ok := ParseSeconds([]byte(text)); !ok || got != want {
			t.Errorf("%s is %v seconds, want %v", text, got, want)
		}
	}
	for _, text := range []string{"20.12.2026", "2026-02-30", "true", "1,5"} {
		if _, ok := ParseSeconds([]byte(text)); ok {
			t.Errorf("%s is taken for a time", text)
		}
	}
}

func TestListsInOneText(t *testing.T) {
	for text, want := range map[string][]string{
		"[a, b c]": {"a", "b c"}, "[New York]": {"New York"}, `['a' "it's"]`: {"a", "it's"}, `['a,b', 'c\'d']`: {"a,b", "c'd"}, `["a\/\u00e9",null]`: {"a/é", "null"},
		"[ 0.5 -1.   2e-05\n  3. ]": {"0.5", "-1.", "2e-05", "3."}, "[]": {}, "a": nil, "['a]": nil, "[0.1 ... 0.9]": nil,
		"[Heat (1995), [REC], :-), 2001 2010]": {"Heat (1995)", "[REC]", ":-)", "2001 2010"}, `["\ud83d\ude00"]`: {"😀"},
	} {
		if got, ok := ParseList(text); ok != (want != nil) || !slices.Equal(got.Texts(), want) {
			t.Errorf("%s has the items %q (%v), want %q", text, got.Texts(), ok, want)
		}
	}
}
