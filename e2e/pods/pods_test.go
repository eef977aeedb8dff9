//go:build linux

package pods

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/identity"
)

// control asks the coordinators.
func (c *podCluster) control() *control.Control {
	c.t.Helper()
	control, err := control.Dial(c.coordinators(), grpc.WithTransportCredentials(c.admin.Dialer(identity.Coordinator)))
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { control.Close() })
	return control
}

// step is the last one that the job has reached.
func (c *podCluster) step(control *control.Control) uint64 {
	c.t.Helper()
	s, err := control.Status(c.t.Context(), "small")
	if err != nil {
		c.t.Fatal(err)
	}
	return s.GetStep()
}

// coordinators are their addresses.
func (c *podCluster) coordinators() (all []string) {
	for _, pod := range c.names("-coordinator-") {
		all = append(all, c.addresses[pod]+":7070")
	}
	return all
}

// at says where the coordinators are.
func (c *podCluster) at() []string {
	return []string{"--coordinator", strings.Join(c.coordinators(), ","), "--credentials", c.credentials()}
}

// stalls measures the longest time between two steps of the job, from now on
// until the function it returns is called.
func (c *podCluster) stalls() (worst func() time.Duration) {
	ctx, cancel := context.WithCancel(context.Background())
	coordinators := c.names("-coordinator-")
	seen := make(chan time.Duration, len(coordinators))
	for _, pod := range coordinators {
		go func() { seen <- c.stallsSeenBy(ctx, pod) }()
	}
	return func() (worst time.Duration) {
		cancel()
		for range coordinators {
			worst = max(worst, <-seen)
		}
		return worst
	}
}

// stallsSeenBy is stalls for what one coordinator tells, which is nothing when
// another one leads.
func (c *podCluster) stallsSeenBy(ctx context.Context, pod string) (worst time.Duration) {
	conn, err := grpc.NewClient(c.addresses[pod]+":7070", grpc.WithTransportCredentials(c.admin.Dialer(identity.Coordinator)))
	if err != nil {
		c.t.Error(err)
		return 0
	}
	defer conn.Close()
	stream, err := proto.NewControlClient(conn).Watch(ctx, &proto.StatusRequest{Job: "small"})
	var step uint64
	var at time.Time
	for err == nil {
		var s *proto.JobStatus
		if s, err = stream.Recv(); err != nil || s.GetStep() == step {
			continue
		}
		now := time.Now()
		if !at.IsZero() {
			worst = max(worst, now.Sub(at))
		}
		step, at = s.GetStep(), now
	}
	return worst
}

// The processes of the rendered pods, non-root and with certificates, train the
// model of `fathom run`; a rolling restart of the servers while they do so, as
// StatefulSets make one, changes nothing. The workers end with the job.
func TestRenderedPodsTrainTheSameModel(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	t.Run("one set of servers", func(t *testing.T) {
		training := strings.Replace(process.SmallJob, "epochs: 2", "epochs: 4", 1) + "  cluster: {ps: 3}\n"
		want := process.Undisturbed(t, training)
		c := newPodCluster(t, process.WriteFile(t, "small.yaml", training))
		c.begin()
		c.ends(want.ModelHash)
	})
	t.Run("two pools, whose servers are restarted", func(t *testing.T) {
		training := strings.Replace(process.SmallJob, "epochs: 2", "epochs: 5", 1) + "  cluster: {ps: 6}\n" // 200 steps
		want := process.Undisturbed(t, training)
		c := newPodCluster(t, process.WriteFile(t, "small.yaml", training), "--pool", "fast=3")
		c.begin()
		c.restartAll()
		c.ends(want.ModelHash)
	})
}

// begin starts all pods and waits until they train. The workers are held at an early step.
func (c *podCluster) begin() {
	const held = 10
	t := c.t
	c.gate.StopAfter(held)
	for _, pod := range slices.Concat(c.names("-etcd-"), c.names("-coordinator-"), c.names("-ps-"), c.names("-worker-")) {
		c.start(pod)
	}
	for _, pod := range slices.Concat(c.names("-etcd-"), c.names("-coordinator-"), c.names("-ps-"), c.names("-worker-")) {
		c.await(pod, process.Limit)
		c.confined(pod)
	}
	control := c.control()
	c.until("the job trains", func() bool { return c.step(control) == held })
	for _, n := range c.servers() {
		if n.Replicas == 0 || n.Pool != c.pool(n.Node) {
			t.Errorf("%s of pool %q has %d replicas", n.Node, n.Pool, n.Replicas)
		}
	}
}

