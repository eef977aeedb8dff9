package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/report/jobtest"
	"github.com/fathom-train/fathom/worker/trained"
)

// resumeCommand runs `fathom run --resume` in a working directory with the job's text
// and the servers' data.
func resumeCommand(t *testing.T, f *fakeControl, spec string, args ...string) (code int, dir, errs string, c *fakeCluster) {
	t.Helper()
	j, err := job.Parse("job.yaml", []byte(spec), nil)
	if err != nil {
		t.Fatal(err)
	}
	dir = filepath.Join(t.TempDir(), "work")
	if err := os.MkdirAll(filepath.Join(dir, train.DataDir, "etcd"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := train.Prepare(j, dir); err != nil {
		t.Fatal(err)
	}
	a, _, stderr := newTestApp(t, f)
	c = &fakeCluster{}
	runCommand(t, a, c) // has the app start this cluster; its own run is another one
	f.submits = nil
	c.job = nil
	before := stderr.String()
	code = execute(a, append([]string{"run", "--resume", "--workdir", dir}, args...))
	return code, dir, strings.TrimPrefix(stderr.String(), before), c
}

// TestResumeOfAJobThatEndedGoesOnFromItsNewestCheckpoint: its servers have given up its
// state, and to begin anew would throw away what the checkpoints have.
func TestResumeOfAJobThatEndedGoesOnFromItsNewestCheckpoint(t *testing.T) {
	t.Parallel()
	for _, phase := range []proto.Phase{proto.Phase_PHASE_CANCELLED, proto.Phase_PHASE_FAILED} {
		f := &fakeControl{watched: []*proto.JobStatus{jobtest.Done()}, jobs: []*proto.JobStatus{{Job: "small", Phase: phase,
			Checkpoints: []*proto.CheckpointInfo{{Location: "/c/small-1/5", Step: 5}, {Location: "/c/small-1/9", Step: 9}}}}}
		code, _, errs, _ := resumeCommand(t, f, jobtest.Spec)
		if code != 0 || f.restored != "/c/small-1/9" || !strings.Contains(errs, "continues from step 9") {
			t.Errorf("%s: code %d, restored %q, errors:\n%s", phase, code, f.restored, errs)
		}
	}
	f := &fakeControl{watched: []*proto.JobStatus{jobtest.Done()}, jobs: []*proto.JobStatus{{Job: "small", Phase: proto.Phase_PHASE_FAILED}}}
	if code, _, errs, _ := resumeCommand(t, f, jobtest.Spec); code != 0 || len(f.submits) != 1 || !strings.Contains(errs, "starts from the beginning") {
		t.Errorf("without a checkpoint: code %d, submits %d, errors:\n%s", code, len(f.submits), errs)
	}
}

const movedSpec = `{"apiVersion":"fathom.dev/v1alpha1","kind":"TrainingJob","metadata":{"name":"small"},"spec":{
"data":{"format":"csv","root":"/not/mounted","train":["a.csv"],"label":"y","fields":[{"name":"x"}]},"model":{"name":"lr"},"train":{"epochs":2}}}`

// TestResumeWhenTheDataMoved: data that are gone for a moment must not end the job for
// good, and the advice of the message must work.
func TestResumeWhenTheDataMoved(t *testing.T) {
	t.Parallel()
	watched := func() *fakeControl {
		return &fakeControl{watched: []*proto.JobStatus{jobtest.Done()}, jobs: []*proto.JobStatus{jobtest.Training(1)}}
	}
	code, _, errs, c := resumeCommand(t, watched(), movedSpec)
	if code != app.ExitInput || c.job != nil || !strings.Contains(errs, "--set spec.data.root=DIR") || !strings.Contains(errs, "nothing is lost") {
		t.Errorf("without the data: code %d, started %v, errors:\n%s", code, c.job != nil, errs)
	}
	moved := t.TempDir()
	if err := os.WriteFile(filepath.Join(moved, "a.csv"), []byte("y,x\n1,a\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	f := watched()
	code, dir, errs, c := resumeCommand(t, f, movedSpec, "--set", "spec.data.root="+moved)
	if code != 0 || c.options.DataRoot != moved || len(f.submits) != 0 {
		t.Errorf("code %d, workers read in %q, %d submits, errors:\n%s", code, c.options.DataRoot, len(f.submits), errs)
	}
	text, err := os.ReadFile(filepath.Join(dir, trained.JobFile))
	if err != nil || !strings.Contains(string(text), moved) {
		t.Errorf("the next --resume does not know: %s, %v", text, err)
	}
	if code, _, errs, _ := resumeCommand(t, watched(), jobtest.Spec, "--set", "spec.train.epochs=3"); code != app.ExitInput || !strings.Contains(errs, "spec.data.root") {
		t.Errorf("another value: code %d, errors %q", code, errs)
	}
}

// TestRunBeginsWithTheNewestCheckpointOfAFolder, as checkpoint list and export take one.
func TestRunBeginsWithTheNewestCheckpointOfAFolder(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	b, err := checkpoint.Open(t.Context(), folder)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []uint64{7, 12} {
		m := &checkpoint.Manifest{Job: "small", Run: "00000000000000ab", Step: step, Spec: json.RawMessage(jobtest.Spec),
			Files: []checkpoint.File{{Name: "shard-0", Hi: 1<<64 - 1}}}
		if err := checkpoint.Commit(t.Context(), b, m); err != nil {
			t.Fatal(err)
		}
	}
	f := &fakeControl{watched: []*proto.JobStatus{jobtest.Done()}}
	a, _, errs := newTestApp(t, f)
	code, _ := runCommand(t, a, &fakeCluster{}, "--restore", folder)
	if want := filepath.Join(folder, checkpoint.Name("small-00000000000000ab", 12)); code != 0 || f.restored != want {
		t.Errorf("code %d, restored %q, want %q; errors:\n%s", code, f.restored, want, errs.String())
	}
}

// TestStoredJobsKeepTheRulesOfTheirData: a job of before there were others names none,
// and must not be read by newer ones.
func TestStoredJobsKeepTheRulesOfTheirData(t *testing.T) {
	t.Parallel()
	old, err := job.FromJSON([]byte(movedSpec))
	if err != nil {
		t.Fatal(err)
	}
	j, err := job.ParseStored("job.json", old.JSON(), []string{"spec.cluster.shards=2"})
	if err != nil || j.Spec.Data.Rules != 0 || j.Digest() != old.Digest() {
		t.Errorf("rules %d, error %v", j.Spec.Data.Rules, err)
	}
	fresh, given, err := job.ParseGiven("job.yaml", []byte(movedSpec), nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := train.KeepRules(fresh, given, &checkpoint.Manifest{Spec: old.JSON()}); err != nil || fresh.Spec.Data.Rules != 0 {
		t.Errorf("a run that begins with the checkpoint reads by the rules %d, error %v", fresh.Spec.Data.Rules, err)
	}
}

// TestCheckpointsThatCannotBeWrittenAreTold in the terminal, by status and in the result.
func TestCheckpointsThatCannotBeWrittenAreTold(t *testing.T) {
	t.Parallel()
	trouble := jobtest.Training(1)
	trouble.CheckpointError = "write s3://b: NoSuchBucket"
	last := jobtest.Done()
	last.CheckpointError = trouble.CheckpointError
	last.Checkpoints = []*proto.CheckpointInfo{{Location: "/c/small-1/5", Step: 5, CreatedUnixNano: jobtest.Start.UnixNano()}}
	f := &fakeControl{watched: []*proto.JobStatus{trouble, last}, jobs: []*proto.JobStatus{last}}
	a, _, errs := newTestApp(t, f)
	code, dir := runCommand(t, a, &fakeCluster{})
	for _, want := range []string{"cannot be written, there is none: write s3://b: NoSuchBucket", "the newest is of step 5, 0.0s old"} {
		if code != 0 || !strings.Contains(errs.String(), want) {
			t.Errorf("code %d, %q is missing in:\n%s", code, want, errs.String())
		}
	}
	var written report.Result
	text, err := os.ReadFile(filepath.Join(dir, "result.json"))
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &written); err != nil || written.Checkpoints == nil || written.Checkpoints.Error == "" || written.Checkpoints.Newest.Step != 5 {
		t.Errorf("result %s, error %v", text, err)
	}
	if code, out, _ := command(t, f, "status", "--coordinator", "127.0.0.1:1", "--insecure"); code != 0 || !strings.Contains(out, "NoSuchBucket") {
		t.Errorf("status: code %d\n%s", code, out)
	}
}
