package follow

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
)

// Both models have come between two looks, and the history does not know the outcomes yet.
func TestEveryDayHasOneLine(t *testing.T) {
	day := func(link uint64, name, file string) report.Day {
		part := report.Part{Name: name, Records: 1000, Quality: &report.Quality{AUC: 0.8}, Calibration: 1.02}
		return report.Day{Part: part, File: file, LabelRate: new(0.2), Split: "train", Link: link, ScoredIn: link, Outcome: report.DayWaiting}
	}
	history, err := json.Marshal([]report.Day{day(1, "monday.csv", "monday.csv"), day(2, "tuesday", "tuesday/a.csv"), day(3, "friday.csv", "friday.csv")})
	if err != nil {
		t.Fatal(err)
	}
	const note = "accepted as a lasting change"
	f := &proto.Follower{Newest: "000003", History: history, Links: []*proto.FollowLink{
		{Number: 1, State: "trained", Job: "c-1", Model: "000001", Files: []*proto.FollowedFile{{Name: "monday.csv"}}},
		{Number: 2, State: Aside, Job: "c-2", Files: []*proto.FollowedFile{{Name: "tuesday/a.csv", HeldBack: "no clicks"}, {Name: "tuesday/b.csv", HeldBack: "no clicks"}}},
		{Number: 3, State: "trained", Job: "c-3", Model: "000003", Why: note, Note: note, Files: []*proto.FollowedFile{{Name: "friday.csv"}}},
		{Number: 4, State: Aside, Why: "it was changed", Files: []*proto.FollowedFile{{Name: "monday.csv"}}},
	}}
	var events Events
	events.Since(new(proto.Follower))
	var got []string
	for _, e := range events.Since(f) {
		if lines := e.String(); lines != "" {
			got = append(got, lines)
		}
	}
	const figures = ": 1,000 records, label rate 0.2000, served AUC 0.8000, calibration ratio 1.02; "
	want := []string{
		"c-1: trains on monday.csv, 0 B",
		"c-2: trains on tuesday/a.csv (and 1 more)",
		"c-2: tuesday" + figures + "not published\ntuesday/a.csv (and 1 more) is held back by the publishing gate, because no clicks\n" +
			"  to train on it and publish anyway: fathom follow retry tuesday/a.csv",
		"c-3: NOTE: " + note,
		"c-3: trains on friday.csv, 0 B",
		"monday.csv is set aside: it was changed\n  a changed file is tried again by itself, this one by: fathom follow retry monday.csv",
		"c-3: monday.csv" + figures + "published as model 000001\nc-3: friday.csv" + figures + "published as model 000003",
	}
	if !slices.Equal(got, want) {
		t.Errorf("it tells\n%q\nwant\n%q", got, want)
	}
	if again := events.Since(f); len(again) > 0 {
		t.Errorf("it tells again %v", again)
	}
}

func TestOnlyManyUnknownValuesAreNews(t *testing.T) {
	for share, want := range map[float64]bool{0.02: false, 0.9: true} {
		notice := dataset.UnknownNotices("train", []dataset.UnknownValues{{Field: "user", Split: "train", Share: share}})[0]
		var e Event
		new(Events).Describe(&e, &proto.JobStatus{Notices: []*proto.Notice{{Text: notice.Text}}})
		if told := len(e.Warnings()) > 0; told != want {
			t.Errorf("told is %t for: %s", told, notice)
		}
	}
}
