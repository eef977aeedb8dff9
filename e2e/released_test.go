//go:build linux

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestWhatWasReleasedGoesOn: testdata/released was written by the last commit of these
// formats (docs/formats), from values that are read otherwise today, such as 17.0, NULL
// and texts with blanks: its model predicts the same, and its checkpoint ends in the same
// model.
func TestWhatWasReleasedGoesOn(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/released")); err != nil {
		t.Fatal(err)
	}
	want, err := os.ReadFile(filepath.Join(dir, "predictions.csv"))
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := cli(t, 0, "predict", "--model", filepath.Join(dir, "artifact"), "--root", dir, "--data", "test.csv"); got != string(want) {
		t.Errorf("the model predicts\n%.200s\nand was released with\n%.200s", got, want)
	}
	r := start(t, nil, "run", filepath.Join(dir, "job.yaml"), "--restore", filepath.Join(dir, "checkpoint"))
	if got := r.Result(limit).ModelHash; got != "2da65014ba56ce6121336dda9fef2296" {
		t.Errorf("the checkpoint continues to the model %s", got)
	}
}

// TestRoundedModelsKeepTheirFormat: testdata/rounded has the released model in whole numbers. These files predict what
// they did, and are written again with the same bytes.
func TestRoundedModelsKeepTheirFormat(t *testing.T) {
	t.Parallel()
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	for _, precision := range []string{"int8", "int4", "int3", "int2", "int1", "int4/dimension"} {
		golden, out := "testdata/rounded/"+strings.ReplaceAll(precision, "/", "-"), filepath.Join(t.TempDir(), "model")
		if got, _ := cli(t, 0, "predict", "--model", golden, "--root", "testdata/released", "--data", "test.csv"); got != read(golden+".csv") {
			t.Errorf("%s predicts\n%.200s", golden, got)
		}
		cli(t, 0, "export", "--model", "testdata/released/artifact", "--precision", precision, "--out", out)
		if read(out+"/table-0000.arrow") != read(golden+"/table-0000.arrow") {
			t.Errorf("the table in %s is not that of %s", precision, golden)
		}
	}
}
