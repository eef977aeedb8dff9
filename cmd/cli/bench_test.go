package cli

import (
	"context"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/bench"
	"github.com/fathom-train/fathom/cmd/internal/show/profile"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

func TestBenchRefuses(t *testing.T) {
	t.Parallel()
	for want, args := range map[string][]string{
		`no benchmark "kernel": did you mean kernels?`: {"kernel"},
		`no benchmark "zzzzzzz": want kernels, gemm`:   {"zzzzzzz"},
		`no model "deepfn": did you mean deepfm?`:      {"step", "--model", "deepfn"},
		"--reps 0 is not in [1, 1000]":                 {"--reps", "0"},
		"--threads 0 is not in":                        {"--threads", "0"},
		"--ps 1 is not in [3, 256]":                    {"cluster", "--ps", "1", "--replicas", "3"},
	} {
		code, _, errs := command(t, &fakeControl{}, append([]string{"bench"}, args...)...)
		if code != app.ExitInput || !strings.Contains(errs, want) {
			t.Errorf("%q: code %d, want %q in %s", args, code, want, errs)
		}
	}
}

// TestMeasuredTrainingEnds with what the job or its watcher says, and stops the cluster.
func TestMeasuredTrainingEnds(t *testing.T) {
	t.Parallel()
	failed := &proto.JobStatus{Job: "bench", Phase: proto.Phase_PHASE_FAILED, Error: "no data"}
	for want, status := range map[string]*proto.JobStatus{"": jobtest.Training(1), "job bench failed: no data": failed} {
		a, _, _ := newTestApp(t, &fakeControl{watched: []*proto.JobStatus{status}})
		c := &fakeCluster{}
		a.StartCluster = func(context.Context, *job.Job, string, train.Options, func(string, int)) (train.Cluster, error) {
			return c, nil
		}
		err := trainMeasured(t.Context(), a, &job.Job{}, t.TempDir(), train.Options{}, bench.Training{
			Started: func(profile.Endpoints) {},
			Status:  func(context.Context, *proto.JobStatus) error { return bench.ErrMeasured },
		})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) || c.stopped != 1 {
			t.Errorf("stopped %d times, error %v, want %q", c.stopped, err, want)
		}
	}
}
