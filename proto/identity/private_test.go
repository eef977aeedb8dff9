package identity

import (
	"strings"
	"testing"
)

func TestOnlyOwnersAndAdminsSeeData(t *testing.T) {
	for who, want := range map[Identity]bool{
		{}:                               true,
		{Role: Admin, Name: "root"}:      true,
		{Role: Submitter, Name: "ann"}:   true,
		{Role: Submitter, Name: "bob"}:   false,
		{Role: Viewer, Name: "ann"}:      false,
		{Role: Coordinator, Name: "ann"}: false, // it shows its page to all people
	} {
		if got := who.SeesData("ann"); got != want {
			t.Errorf("%v sees Ann's data: %t", who, got)
		}
	}
}

func TestAMessageWithoutDataKeepsItsPlace(t *testing.T) {
	for _, message := range []string{
		`a.csv:7: the label "jane" is no number`,
		`a.csv:7: no column "label" (there are: jane, 17)`,
		`a.csv:7: the label "say \"jane`,
	} {
		if got := WithoutData(message); !strings.HasPrefix(got, "a.csv:7: ") || strings.Contains(got, "jane") {
			t.Errorf("%s becomes %s", message, got)
		}
	}
	if plain := "the disk is full"; WithoutData(plain) != plain {
		t.Errorf("%s becomes %s", plain, WithoutData(plain))
	}
}
