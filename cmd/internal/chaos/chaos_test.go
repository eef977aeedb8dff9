package chaos

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"reflect"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

func TestFaultsAreAFunctionOfTheSeed(t *testing.T) {
	j := job.Cluster{Workers: 2, PS: 3, Replicas: 3}
	a, b, other := draw(4, 200, false, j), draw(4, 200, false, j), draw(5, 200, false, j)
	if !reflect.DeepEqual(a, b) || reflect.DeepEqual(a, other) {
		t.Error("the same seed must give the same faults, another seed others")
	}
	seen := map[string]bool{}
	for i, f := range a {
		for _, n := range f.names {
			seen[n] = true
		}
		seen[string(f.kind)] = true
		if f.at < 0 || f.at >= 1 || i > 0 && f.at < a[i-1].at {
			t.Errorf("fault %d is due at %v of the job", i, f.at)
		}
	}
	for _, f := range draw(4, 20, true, j) {
		if f.kind != kindLeader || f.names != nil {
			t.Errorf("a fault of leaders only is %s", f)
		}
	}
	for _, want := range []string{"etcd", "coordinator", "ps-0", "ps-1", "ps-2", "worker-0", "worker-1", string(kindKill), string(kindStop), string(kindLeader), string(kindErase)} {
		if !seen[want] {
			t.Errorf("200 faults never name %q", want)
		}
	}
}

func TestReportTellsWhetherTheModelIsTheSame(t *testing.T) {
	for _, c := range []struct{ got, verdict string }{{strings.Repeat("a", 32), "the same model"}, {strings.Repeat("b", 32), "ANOTHER MODEL"}} {
		r := &Report{Expected: strings.Repeat("a", 32), Got: c.got, Faults: []Outcome{
			{Fault: "kill -9 ps-0", Made: true, Step: 7, Effect: "paused", Recovery: 0.5},
			{Fault: "kill -9 ps-1", Made: true, Step: 9, Effect: "paused", Recovery: 2},
			{Fault: "kill -9 etcd", Made: true, Step: 11, Effect: "no pause"},
			{Fault: "kill -9 ps-2, leader of shard 0", Effect: "not made: it was down"}, // the longest
		}}
		r.finish()
		if r.Made != 3 || r.Recovery.Median != 2 || r.Recovery.Max != 2 {
			t.Errorf("%d made, recovery %+v", r.Made, r.Recovery)
		}
		var out bytes.Buffer
		if err := r.Write(&out); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"kill -9 ps-0", "0.50s", "3 of 4 faults made", c.verdict} {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%q is missing in\n%s", want, out.String())
			}
		}
		for line := range strings.Lines(out.String()) {
			if n := len(strings.TrimSpace(line)); n > 80 {
				t.Errorf("a line of %d columns does not fit a terminal:\n%s", n, line)
			}
		}
	}
}

// server is a parameter server that completes a step whenever it is asked.
type server struct {
	proto.UnimplementedParameterServerServer
	run     uint64
	version atomic.Uint64
}

func (s *server) ShardStatus(_ context.Context, r *proto.ShardStatusRequest) (*proto.ShardStatusReply, error) {
	if r.GetRun() != s.run || r.GetShard() != 0 {
		return nil, status.Errorf(codes.NotFound, "no shard %d of run %d", r.GetShard(), r.GetRun())
	}
	return &proto.ShardStatusReply{Version: s.version.Add(1), LeaderNode: "ps-1"}, nil
}

// signals is a cluster that notes what its processes are sent.
type signals chan string

func (c signals) Signal(process string, s syscall.Signal) error {
	c <- fmt.Sprint(process, " ", s)
	return nil
}

func TestMakerFindsTheLeaderThroughTheCoordinators(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s, ps := grpc.NewServer(), &server{run: 7}
	proto.RegisterParameterServerServer(s, ps)
	go s.Serve(l)
	t.Cleanup(s.Stop)

	c, told := make(signals, 1), make(chan Outcome, 1)
	m := &Maker{plan: draw(1, 1, true, job.Cluster{}), told: func(o Outcome) { told <- o }}
	m.Status(&proto.JobStatus{Job: "small", Steps: 10})
	stop := m.Start(t.Context(), c, nil, func(_ context.Context, job string) (*proto.GroupsReply, error) {
		if job != "small" {
			return nil, fmt.Errorf("no job %q", job)
		}
		return &proto.GroupsReply{Job: job, Run: 7, Shards: []*proto.ShardRoute{
			{Shard: 1}, {Shard: 0, Members: []*proto.Member{{Node: "ps-1", Address: l.Addr().String()}}}}}, nil
	})
	defer stop()
	if got := <-c; got != "ps-1 killed" {
		t.Errorf("the cluster was sent %q", got)
	}
	if o := <-told; !o.Made || o.Step == 0 || o.Fault != "kill -9 ps-1, leader of shard 0" {
		t.Errorf("told %+v", o)
	}
}

func TestASlowedProcessIsStoppedInTurnsAndLeftRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent := make(signals)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		slow := &Slowed{Process: "worker-1", Speed: 0.25}
		go slow.throttle(ctx, sent)
		expect := func(signal syscall.Signal, after time.Duration) {
			t.Helper()
			begun := time.Now()
			got := <-sent
			if got != fmt.Sprint("worker-1 ", signal) || time.Since(begun) != after {
				t.Fatalf("got %q after %s, want %q after %s", got, time.Since(begun), signal, after)
			}
		}
		expect(syscall.SIGSTOP, throttlePeriod/4)
		expect(syscall.SIGCONT, 3*throttlePeriod/4)
		expect(syscall.SIGSTOP, throttlePeriod/4)
		cancel()
		expect(syscall.SIGCONT, 0)
	})
}
