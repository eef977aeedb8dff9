//go:build linux

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// TestVectorsOfOnesOwn: a field begins with the vectors of a file, on every cluster alike, and frozen
// ones come out as they went in; the files that fathom embed writes do for the next day.
func TestVectorsOfOnesOwn(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	dir := t.TempDir()
	records, vectors := "label,user,item\n", "item,v0,v1,v2\n"
	for i := range 3000 {
		user, item := i*7%50, i*11%90
		records += fmt.Sprintf("%d,%d,%d\n", (user/25+item/45+i/1500)%2, user, item)
	}
	for item := range 80 {
		vectors += fmt.Sprintf("%d,%g,%g,0.5\n", item, float32(item+1)/7, -float32(item+1)/9)
	}
	for name, text := range map[string]string{"clicks.csv": records, "items.csv": vectors} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	day := func(file string, more ...string) *fathomRun {
		job := filepath.Join(dir, filepath.Base(file)+".yaml")
		text := fmt.Sprintf(`apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: vectors}
spec:
  data:
    format: csv
    train: [clicks.csv]
    holdout: {test: 0.1}
    fields: [{name: user}, {name: item, vectors: {file: %s, frozen: true}}]
  model: {name: deepfm, hidden: [8]}
  train: {epochs: 1, batch_size: 256, optimizer: {name: adam}}
`, file)
		if err := os.WriteFile(job, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return start(t, nil, append([]string{"run", job, "--fail-on-gate=false"}, more...)...)
	}
	one := day("items.csv", "--workers", "1", "--ps", "1", "--shards", "1")
	want := one.Result(limit)
	if strings.Contains(one.Stderr.String(), "there are vectors of") {
		t.Errorf("the run warns although 80 of 90 items have a vector:\n%s", one.Stderr.String())
	}
	if got := day("items.csv", "--workers", "3", "--ps", "3", "--shards", "4").Result(limit); got.ModelHash != want.ModelHash {
		t.Errorf("model hash %s on a larger cluster, want %s", got.ModelHash, want.ModelHash)
	}

	artifact := filepath.Join(one.Workdir, "artifact")
	out, _ := cli(t, 0, "embed", "--model", artifact, "--field", "item", "--data", filepath.Join(dir, "items.csv"))
	if out != vectors {
		t.Errorf("frozen vectors came out as\n%.200s\nwant\n%.200s", out, vectors)
	}
	cli(t, 0, "embed", "--model", artifact, "--field", "item", "--data", filepath.Join(dir, "items.csv"), "-o", "arrow", "--out", filepath.Join(dir, "items.arrow"))
	if got := day("items.arrow", "--workers", "1", "--ps", "1", "--shards", "1").Result(limit); got.ModelHash != want.ModelHash {
		t.Errorf("model hash %s with the same vectors from fathom embed, want %s", got.ModelHash, want.ModelHash)
	}
	if _, text := cli(t, 0, "predict", "--model", artifact, "--split", "test", "--root", dir); !strings.Contains(text, "score that was reported") {
		t.Errorf("predict says\n%s", text)
	}
}
