//go:build linux && external

package browser

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

// crowd is a coordinator with 200 jobs, one of which trains, and 1,000 shards. Every status it tells is a
// later one.
type crowd struct {
	proto.UnimplementedControlServer
	spec []byte
}

const crowdJobs, crowdShards, crowdFields = 200, 1000, 39

// at is how the job that trains is at a step.
func (c *crowd) at(step uint64) *proto.JobStatus {
	s := &proto.JobStatus{Job: "job-0", Phase: proto.Phase_PHASE_TRAINING, Epoch: 9, Epochs: 100, Step: step, Steps: 1e6, Loss: 0.4 + 1/float64(step), SamplesPerSecond: 1e5,
		CreatedUnixNano: time.Now().Add(-time.Hour).UnixNano(), Spec: c.spec}
	for e := range uint64(100) {
		s.Scores = append(s.Scores, &proto.Score{Epoch: e + 1, Split: "valid", Version: 100 * (e + 1), Samples: 1000, Auc: 0.7 + float64(e)/1000, LogLoss: 0.5, MeanLabel: 0.2, MeanPrediction: 0.2})
	}
	for f := range crowdFields {
		s.Fields = append(s.Fields, &proto.FieldStatus{Name: fmt.Sprintf("field %d", f), Values: 1000, Step: step, Norm: 1, Gradient: 1})
	}
	return s
}

func (c *crowd) List(context.Context, *proto.ListRequest) (*proto.ListReply, error) {
	r := &proto.ListReply{Jobs: []*proto.JobStatus{{Job: "job-0", Phase: proto.Phase_PHASE_TRAINING}}}
	for i := range crowdJobs - 1 {
		r.Jobs = append(r.Jobs, &proto.JobStatus{Job: fmt.Sprintf("job-%d", i+1), Phase: proto.Phase_PHASE_DONE})
	}
	return r, nil
}

func (c *crowd) Status(context.Context, *proto.StatusRequest) (*proto.JobStatus, error) {
	return c.at(10_000), nil
}

func (c *crowd) Watch(_ *proto.StatusRequest, stream grpc.ServerStreamingServer[proto.JobStatus]) error {
	next := time.NewTicker(5 * time.Millisecond)
	defer next.Stop()
	for step := uint64(10_000); ; step++ {
		if err := stream.Send(c.at(step)); err != nil {
			return err
		}
		select {
		case <-next.C:
		case <-stream.Context().Done():
			return nil
		}
	}
}

func (c *crowd) Nodes(context.Context, *proto.NodesRequest) (*proto.NodesReply, error) {
	r := new(proto.NodesReply)
	for i := range 50 {
		r.Nodes = append(r.Nodes, &proto.NodeStatus{Node: fmt.Sprintf("ps-%d", i), Role: "ps", Alive: true})
	}
	return r, nil
}

func (c *crowd) Groups(context.Context, *proto.StatusRequest) (*proto.GroupsReply, error) {
	r := &proto.GroupsReply{Job: "job-0"}
	for i := range uint32(crowdShards) {
		r.Shards = append(r.Shards, &proto.ShardRoute{Shard: i, Leader: fmt.Sprintf("ps-%d", i%50)})
		for j := range uint32(3) {
			r.Replicas = append(r.Replicas, &proto.ReplicaStatus{Shard: i, Node: fmt.Sprintf("ps-%d", (i+j)%50), Version: 10_000})
		}
	}
	return r, nil
}

// serveCrowd runs fathom page for a crowd, until the test ends.
func serveCrowd(t *testing.T) (pid int, url string, stopCoordinator func()) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	proto.RegisterControlServer(server, &crowd{spec: []byte(jobtest.Spec)})
	go server.Serve(l)
	t.Cleanup(server.Stop)
	pid, url = servePage(t, "--insecure", "--coordinator", l.Addr().String())
	return pid, url, server.Stop
}

