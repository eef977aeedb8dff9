package coordinator

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto"
)

func readText(t *testing.T, pattern string) (text string) {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		text += string(content)
	}
	return text
}

func TestEveryStageIsStoredDescribedAndTraced(t *testing.T) {
	names := regexp.MustCompile(`stage = "(\w+)"`).FindAllStringSubmatch(readText(t, "stage.go"), -1)
	if len(names) == 0 {
		t.Fatal("stage.go declares no stages")
	}
	design, traces := readText(t, "DESIGN.md"), readText(t, "testdata/traces/*.txt")
	for _, name := range names {
		s := stage(name[1])
		p := &position{status: &proto.JobStatus{Job: "a"}}
		if s == stageFinalTraining || s == stageFittingLevel || s == stageFinalTesting {
			p.status.FinalStage = &proto.FinalStage{}
		}
		s.enter(p)
		record, err := p.encode()
		if err != nil {
			t.Fatal(err)
		}
		if read, err := decodePosition(record); err != nil || read.stage() != s {
			t.Errorf("stage %s is stored as %s, which does not read as that stage (error: %v)", s, record, err)
		}
		if !strings.Contains(design, "\n| `"+string(s)+"` |") {
			t.Errorf("DESIGN.md has no row for stage %s", s)
		}
		if !strings.Contains(traces, ": "+string(s)+"\n") {
			t.Errorf("no trace enters stage %s", s)
		}
	}
}

func TestAStageOfANewerVersionIsRefused(t *testing.T) {
	record := `{"status": {"job": "a", "phase": "PHASE_EVALUATING"}, "split": "dreams"}`
	if p, err := decodePosition([]byte(record)); err == nil {
		t.Errorf("it reads as stage %q", p.stage())
	}
}
