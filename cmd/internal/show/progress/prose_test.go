package progress

import "testing"

func TestLongLinesBreakBetweenWordsAndCommandsStayWhole(t *testing.T) {
	for line, want := range map[string]string{
		"":                                  "",
		"a  table   that fits":              "a  table   that fits",
		"one line that is too long for it":  "one line that is too\n  long for it",
		"in /a/path/longer/than/the/screen": "in\n  /a/path/longer/than/the/screen",
		"  to go on: fathom follow retry 'a b.csv'": "  to go on:\n  fathom follow retry 'a b.csv'",
		"fathom: an error is no command":            "fathom: an error is\n  no command",
		"  export FIRST=1 SECOND=2 THIRD=3":         "  export FIRST=1 SECOND=2 THIRD=3",
	} {
		if got := fold(line, 20); got != want {
			t.Errorf("%q becomes %q, want %q", line, got, want)
		}
	}
}
