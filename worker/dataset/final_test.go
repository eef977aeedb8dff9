package dataset

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto/job"
)

// timed has the records from first to last of a log. Those with an even number are of the guest.
func timed(t *testing.T, first, last int, d job.Data) *Set {
	text := []byte("label,time,user\n")
	for i := first; i < last; i++ {
		text = fmt.Appendf(text, "%d,%d,u%d\n", i*i%7%2, i, i%2*i)
	}
	d.Format, d.Rules = job.FormatCSV, job.RulesRecords
	if d.Fields == nil {
		d.Fields = fields("user")
	}
	s, err := openText(t, string(text), d)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestFingerprintsFindRecordsThatHaveMoved(t *testing.T) {
	validation := func(first, last int, from string) *Split {
		split, _ := timed(t, first, last, job.Data{Holdout: &job.Holdout{Column: "time", ValidFrom: from}}).Split("valid")
		return split
	}
	fingerprints, err := validation(0, 5000, "4000").Fingerprints(t.Context(), 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	for from, want := range map[string]bool{"4000": true, "4777": true, "5000": false} {
		if found, err := validation(1234, 7000, from).FindFingerprints(t.Context(), fingerprints, 0, 1); err != nil || len(found) > 0 != want {
			t.Errorf("the records from %s on have the fingerprints %v: %v", from, found, err)
		}
	}
}

func TestAClockDividesTheRecordsIntoPeriods(t *testing.T) {
	clock := job.Field{Name: "time", Type: "numeric", Transform: job.TransformQuantile, Clock: true, Edges: []float32{0, 10, 20, 30, 40, 50, 60, 70}}
	b := all(t, timed(t, 0, 80, job.Data{Fields: []job.Field{clock, {Name: "rate", Column: "user", Statistic: "target"}}}), "train")
	if early := b.Periods[:71]; !slices.IsSorted(early) || early[0] != embedding.Period || early[70] != embedding.Period+embedding.Folds-1 {
		t.Errorf("the periods are %v", early)
	}
	if later := b.Periods[71:]; slices.Max(later) != 0 {
		t.Errorf("records beyond the edges have the periods %v", later)
	}
	clock.FoldSpan = 4
	b = all(t, timed(t, 0, 80, job.Data{Fields: []job.Field{clock, {Name: "rate", Column: "user", Statistic: "target"}}}), "train")
	if later := b.Periods[71:]; !slices.Equal(later, []uint8{2, 3, 3, 3, 3, 4, 4, 4, 4}) {
		t.Errorf("with days of four records, those beyond the edges have the folds %v", later)
	}
}

func TestASplitFarFromItsShareIsNamed(t *testing.T) {
	for _, c := range []struct {
		held job.Holdout
		want string
	}{
		{job.Holdout{Valid: 0.2, Group: "user"}, "% of the records instead of 20 %"},
		{job.Holdout{Column: "time", ValidFrom: "1000"}, "takes 80 % of the records"},
	} {
		if got := fmt.Sprint(timed(t, 0, 5000, job.Data{Holdout: &c.held}).Notices()); !strings.Contains(got, c.want) {
			t.Errorf("%+v gives the notices %s", c.held, got)
		}
	}
	if got := timed(t, 0, 5000, job.Data{Holdout: &job.Holdout{Column: "time", ValidFrom: "4000"}}).shareNotices(); len(got) > 0 {
		t.Errorf("a usual holdout gives the notices %v", got)
	}
}
