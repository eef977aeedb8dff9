package live

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

// following is a coordinator with a follower.
type following struct {
	Coordinator
	told *proto.Follower
}

func (f following) Following(context.Context) (*proto.Follower, error) { return f.told, nil }

func TestAFollowersPageHasItsDaysAndWhatBecameOfItsJobs(t *testing.T) {
	b := NewBoard(func() time.Time { return jobtest.Start })
	want := []string{"done", "not published", "rolled back", "held back"}
	names := []string{"clicks-000001", "clicks-000002", "clicks-000003", "clicks-000004"}
	for _, name := range names {
		s := jobtest.Done()
		s.Job = name
		b.list(s)
	}
	told := &proto.Follower{Name: "clicks", Files: 1, History: []byte(`[{"name": "monday.csv", "outcome": "published"}]`), Links: []*proto.FollowLink{
		{Number: 1, State: "trained", Count: 1},
		{Number: 3, State: "aside", StateHash: "ab"},
		{Number: 4, State: "aside", Files: []*proto.FollowedFile{{HeldBack: "it has no clicks"}}},
	}}
	b.lookAtFollower(t.Context(), following{told: told})
	_, page := get(t, serve(t, &Page{Board: b}))
	for i, name := range names {
		if !strings.Contains(page, name+`</a><span class="muted">`+want[i]+"<") {
			t.Errorf("%s is not listed as %s", name, want[i])
		}
	}
	if !strings.Contains(page, "<td>monday.csv</td>") || strings.Contains(page, `class="badge done"`) {
		t.Errorf("the page lacks the days, or calls the newest job done:\n%s", page)
	}
}
