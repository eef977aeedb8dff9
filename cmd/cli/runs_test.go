package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

func TestAComparisonKeepsTheNamesOfItsRuns(t *testing.T) {
	t.Parallel()
	control := new(fakeControl)
	a, out, errs := newTestApp(t, control)
	var dirs []string
	for _, model := range []string{"lr", "fm", "deepfm"} {
		done := jobtest.Done()
		done.Job, done.Spec = model, []byte(strings.Replace(jobtest.Spec, `"lr"`, `"`+model+`"`, 1))
		done.ModelHash += model
		if model == "fm" {
			done.Scores[1].Auc = 0.8
		}
		control.watched = []*proto.JobStatus{done}
		code, dir := runCommand(t, a, &fakeCluster{}, "--page", "off")
		if code != 0 {
			t.Fatal(errs)
		}
		dirs = append(dirs, dir)
	}
	compare := func(runs []string, wanted ...string) {
		t.Helper()
		path := filepath.Join(t.TempDir(), "runs.html")
		code := execute(a, append([]string{"runs", "page", "--out", path}, runs...))
		page, err := os.ReadFile(path)
		if code != 0 || err != nil {
			t.Fatal(err, errs)
		}
		text := strings.Join(strings.Fields(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(string(page), " ")), " ")
		for _, want := range wanted {
			if !strings.Contains(text, want) {
				t.Errorf("runs page %s lacks %q:\n%s", runs, want, text)
			}
		}
	}
	if execute(a, []string{"runs"}) != 0 || !regexp.MustCompile(`fm +0.8000 +0.7000 +\d+ B`).MatchString(out.String()) {
		t.Errorf("the list lacks scores and sizes:\n%s", out)
	}
	// All have ended at the same time, so the list has them by their names.
	compare([]string{"2", "1", "lr"}, "2 fm (best valid AUC) 0.8000", "setting 2 fm 1 lr spec", "Kept: epoch 2 of 2.")

	a.RunsDir = func() (string, error) { return t.TempDir(), nil }
	if err := os.Remove(filepath.Join(dirs[2], "curves.json")); err != nil {
		t.Fatal(err)
	}
	compare(dirs, dirs[1]+" (best valid AUC)", "spec.model.name", "AUC on the validation split", "The settings of "+dirs[2]+" are not known")
	if !strings.Contains(errs.String(), "has no curves") {
		t.Errorf("nobody tells of the missing curves:\n%s", errs)
	}
}
