package live

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

// get returns the answer of a page at an address.
func get(t *testing.T, url string) (status int, text string) {
	t.Helper()
	r, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return r.StatusCode, string(body)
}

func serve(t *testing.T, p *Page) string {
	t.Helper()
	s, err := Serve("127.0.0.1:0", p)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s.URL
}

var revision = regexp.MustCompile(`data-revision="(\d+)"`)

// A page shows how the job is, and an open page gets a new one only after a change.
func TestThePageGoesOnWithTheJob(t *testing.T) {
	t.Parallel()
	b := NewBoard(func() time.Time { return jobtest.Start })
	url := serve(t, &Page{Board: b})
	first := jobtest.Training(1)
	first.Spec, first.Detail = []byte(jobtest.Spec), "<script>alert(1)</script>"
	b.Status(first)
	b.End(report.Banner{State: "stopped", Text: "See <b>there</b>."})
	status, text := get(t, url)
	at := revision.FindStringSubmatch(text)
	if status != http.StatusOK || at == nil || !strings.Contains(text, "training") {
		t.Fatalf("%d:\n%s", status, text)
	}
	if strings.Contains(text, "<script>alert") || strings.Contains(text, "<b>there") {
		t.Error("text became markup")
	}
	if status, _ := get(t, url+"?after="+at[1]); status != http.StatusNoContent {
		t.Errorf("without a change: %d", status)
	}
	b.Status(jobtest.Done())
	if _, text := get(t, url+"?after="+at[1]); !strings.Contains(text, "model hash "+jobtest.Done().GetModelHash()) {
		t.Errorf("the result is missing:\n%s", text)
	}
	if before, after := NewBoard(time.Now), NewBoard(time.Now); before.revision == after.revision {
		t.Error("the page of a coordinator passes for current after its restart")
	}
}

func TestOnlyWhoHasTheKeySeesThePage(t *testing.T) {
	t.Parallel()
	url := serve(t, &Page{Board: NewBoard(time.Now)})
	root := url[:strings.LastIndex(url[:len(url)-1], "/")+1]
	for _, other := range []string{root, root + "AAAAAAAAAAAAAAAAAAAAAAAAAA/", url + "x", root + "?after=0"} {
		if status, _ := get(t, other); status != http.StatusNotFound {
			t.Errorf("%s: %d", other, status)
		}
	}
}

// Jobs that were only listed are asked for when somebody wants to see them.
func TestJobsOfAClusterAreSideBySide(t *testing.T) {
	t.Parallel()
	old, done := jobtest.Done(), jobtest.Done()
	old.Job, old.Spec = "older", nil
	b := NewBoard(func() time.Time { return jobtest.Start })
	c := &coordinator{jobs: map[string]*proto.JobStatus{"older": jobtest.Done()}}
	b.list(old)
	b.Status(done)
	url := serve(t, &Page{Board: b, Ask: c})
	_, text := get(t, url)
	if !strings.Contains(text, `href="?job=older"`) {
		t.Error("no link to the older job")
	}
	_, text = get(t, url+"?job=older&job="+done.GetJob())
	if !strings.Contains(text, "Side by side") {
		t.Errorf("they are not compared:\n%s", text)
	}
	b.setSilent(true)
	if _, text = get(t, url+"?job=older"); !strings.Contains(text, "model hash") {
		t.Errorf("a job that is done has vanished with the coordinator:\n%s", text)
	}
}

// coordinator knows some jobs.
type coordinator struct {
	Coordinator
	jobs map[string]*proto.JobStatus
}

func (c *coordinator) Status(_ context.Context, job string) (*proto.JobStatus, error) {
	return c.jobs[job], nil
}

// A coordinator that hangs or has lost the job may be well again; one that refuses to answer ends the page.
func TestThePageOutlivesACoordinatorThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &failing{codes: []codes.Code{codes.Unavailable, codes.DeadlineExceeded, codes.NotFound, codes.PermissionDenied}}
		if err := NewBoard(time.Now).WatchJobs(t.Context(), c); status.Code(err) != codes.PermissionDenied {
			t.Errorf("ended with %v", err)
		}
	})
}

// Where the page belongs to the coordinator, it outlives a refusal, too.
func TestACoordinatorsPageGoesOnAfterARefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		told := 0
		NewBoard(time.Now).WatchAlways(ctx, &failing{codes: []codes.Code{codes.PermissionDenied, codes.Unavailable, codes.PermissionDenied}}, func(err error) {
			if told++; told == 2 {
				stop()
			}
		})
		if told != 2 {
			t.Errorf("%d refusals are told, want 2", told)
		}
	})
}

// failing fails with one code after the other.
type failing struct {
	Coordinator
	codes []codes.Code
}

