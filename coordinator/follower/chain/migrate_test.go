package chain

import (
	"fmt"
	"regexp"
	"testing"
)

func TestLinksOfEarlierReleasesKeepTheStatesOfTheirFiles(t *testing.T) {
	const aside, tried, held = `"state": "aside"`, `"state": "aside", "job": "m"`, `, "held_back": "it is bad"`
	oldFlag := regexp.MustCompile(`"(left_out|early|plausible|rechecked)":`)
	for _, c := range []struct {
		link, file string
		want       FileState
	}{
		{`"state": "trained"`, `, "released": true`, Learned},
		{`"state": "training"`, "", InJob},
		{`"state": "again"`, "", InJob},
		{tried + `, "state_hash": "ab"`, `, "released": true`, RolledBack},
		{aside + `, "left_out": true`, "", LeftOut},
		{aside + `, "why": "left out"`, "", LeftOut},
		{tried + `, "early": true`, "", Early},
		{tried, "", Failed},
		{tried, `, "released": true`, Failed},
		{aside, "", Skipped},
		{tried, held + `, "rechecked": true`, HeldBack},
		{tried, held + `, "short": true`, HeldBack},
		{aside + `, "reviewed": true`, held, HeldBack},
		{tried, held + `, "released": true, "plausible": true`, Released},
		{tried, held + `, "plausible": true`, Unusual},
		{aside, held, Unusual},
		{tried, held + `, "plausible": true, "short": true`, Unfinished},
	} {
		record := fmt.Appendf(nil, `{"number": 2, %s, "files": [{"name": "a"%s}]}`, c.link, c.file)
		for range 2 { // as it was stored, and as it is stored again
			l, err := Decode(record, nil)
			if err != nil || l.StateOf(l.Files[0]) != c.want {
				t.Fatalf("%s is read as %+v, want the state %s (error: %v)", record, l, c.want, err)
			}
			if record, _ = l.Encode(); oldFlag.Match(record) {
				t.Errorf("%s has an old flag", record)
			}
		}
	}
}

func TestStatesOfALaterReleaseAreRefused(t *testing.T) {
	for _, record := range []string{
		`{"number": 2, "state": "paused"}`,
		`{"number": 2, "state": "aside", "cause": "paused"}`,
		`{"number": 2, "state": "aside", "cause": "failed", "files": [{"name": "a", "state": "paused"}]}`,
	} {
		if _, err := Decode([]byte(record), nil); err == nil {
			t.Errorf("%s is accepted", record)
		}
	}
}
