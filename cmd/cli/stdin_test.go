package cli

import (
	"os"
	"strings"
	"testing"
)

func TestPredictReadsTheStandardInput(t *testing.T) {
	names, rows := clicks(1, 20)
	model, data := untrainedModel(t, names, rows)
	_, fromFile, _ := command(t, nil, "predict", "--model", model, "--data", data)
	in, err := os.Open(data)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	a, out, errs := newTestApp(t, nil)
	a.In = in
	if code := execute(a, []string{"predict", "--model", model, "--data", "-"}); code != 0 || out.String() != fromFile || strings.Count(fromFile, "\n") != 21 {
		t.Errorf("exit code %d, %s\n%s\nwant\n%s", code, errs.String(), out.String(), fromFile)
	}
	if code, _, errs := command(t, nil, "predict", "--model", model, "--data", data, "--keep", "nope"); code == 0 || !strings.Contains(errs, `no column "nope"`) || strings.Contains(errs, "fewer records") {
		t.Errorf("--keep of no column: exit code %d, %s", code, errs)
	}
}
