package cli

import (
	"context"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

// quickstartStatus is that of the quickstart in a phase.
func quickstartStatus(t *testing.T, phase proto.Phase) *proto.JobStatus {
	t.Helper()
	a, _, _ := newTestApp(t, nil)
	j, err := a.LoadJob("../../deploy/jobs/quickstart.yaml", nil)
	if err != nil {
		t.Fatal(err)
	}
	s := jobtest.Done()
	s.Job, s.Phase, s.Spec, s.SpecDigest = "quickstart", phase, j.JSON(), j.Digest()
	return s
}

// Kubernetes never starts pods of a Job again that is over, whatever the training
// still needs.
// Fault U02: the workers' Job ended before the training.
func TestLaunchBringsWorkersBackWhileTheJobTrains(t *testing.T) {
	k := newKube(t)
	relaunch := func(wantChange string, flags ...string) {
		t.Helper()
		code, out, errs := k.launch(append(flags, "--wait", "false")...)
		want(t, code, app.ExitDone, out+errs, "job.batch/quickstart-worker "+wantChange+"\n")
	}
	relaunch("created")
	for _, reason := range []string{"", "FailedIndexes"} {
		k.control.jobs = []*proto.JobStatus{quickstartStatus(t, proto.Phase_PHASE_TRAINING)}
		k.server.FinishJob("quickstart-worker", reason)
		code, _, errs := k.run("scale", "workers=3")
		want(t, code, app.ExitInput, errs, "if its training has not, launch it again")
		code, _, errs = k.run("status", "--on", "kubernetes")
		want(t, code, app.ExitDone, errs, "the workers' Job has ended, and job quickstart has not: fathom launch recreates it\n")
		relaunch("replaced: its pods have ended, and the training has not")
		relaunch("unchanged")
		k.control.jobs[0].Phase = proto.Phase_PHASE_DONE
		k.server.FinishJob("quickstart-worker", reason)
		relaunch("unchanged")
	}
	k.control.jobs, k.control.err = []*proto.JobStatus{quickstartStatus(t, proto.Phase_PHASE_DONE)}, status.Error(codes.Unavailable, "nobody leads")
	code, out, errs := k.launch("--wait", "false")
	want(t, code, app.ExitDone, out+errs, "job.batch/quickstart-worker unchanged\n", "no coordinator could be asked whether its training has: nobody leads")
	k.control.err = nil
	relaunch("replaced: its pods cannot be changed in place", "--standing") // it has other arguments
	k.server.FinishJob("quickstart-worker", "")
	relaunch("replaced: its pods have ended, and the cluster takes further jobs", "--standing")
}

// leaderless are coordinators of which none leads at first.
type leaderless struct {
	*fakeControl
	mu    sync.Mutex
	calls int // that find no leader
}

func (l *leaderless) Status(ctx context.Context, job string) (*proto.JobStatus, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.calls--; l.calls >= 0 {
		return nil, status.Error(codes.Unavailable, "no coordinator leads")
	}
	return l.fakeControl.Status(ctx, job)
}

// timeOutOnceReady launches with a short --timeout, to test a wait that follows the start of the pods. That flag also limits
// the start itself, so a busy machine gets a longer one. out has the output of all attempts.
func timeOutOnceReady(launch func(...string) (int, string, string), flags ...string) (code int, out, errs string) {
	for _, timeout := range []string{"1s", "5s", "30s"} {
		var printed string
		code, printed, errs = launch(append(flags, "--timeout", timeout)...)
		out += printed
		if !strings.Contains(errs, "is not ready after") {
			break
		}
	}
	return code, out, errs
}

// Fault U03: no coordinator leads while a launched job is watched.
func TestLaunchWaitsForACoordinatorThatLeads(t *testing.T) {
	k := newKube(t)
	launchWith := func(c control.API, flags ...string) (code int, out, errs string) {
		a, stdout, stderr := newTestApp(t, k.control)
		a.Dial = func([]string, *identity.Source, ...grpc.DialOption) (control.API, error) { return c, nil }
		code = execute(a, append([]string{"launch", "../../deploy/jobs/quickstart.yaml", "--image", "registry.example/fathom:v1", "--kubeconfig", k.config}, flags...))
		return code, stdout.String(), stderr.String()
	}
	done := quickstartStatus(t, proto.Phase_PHASE_DONE)
	k.control.jobs, k.control.watched = []*proto.JobStatus{done}, []*proto.JobStatus{done}
	code, out, errs := launchWith(&leaderless{fakeControl: k.control, calls: 2})
	want(t, code, app.ExitDone, out, done.GetModelHash())
	want(t, code, app.ExitDone, errs, "no progress is shown until a coordinator leads: ")
	if n := strings.Count(errs, "no progress is shown"); n != 1 {
		t.Errorf("said %d times:\n%s", n, errs)
	}
	// Nobody is left to train, and nobody tells a result.
	k.server.FinishJob("quickstart-worker", "")
	var timeout string
	code, out, errs = timeOutOnceReady(func(flags ...string) (int, string, string) {
		timeout = flags[len(flags)-1]
		return launchWith(&leaderless{fakeControl: k.control, calls: 1 << 30}, flags...)
	})
	want(t, code, app.ExitFailed, errs, "fathom: the workers of job quickstart have ended, and no coordinator has reported a result for "+timeout)
	if strings.Contains(out, done.GetModelHash()) {
		t.Errorf("a result from nobody:\n%s", out)
	}
}

// Whoever watches hears that the job was deleted, and not what that did to a
// connection.
// Fault U04: a job is deleted while others watch it.
func TestWatchersHearThatAJobWasDeleted(t *testing.T) {
	for _, command := range [][]string{nil, {"watch", "--on", "kubernetes"}} {
		k := newKube(t)
		if code, _, errs := k.launch("--wait", "false"); code != app.ExitDone {
			t.Fatal(errs)
		}
		s := quickstartStatus(t, proto.Phase_PHASE_TRAINING)
		k.control.jobs, k.control.watched, k.control.wait = []*proto.JobStatus{s}, []*proto.JobStatus{s}, true
		k.control.told = func() {
			a, _, errs := newTestApp(t, &fakeControl{})
			if code := execute(a, []string{"delete", "quickstart", "--yes", "--kubeconfig", k.config}); code != app.ExitDone {
				t.Errorf("delete: %s", errs)
			}
		}
		watch := func() (int, string, string) { return k.launch() }
		if command != nil {
			watch = func() (int, string, string) { return k.run(command...) }
		}
		code, _, errs := watch()
		want(t, code, app.ExitFailed, errs, "fathom: job quickstart was deleted from namespace ml\n")
		if strings.Contains(errs, "canceled") {
			t.Errorf("%v: %s", command, errs)
		}
	}
}

// What names a namespace or a secret is a word of the script, not a part of it.
func TestTheScriptForSecretsRunsNothingElse(t *testing.T) {
	code, out, errs := command(t, nil, "manifest", "../../deploy/jobs/quickstart.yaml", "--image", "registry.example/fathom:v1", "--secrets", "-n", "$(touch x)", "--secret", "ps=a\nrm b")
	want(t, code, app.ExitDone, out+errs, " -n '$(touch x)' ", `# secret a\nrm b exists`, " --host '*.quickstart-coordinator.$(touch x).svc'")
}

func TestLaunchSubmitsAFailedJobAgainUnlessItsInputIsAtFault(t *testing.T) {
	k := newKube(t)
	code, out, _ := k.launch("--wait", "false")
	want(t, code, app.ExitDone, out, "created")
	k.server.FinishJob("quickstart-worker", "PodFailurePolicy")
	for _, input := range []bool{true, false} {
		k.control.jobs = []*proto.JobStatus{quickstartStatus(t, proto.Phase_PHASE_FAILED)}
		k.control.jobs[0].ErrorIsInput = input
		code, out, errs := k.launch("--wait", "false")
		if code != app.ExitDone || strings.Contains(errs, "is submitted again") == input || strings.Contains(out, "quickstart-worker replaced") == input {
			t.Errorf("input at fault %t: exit %d\n%s%s", input, code, out, errs)
		}
	}
}
