package cli

import (
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

func TestRunTrainsEverySeedAndTellsTheSpread(t *testing.T) {
	t.Parallel()
	f := &fakeControl{watched: []*proto.JobStatus{jobtest.Done()}}
	a, out, errs := newTestApp(t, f)
	c := &fakeCluster{died: map[string]int{"ps-1": 1}}
	code, dir := runCommand(t, a, c, "--verbose", "--set", "spec.train.seeds=[1, 2, 3]")
	if code != 0 {
		t.Fatalf("code %d, errors:\n%s", code, errs.String())
	}
	if len(f.submits) != 3 || c.stopped != 1 {
		t.Errorf("%d jobs, the cluster stopped %d times", len(f.submits), c.stopped)
	}
	text, err := os.ReadFile(filepath.Join(dir, "result.json"))
	if err != nil {
		t.Fatal(err)
	}
	var s report.Sweep
	if err := json.Unmarshal(text, &s); err != nil {
		t.Fatal(err)
	}
	if m := s.Metrics["test"]; len(s.Seeds) != 3 || s.Seeds[2].Seed != 3 || s.Seeds[2].Result.ModelHash == "" || math.Abs(float64(m.AUC)-0.7) > 1e-12 || m.AUCDeviation > 1e-12 {
		t.Errorf("result %s", text)
	}
	// What the processes used from start to end is the sweep's; a seed has its job's.
	spent := map[string]float64{"ps": 2.5, "worker": 4}
	for _, one := range s.Seeds {
		if d := cmp.Diff(spent, one.Result.CPUSeconds); d != "" || len(one.Result.Restarts) > 0 {
			t.Errorf("seed %d: restarts %v, cpu seconds (-want +got):\n%s", one.Seed, one.Result.Restarts, d)
		}
	}
	if d := cmp.Diff(map[string]float64{"etcd": 1, "ps": 3, "command": max(s.CPUSeconds["command"], 1e-9)}, s.CPUSeconds); d != "" || s.Restarts["ps-1"] != 1 {
		t.Errorf("restarts %v, cpu seconds of all (-want +got):\n%s", s.Restarts, d)
	}
	// Three times 2 epochs of 1,000 samples in the 4 seconds of the cluster, and those of the command.
	for _, told := range []string{"0.7000 +- 0.0000", "1,235 parameters, " + show.Rate(6000/(4+s.CPUSeconds["command"])) + " samples per second of processor time"} {
		if !strings.Contains(out.String(), told) {
			t.Errorf("no %q in:\n%s", told, out.String())
		}
	}
	for line := range strings.SplitSeq(out.String(), "\n") {
		if n := utf8.RuneCountInString(line); n > 80 {
			t.Errorf("line of %d characters: %s", n, line)
		}
	}
}