func (c *failing) List(context.Context) ([]*proto.JobStatus, error) {
	code := c.codes[0]
	c.codes = c.codes[1:]
	return nil, fmt.Errorf("list jobs: %w", status.Error(code, "no"))
}

func TestWhoIsGoneAndWhoTookOverIsTold(t *testing.T) {
	t.Parallel()
	node := func(name string, alive bool) *proto.NodeStatus {
		return &proto.NodeStatus{Node: name, Role: "ps", Alive: alive}
	}
	groups := func(leaders ...string) *proto.GroupsReply {
		g := &proto.GroupsReply{Job: "j"}
		for i, l := range leaders {
			g.Shards = append(g.Shards, &proto.ShardRoute{Shard: uint32(i), Leader: l})
			g.Replicas = append(g.Replicas, &proto.ReplicaStatus{Shard: uint32(i), Node: "ps-0", Version: 7}, &proto.ReplicaStatus{Shard: uint32(i), Node: "ps-1", Version: 5})
		}
		return g
	}
	was := &cluster{nodes: []*proto.NodeStatus{node("ps-0", true), node("ps-1", true)}, groups: groups("ps-0", "ps-1", "ps-1")}
	now := []*proto.NodeStatus{node("ps-0", true), node("ps-1", false)}
	want := []string{"ps-1 is gone", "ps-0 leads, after ps-1, shard 1, 2"}
	if diff := cmp.Diff(want, changes(was, now, groups("ps-0", "ps-0", "ps-0"))); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	rows := []report.Shard{{ID: "0", Leader: "ps-0", Step: "7", Others: "ps-1 -2", Listed: true}, {ID: "1", Leader: "ps-1", Step: "5", Others: "ps-0 +2", Listed: true},
		{ID: "2", Leader: "ps-1", Step: "5", Others: "ps-0 +2", Listed: true}}
	if got, more := was.shards(); !cmp.Equal(rows, got) || more != "" {
		t.Errorf("%s\n%s", cmp.Diff(rows, got), more)
	}
	many := &cluster{groups: groups(strings.Fields(strings.Repeat("ps-0 ", 1000))...)}
	many.groups.Replicas[0].Trouble = "no space left"
	many.groups.Replicas[3].Version = 100 // of shard 1; all others are behind it
	got, more := many.shards()
	listed := slices.DeleteFunc(got, func(s report.Shard) bool { return !s.Listed })
	if len(listed) != shardsMax || listed[0].State != "trouble" || listed[1].State != "behind" || more != "0 shards are well, 968 more are not." {
		t.Errorf("of 1,000 shards %d are listed, %s", len(listed), more)
	}
}

func TestAPauseIsToldOnceItIsOver(t *testing.T) {
	t.Parallel()
	var c cluster
	begin := time.Unix(100, 0)
	told := ""
	for _, at := range []struct {
		seconds int
		step    uint64
	}{{0, 1}, {1, 2}, {2, 2}, {7, 3}, {8, 4}} {
		told += c.pause(&proto.JobStatus{Phase: proto.Phase_PHASE_TRAINING, Step: at.step}, begin.Add(time.Duration(at.seconds)*time.Second))
	}
	if told != "training continues, after 6.0s without a step" {
		t.Errorf("told %q", told)
	}
}

// A page that is open for a week has what it can show, and no more.
func TestAWeekNeedsNoMoreMemoryThanADay(t *testing.T) {
	t.Parallel()
	now := jobtest.Start
	b := NewBoard(func() time.Time { return now })
	var size [2]int
	for day := range 7 {
		for second := 0; second < 24*3600; second += 10 {
			now = now.Add(10 * time.Second)
			s := jobtest.Training(uint64(100 * (24*3600*day + second)))
			s.Spec, s.CreatedUnixNano = []byte(jobtest.Spec), jobtest.Start.UnixNano()
			s.Fields = []*proto.FieldStatus{{Name: "a", Step: s.GetStep(), Norm: 1, Gradient: 1}}
			b.Status(s)
			b.happen(now, "something")
			b.fail("something else")
		}
		page, err := (&Page{Board: b}).page(t.Context(), nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		var text strings.Builder
		if err := page.Write(&text); err != nil {
			t.Fatal(err)
		}
		size[min(day, 1)] = text.Len()
	}
	f := b.jobs[0]
	if len(f.moments) > 5000 || len(f.fields) > 200 || len(b.happened)+len(b.failures) > 2*eventsMax || float64(size[1]) > 1.2*float64(size[0]) {
		t.Errorf("%d moments, %d measures of fields, %d events; the page has %d bytes", len(f.moments), len(f.fields), len(b.happened), size)
	}
	b.forget([]*proto.JobStatus{{Job: "another"}})
	if len(b.jobs) != 0 {
		t.Error("jobs are kept that the cluster has forgotten")
	}
}
