//go:build linux

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/worker/report"
)

// tastes writes records whose label depends on two factors of the user and the item. The other columns mean nothing.
func tastes(t *testing.T, seed uint64, n int) string {
	r, lines := rand.New(rand.NewPCG(seed, 1)), []byte("label,user,item,noise,hour,site\n")
	for range n {
		user, item := r.IntN(60), r.IntN(40)
		p := 1 / (1 + math.Exp(3*math.Cos(float64(user*user-item*item))))
		lines = fmt.Appendf(lines, "%d,u%d,i%d,n%d,%d,s\n", int(p+r.Float64()), user, item, r.IntN(2000), r.IntN(24))
	}
	return process.WriteFile(t, fmt.Sprint(seed, ".csv"), string(lines))
}

func TestABudgetFindsTheShapeOfTheDataAndKeepsIt(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	file := process.WriteFile(t, "job.yaml", fmt.Sprintf(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: tastes}, spec: {
  defaults: 2, data: {format: csv, train: [%s], holdout: {valid: 0.2, test: 0.1},
    fields: [{name: noise}, {name: user}, {name: item}, {name: hour, type: numeric, transform: quantile}, {name: site},
      {name: rate, cross: [noise], statistic: target}]},
  model: {hidden: [32], fm_fields: [user, item]}, train: {epochs: 6}, cluster: {workers: 1, ps: 1}}}`, tastes(t, 1, 24_000)))
	resultOf := func(r *fathomRun) (result report.Result) {
		t.Helper()
		r.Result(limit)
		if err := json.Unmarshal(r.Stdout.Bytes(), &result); err != nil || strings.Contains(r.Stdout.String(), "so the export does it") {
			t.Fatal(err, result.Notices)
		}
		return result
	}
	first := start(t, nil, "run", file, "--budget", "auto,cost=40%")
	full := resultOf(first)
	points := full.Frontier.Points
	p := points[full.Frontier.Chosen-1]
	if len(points) < 5 || len(p.Fields) != 2 || p.Fields[0].Name != "user" || p.Fields[0].Dimension > 3 || p.Score.Difference < -0.003 || 15*p.Bytes > points[0].Bytes {
		t.Fatalf("it chooses %+v of %+v", p, points)
	}
	if small, whole := full.Metrics["test"].AUC, full.FullMetrics["test"].AUC; float64(small) != p.Score.Value || float64(whole) != points[0].Score.Value {
		t.Errorf("the result has a test AUC of %v, and of %v for the full model; the frontier is %+v", small, whole, points)
	}
	// The removed columns are not needed for a score, and still decide which records are held out.
	process.CLI(t, 0, "predict", "--model", first.Workdir, "--data", process.WriteFile(t, "new.csv", "user,item\nu1,i2\n"))
	for _, number := range []int{1, full.Frontier.Chosen, len(points)} {
		dir := filepath.Join(t.TempDir(), "point")
		process.CLI(t, 0, "export", "--model", first.Workdir, "--point", fmt.Sprint(number), "--out", dir)
		said, _ := process.CLI(t, 0, "predict", "--model", dir, "--split", "test", "-o", "json")
		if want := fmt.Sprint(points[number-1].Score.Value); !strings.Contains(said, want) {
			t.Errorf("point %d has the AUC %s, and predict says %s", number, want, process.Tail(said, 2000))
		}
	}

	other := start(t, nil, "run", file, "--budget", "auto,cost=40%", "--ps", "2", "--shards", "3", "--workers", "2")
	goOn := other.HeldWhen("some candidates are scored", limit, func(context.Context) bool {
		scored, _ := filepath.Glob(filepath.Join(other.Workdir, "checkpoints/*/*/search/*.point")) // the pattern is valid
		return len(scored) > 3
	})
	other.Signal(syscall.SIGKILL, append(other.Children("worker"), other.Child("coordinator"))...)
	goOn()
	if !reflect.DeepEqual(resultOf(other).Frontier, full.Frontier) || other.Artifact() != first.Artifact() {
		t.Error("another cluster that loses its workers and its coordinator in the search finds another model")
	}

	state := func(r report.Result) (bytes uint64) {
		for _, table := range r.Tables {
			bytes += table.StateBytes
		}
		return bytes
	}
	day := func(from *fathomRun, seed uint64, flags ...string) *fathomRun {
		return start(t, nil, append([]string{"run", file, "--from", from.Workdir, "--set", "spec.data.train=[" + tastes(t, seed, 8000) + "]"}, flags...)...)
	}
	check := func(r *fathomRun) string {
		t.Helper()
		result := resultOf(r)
		if auc := result.Metrics["valid"].AUC; 20*state(result) > state(full) || auc < full.Metrics["valid"].AUC-0.02 || result.Frontier.Chosen < 2 {
			t.Errorf("a later day has %d of %d bytes on the servers, and an AUC of %v", state(result), state(full), auc)
		}
		return result.ModelHash
	}
	second := day(first, 2, "--keep-shape", "--fail-on-gate")
	day(other, 2, "--keep-shape", "--follow", "--shards", "2").Logged("model=000001 hash="+check(second), limit)
	check(day(second, 3, "--training-budget", "1MB", "--fail-on-gate"))
}
