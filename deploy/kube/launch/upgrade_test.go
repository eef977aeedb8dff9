package launch

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/fathom-train/fathom/deploy/kube/launch/launchtest"
	"github.com/fathom-train/fathom/deploy/kube/manifest"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/identity"
)

// phases is a coordinator whose job is in the next of the phases whenever it is asked, and stays in the last.
type phases struct {
	control.API
	next []proto.Phase
}

func (p *phases) Close() error { return nil }
func (p *phases) List(context.Context) ([]*proto.JobStatus, error) {
	now := p.next[0]
	p.next = p.next[min(1, len(p.next)-1):]
	return []*proto.JobStatus{{Job: "day", Phase: now}}, nil
}

// follower launches a cluster, and returns what upgrades it.
func follower(t *testing.T, next ...proto.Phase) (*launchtest.Server, *Cluster, func(image string, timeout time.Duration) ([]string, error)) {
	s, c := connect(t)
	certificates, err := c.PlanSecrets(t.Context(), name, manifest.Secrets(name, manifest.Options{}))
	if err == nil {
		err = c.MakeSecrets(t.Context(), certificates)
	}
	if err != nil {
		t.Fatal(err)
	}
	launched(t, c, rendered(t, manifest.Options{}), false)
	api := &phases{next: next}
	dial := func([]string, *identity.Source, ...grpc.DialOption) (control.API, error) { return api, nil }
	return s, c, func(image string, timeout time.Duration) ([]string, error) {
		p, err := c.Plan(t.Context(), name, rendered(t, manifest.Options{Image: image}), false)
		if err != nil || !p.Upgrades() {
			t.Fatalf("no upgrade is planned: %v", err)
		}
		before := len(s.Calls())
		err = c.Upgrade(t.Context(), p, Upgrade{Job: name, Follows: true, Timeout: timeout, Dial: dial, Tell: func(string) {}}, func(Change) {})
		return s.Calls()[before:], err
	}
}

const (
	v1, v2  = "registry.example/fathom:v1", "registry.example/fathom:v2"
	suspend = "patch jobs/quickstart-worker"
)

func wantWorkers(t *testing.T, c *Cluster, running bool) {
	t.Helper()
	if state, err := c.State(t.Context(), name); err != nil || state.Suspended == running {
		t.Errorf("workers are suspended: %v, %v", state.Suspended, err)
	}
}

func TestUpgradeWaitsForAGapBetweenFilesAndGoesInOrder(t *testing.T) {
	// The first gap closes while the workers stop.
	_, c, upgrade := follower(t, proto.Phase_PHASE_TRAINING, proto.Phase_PHASE_DONE, proto.Phase_PHASE_TRAINING, proto.Phase_PHASE_EVALUATING, proto.Phase_PHASE_STARTING)
	calls, err := upgrade(v2, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	wantOrder(t, calls, suspend, suspend, suspend, "apply statefulsets/quickstart-etcd", "apply statefulsets/quickstart-coordinator",
		"apply statefulsets/quickstart-ps", "delete jobs/quickstart-worker", "apply jobs/quickstart-worker")
	wantWorkers(t, c, true)
	if p, err := c.Plan(t.Context(), name, rendered(t, manifest.Options{Image: v2, WorkerCPU: 3000}), false); err != nil || p.Upgrades() {
		t.Errorf("a change that keeps the image is an upgrade: %v", err)
	}
}

func TestUpgradeChangesNothingDuringAFile(t *testing.T) {
	_, _, upgrade := follower(t, proto.Phase_PHASE_TRAINING)
	calls, err := upgrade(v2, 100*time.Millisecond)
	if f := new(Failure); !errors.As(err, &f) || !f.Timeout || len(calls) > 0 {
		t.Errorf("%v after %v", err, calls)
	}
}

func TestFailedUpgradeStopsAtItsSetAndCanBeTakenBack(t *testing.T) {
	s, c, upgrade := follower(t, proto.Phase_PHASE_DONE)
	s.Break("quickstart-etcd-2", launchtest.Breakage{Waiting: "ImagePullBackOff", Message: "no such image"})
	calls, err := upgrade(v2, time.Minute)
	if err == nil || slices.Contains(calls, "apply statefulsets/quickstart-coordinator") {
		t.Fatalf("%v after %v", err, calls)
	}
	wantText(t, err.Error(), "no such image", "launch again, with this image or the previous one")
	wantWorkers(t, c, false)
	// Interrupted again, only the suspended workers tell of the upgrade.
	if _, err := upgrade(v1, time.Minute); err == nil {
		t.Fatal("the pod is still broken")
	}
	s.Mend("quickstart-etcd-2")
	if _, err := upgrade(v1, time.Minute); err != nil {
		t.Fatal(err)
	}
	wantWorkers(t, c, true)
}

func TestUpgradeLeavesSuspendedWorkersSuspended(t *testing.T) {
	_, c, upgrade := follower(t, proto.Phase_PHASE_TRAINING)
	if err := c.Suspend(t.Context(), name, true); err != nil {
		t.Fatal(err)
	}
	if _, err := upgrade(v2, time.Minute); err != nil {
		t.Fatal(err)
	}
	wantWorkers(t, c, false)
}

func TestAClusterThatIsBeingDeletedIsNotUpgraded(t *testing.T) {
	s, c := connect(t)
	launched(t, c, rendered(t, manifest.Options{}), false)
	for _, resource := range []string{"statefulsets", "jobs"} {
		for _, name := range s.Names(resource) {
			going := s.Get(resource, name)
			going["metadata"].(object)["deletionTimestamp"] = lossAt
			s.Put(resource, going, "kubectl")
		}
	}
	if p, err := c.Plan(t.Context(), name, rendered(t, manifest.Options{Image: v2}), false); err != nil || p.Upgrades() {
		t.Errorf("there is nothing left to upgrade: %v", err)
	}
}
