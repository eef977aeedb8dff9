package follow

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto"
)

// TestEventsAreToldOnce, and none of what was there before.
func TestEventsAreToldOnce(t *testing.T) {
	link := func(number uint64, state, file string) *proto.FollowLink {
		l := &proto.FollowLink{Number: number, State: state, Job: "clicks-" + state, Count: 1, Files: []*proto.FollowedFile{{Name: file}}}
		if state == "trained" {
			l.Model, l.StateHash = "00000"+string(rune('0'+number)), "abc"
		}
		if state == Aside {
			l.Why = "line 2 is damaged"
		}
		return l
	}
	monday := link(1, "trained", "monday.csv")
	var events Events
	for i, c := range []struct {
		newest, trouble string
		links           []*proto.FollowLink
		want            string
	}{
		{"000001", "", []*proto.FollowLink{monday}, ""},
		{"000001", "", []*proto.FollowLink{monday, link(2, "training", "tuesday.csv")}, "trains on tuesday.csv"},
		{"000001", "no answer", []*proto.FollowLink{monday, link(2, "training", "tuesday.csv")}, "waits: no answer"},
		{"000001", "no answer", []*proto.FollowLink{monday, link(2, "trained", "tuesday.csv")}, ""},
		{"000002", "", []*proto.FollowLink{monday, link(2, "trained", "tuesday.csv")}, "model abc in /models/000002"},
		{"000002", "", []*proto.FollowLink{monday, link(3, Aside, "bad.csv")}, "trains on bad.csv|bad.csv is set aside: line 2 is damaged"},
		{"000001", "", []*proto.FollowLink{monday}, "model abc in /models/000001"}, // somebody went back
	} {
		var got []string
		if i == 0 {
			again := Events{}
			again.Since(&proto.Follower{Links: c.links}) // a run that was started again has handed out nothing yet
			if e := again.Since(&proto.Follower{Newest: c.newest, Links: c.links}); len(e) != 1 || !e[0].Earlier {
				t.Errorf("started again: told %v", e)
			}
		}
		for _, e := range events.Since(&proto.Follower{Models: "/models", Newest: c.newest, Trouble: c.trouble, Links: c.links}) {
			got = append(got, e.String())
		}
		want := strings.Split(c.want, "|")
		if c.want == "" {
			want = nil
		}
		if len(got) != len(want) {
			t.Errorf("look %d: told %q, want %q", i, got, want)
			continue
		}
		for j := range want {
			if !strings.Contains(got[j], want[j]) {
				t.Errorf("look %d: told %q, want %q", i, got[j], want[j])
			}
		}
	}
}

func TestAFileThatHasGrownIsToldAsChanged(t *testing.T) {
	for bytes, want := range map[uint64]bool{100: false, 200: true} {
		links := []*proto.FollowLink{
			{Number: 1, State: "trained", Job: "a", Count: 1, Files: []*proto.FollowedFile{{Name: "day.csv", Bytes: 100}}},
			{Number: 2, State: "training", Job: "b", Count: 1, Files: []*proto.FollowedFile{{Name: "day.csv", Bytes: bytes}}},
		}
		told := new(Events).Since(&proto.Follower{Links: links})
		if len(told) != 1 || strings.Contains(told[0].String(), "has changed") != want {
			t.Errorf("a file of 100 bytes has %d now: told %v", bytes, told)
		}
	}
}

func TestNoticesOfAJobAreToldOnce(t *testing.T) {
	var events Events
	status := &proto.JobStatus{Notices: []*proto.Notice{{Text: "a field is new"}}}
	taken, model := Event{Kind: Taken, Job: "clicks-2"}, Event{Kind: Model, Job: "clicks-2"}
	events.Describe(&taken, status)
	status.Notices = append(status.Notices, &proto.Notice{Text: "most users are unknown"})
	events.Describe(&model, status)
	if !strings.HasPrefix(taken.String(), "clicks-2: a field is new\nclicks-2: trains on") || !strings.HasPrefix(model.String(), "clicks-2: most users are unknown\nclicks-2: model") {
		t.Errorf("the events are told as\n%s\n%s", taken, model)
	}
}

// The list of fathom follow calls those files set aside that its first line counts as such.
func TestUnusualFilesAreNotCalledSetAside(t *testing.T) {
	for _, c := range []struct{ state, standing, want string }{
		{Aside, "held_back", "set aside"},
		{Aside, "failed", "set aside"},
		{Aside, unusual, "unusual"},
		{Aside, unfinished, "unusual"},
		{Again, "in_job", "is tried again"},
	} {
		l := &proto.FollowLink{State: c.state, Files: []*proto.FollowedFile{{Standing: c.standing}}}
		if got := Heading(l); got != c.want {
			t.Errorf("a file that is %s is listed as %q, want %q", c.standing, got, c.want)
		}
	}
}
