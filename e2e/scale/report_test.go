//go:build linux

package scale

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

const reportedJob = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: days}
spec:
  data: {format: csv, root: %q, train: ["*.csv"], order: time, holdout: {valid: 0.2}, fields: [{name: city}, {name: user}]}
  model: {name: fm, embedding_dim: 8}
  train: {epochs: 1, batch_size: 500}
  budget: {serving: 50%%}
  cluster: {shards: 1, replicas: 1, ps: 1, workers: 1}
`

func TestAPublishedModelHasTheReportOfARun(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	records := []byte("label,city,user\n")
	for i := range 6000 {
		records = fmt.Appendf(records, "%d,%d,%d\n", (i%5+i%7)/6, i%5, i%1301)
	}
	text := fmt.Sprintf(reportedJob, filepath.Dir(process.WriteFile(t, "1.csv", string(records))))
	job, run := process.WriteFile(t, "job.yaml", text), t.TempDir()
	read := func(t *testing.T, dir string) (r map[string]any) {
		_, err := os.Stat(filepath.Join(dir, "report.html"))
		must(t, err)
		text, err := os.ReadFile(filepath.Join(dir, "result.json"))
		must(t, err)
		must(t, json.Unmarshal(text, &r))
		return r
	}
	process.CLI(t, 0, "run", job, "--workdir", run)
	want := read(t, run)
	same := func(t *testing.T, got map[string]any, more ...string) {
		for _, key := range append(more, "model_hash", "budget", "feature_importance", "linear_baseline", "baseline_scores") {
			if diff := cmp.Diff(want[key], got[key]); diff != "" || got[key] == nil {
				t.Errorf("%s is missing, or differs from that of a run: %s", key, diff)
			}
		}
	}
	// With flags for the server, the worker ends with the job, as on Kubernetes.
	publish := func(t *testing.T, how string, ofServer ...string) (*follower, map[string]any) {
		t.Parallel()
		f := &follower{store: t.TempDir()}
		f.cluster = startCluster(t, shape{servers: 1, adjust: func(role, _ string, cmd *exec.Cmd) {
			switch {
			case role == "coordinator":
				cmd.Args = append(cmd.Args, how, job, "--publish", f.store, "--set", "spec.checkpoint.dir="+t.TempDir())
			case role == "worker" && ofServer != nil:
				cmd.Args = append(cmd.Args, "--until", "days")
			default:
				cmd.Args = append(cmd.Args, ofServer...)
			}
		}})
		f.addWorker()
		f.logged("model is published", 1)
		return f, read(t, filepath.Join(f.store, "newest"))
	}
	t.Run("followed", func(t *testing.T) {
		_, got := publish(t, "--follow")
		same(t, got, "calibration")
	})
	t.Run("once", func(t *testing.T) {
		f, got := publish(t, "--submit")
		same(t, got, "calibration")
		clear(got)
		must(t, json.Unmarshal([]byte(f.cli("watch", "days", "-o", "json")), &got))
		same(t, got)

		f.cli("submit", job, "--from", run, "--budget", "none", "--set", "metadata.name=next")
		if f.result("next").ModelHash == want["model_hash"] {
			t.Error("submit --from has trained from scratch")
		}
	})
	t.Run("no node has the data", func(t *testing.T) {
		_, got := publish(t, "--submit", "--data-root", t.TempDir())
		if got["feature_importance"] != nil || got["budget"] == nil || !strings.Contains(fmt.Sprint(got["warnings"]), "may lack the feature importance") {
			t.Errorf("the result is %v", got)
		}
	})
}