// restartAll restarts all servers, and then a worker, while the job trains.
func (c *podCluster) restartAll() {
	const stepsEach = 50 // that the job may do in each restart of servers
	control, worst := c.control(), c.stalls()
	// The highest number first, and sets at the same time, as StatefulSets do it.
	for number := 2; number >= 0; number-- {
		before := c.step(control)
		c.gate.SlowUpTo(before + stepsEach)
		c.restart(slices.DeleteFunc(c.names("-ps-"), func(pod string) bool { return !strings.HasSuffix(pod, fmt.Sprint("-", number)) }))
		c.until("the job trains after servers were restarted", func() bool { return c.step(control) > before })
	}
	stalled := worst()
	if stalled == 0 {
		c.t.Error("nobody told of a step")
	}
	c.t.Logf("the longest time between two steps while all servers were restarted: %v", stalled.Round(time.Millisecond))
	c.restart(c.names("-worker-")[:1]) // as when its node is drained
}

// until waits for a condition. A pod that fails ends the wait.
func (c *podCluster) until(what string, ok func() bool) {
	c.t.Helper()
	for end := time.Now().Add(process.Limit); !ok(); <-time.After(50 * time.Millisecond) {
		for pod, p := range c.pods {
			select {
			case <-p.Done:
				if !p.Cmd.ProcessState.Success() {
					c.t.Fatalf("%s has ended with %v before this held: %s", pod, p.Cmd.ProcessState, what)
				}
			default:
			}
		}
		if time.Now().After(end) {
			c.t.Fatalf("not within %v: %s", process.Limit, what)
		}
	}
}

// ends lets the workers go on, and waits for the end of the job and for theirs.
func (c *podCluster) ends(hash string) {
	t := c.t
	c.gate.Open()
	for _, pod := range c.names("-worker-") {
		if code := c.pods[pod].Wait(process.Limit); code != 0 {
			t.Errorf("%s ended with %d", pod, code)
		}
	}
	out, _ := process.CLI(t, 0, append([]string{"watch", "small", "-o", "json"}, c.at()...)...)
	var got process.Result
	if err := json.Unmarshal([]byte(out), &got); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if got.ModelHash != hash {
		t.Errorf("model hash %s, want that of fathom run, %s", got.ModelHash, hash)
	}
}

// restart stops pods as a kubelet does, and starts them again.
func (c *podCluster) restart(pods []string) {
	c.t.Helper()
	c.terminate(pods)
	c.startAgain(pods)
}

func (c *podCluster) terminate(pods []string) {
	c.t.Helper()
	for _, pod := range pods {
		if err := c.pods[pod].Cmd.Process.Signal(syscall.SIGTERM); err != nil {
			c.t.Fatal(err)
		}
	}
}

// startAgain starts pods that were told to end once they have, within their time.
func (c *podCluster) startAgain(pods []string) {
	c.t.Helper()
	for _, pod := range pods {
		grace := time.Duration(*c.templates[pod].Spec.TerminationGracePeriodSeconds) * time.Second
		want := 0
		if strings.Contains(pod, "-worker-") { // with status 0 its Job would never start it again
			want = 143
		}
		if code := c.pods[pod].Wait(grace); code != want {
			c.t.Errorf("%s ended with %d after SIGTERM, want %d", pod, code, want)
		}
		c.start(pod)
	}
	for _, pod := range pods {
		c.await(pod, process.Limit)
	}
}

// podServer is what `fathom nodes` tells of a server.
type podServer struct {
	Node, Role, Pool string
	Replicas         int
}

func (c *podCluster) servers() []podServer {
	c.t.Helper()
	out, _ := process.CLI(c.t, 0, append([]string{"nodes", "-o", "json"}, c.at()...)...)
	var all []podServer
	if err := json.Unmarshal([]byte(out), &all); err != nil {
		c.t.Fatalf("%v\n%s", err, out)
	}
	all = slices.DeleteFunc(all, func(n podServer) bool { return n.Role != "ps" })
	if len(all) != len(c.names("-ps-")) {
		c.t.Fatalf("servers %v", all)
	}
	return all
}

// pool is the one that a pod's labels tell.
func (c *podCluster) pool(pod string) string { return c.templates[pod].Labels["fathom.dev/pool"] }
