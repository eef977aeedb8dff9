//go:build linux

package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// The first feature could pass for the label, and the job does not read the last column. Only the width of training tells them apart.
func TestAHandwrittenJobKnowsTheWidthOfItsFiles(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	var labelled, unlabelled strings.Builder
	for i := range 600 {
		features := fmt.Sprintf("%d,u%d,i%d,x\n", i%2, i%13, i%5)
		fmt.Fprintf(&labelled, "%d,%s", i%13/7, features)
		unlabelled.WriteString(features)
	}
	train := writeFile(t, "train.csv", labelled.String())
	job := writeFile(t, "job.yaml", `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: headerless}
spec:
  data: {format: csv, header: false, train: [`+train+`], label: "0", fields: [{name: "1"}, {name: "2"}, {name: "3"}]}
  model: {name: lr}
`)
	dir := t.TempDir()
	startIn(t, dir, nil, "run", job).Result(limit)
	scores := func(file string) (all []string) {
		out, _ := cli(t, 0, "predict", "--model", filepath.Join(dir, "artifact"), "--data", file)
		for line := range strings.Lines(out) {
			score, _, _ := strings.Cut(strings.TrimSpace(line), ",")
			all = append(all, score)
		}
		return all
	}
	want, got := scores(train), scores(writeFile(t, "new.csv", unlabelled.String()))
	if len(want) != 601 || strings.Join(got, " ") != strings.Join(want, " ") {
		t.Errorf("without the labels the scores begin with %v, and with them %v", got[:4], want[:4])
	}
}