// used is the processor time of a process so far.
func used(t *testing.T, pid int) time.Duration {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		t.Fatal(err)
	}
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')'):]))
	user, err := strconv.Atoi(fields[12])
	if err != nil {
		t.Fatal(err)
	}
	system, err := strconv.Atoi(fields[13])
	if err != nil {
		t.Fatal(err)
	}
	return time.Duration(user+system) * 10 * time.Millisecond
}

// metric is one of the page's, of which times are those of the processor.
func (c *chromium) metric(name string) float64 {
	c.t.Helper()
	var all struct {
		Metrics []struct {
			Name  string
			Value float64
		}
	}
	c.call("Performance.getMetrics", nil, &all)
	for _, m := range all.Metrics {
		if m.Name == name {
			return m.Value
		}
	}
	c.t.Fatalf("there is no metric %s", name)
	return 0
}

// The page of 200 jobs and 1,000 shards opens within a second of a processor, on both sides together, and needs no more
// memory after many changes.
func TestACrowdedPageOpensFastAndStaysSmall(t *testing.T) {
	c := openChromium(t)
	pid, url, _ := serveCrowd(t)

	c.call("Performance.enable", map[string]any{"timeDomain": "threadTicks"}, nil)
	// The page pauses between two requests; here it does not.
	c.call("Page.addScriptToEvaluateOnNewDocument", map[string]any{"source": "const wait = setTimeout; window.setTimeout = (go, ms) => ms != 900 ? wait(go, ms) : (window.hold ?? wait)(go)"}, nil)
	c.call("Page.navigate", map[string]any{"url": url}, nil)
	c.shows("1,000 shards are well")
	c.holds(fmt.Sprintf("document.querySelectorAll('.jobs a').length == %d", crowdJobs)) // they come from another call than the shards
	c.keep("crowd")

	online := func(yes bool) {
		c.call("Network.emulateNetworkConditions", map[string]any{"offline": !yes, "latency": 0, "downloadThroughput": -1, "uploadThroughput": -1}, nil)
	}
	c.call("Network.enable", nil, nil)
	online(false)
	c.shows("Nobody answers at this address")
	online(true)
	c.eval(`new Promise(back => { const look = () => !document.querySelector("main").dataset.state ? back() : setTimeout(look, 50); look(); })`)
	c.call("Network.disable", nil, nil)

	// The page is held in its pause, or on a busy machine its own refreshes would be counted, too.
	c.eval("new Promise(held => { window.hold = go => { window.release = go; held(); }; })")
	before, drawn := used(t, pid), c.metric("TaskDuration")
	took := c.eval(`(async () => {
		const begin = performance.now(), answer = await fetch(location.href), text = await answer.text();
		main.replaceChildren();
		update(main, new DOMParser().parseFromString(text, "text/html").querySelector("main"));
		document.body.offsetHeight;
		return performance.now() - begin;
	})()`)
	served := used(t, pid) - before
	drawn = c.metric("TaskDuration") - drawn
	t.Logf("served with %s, drawn with %.0f ms of a processor; by the clock %.0f ms", served, 1000*drawn, took)
	if served.Seconds()+drawn > 1 {
		t.Error("that is more than a second")
	}

	c.eval("window.hold = null; release()")

	changes := func(n int) {
		c.eval(fmt.Sprintf(`new Promise(done => {
			let left = %d;
			new MutationObserver((_, o) => { if (--left == 0) { o.disconnect(); done(); } }).observe(main, {attributeFilter: ["data-revision"]});
		})`, n))
		c.call("HeapProfiler.collectGarbage", nil, nil)
	}
	changes(5)
	heap, nodes := c.metric("JSHeapUsedSize"), c.metric("Nodes")
	changes(60)
	// What a change has replaced may be there for some changes more, but not for all.
	if h, n := c.metric("JSHeapUsedSize"), c.metric("Nodes"); h > 5*heap || n > 5*nodes {
		t.Errorf("after 60 changes %.0f bytes and %.0f nodes, before %.0f and %.0f", h, n, heap, nodes)
	}
}
