//go:build linux

package scale

import (
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// trainedOn returns the artifact of a wide factorization machine that has been trained on so many records.
func trainedOn(t *testing.T, records int) (dir string, bytes int64) {
	data, work := t.TempDir(), t.TempDir()
	criteo{records: records}.write(t, data)
	measure(t, nil, append([]string{"run", process.WriteFile(t, "job.yaml", criteoJob(data)), "--workdir", work,
		"--set", "spec.model={name: fm, embedding_dim: 128}", "--set", "spec.train.batch_size=4096",
		"--set", "spec.train.optimizer={name: sgd, learning_rate: 0.0001}"}, process.Alone...)...)
	tables, err := filepath.Glob(filepath.Join(work, "artifact", "table-*"))
	must(t, err)
	for _, table := range tables {
		info, err := os.Stat(table)
		must(t, err)
		bytes += info.Size()
	}
	return filepath.Join(work, "artifact"), bytes
}

func TestScoringDoesNotSweepTheModel(t *testing.T) {
	tier.CI(t)
	few, many := t.TempDir(), t.TempDir()
	records := sized(20_000, 2_000_000)
	criteo{records: 100}.write(t, few)
	input := criteo{records: records}.write(t, many)
	var forRecords []int64 // bytes read, by model
	for _, trained := range sized([]int{1024, 8192}, []int{4096, 1_800_000}) {
		model, size := trainedOn(t, trained)
		_, start := measure(t, nil, "predict", "--model", model, "--data", few, "--out", os.DevNull)
		_, all := measure(t, nil, "predict", "--model", model, "--data", many, "--out", os.DevNull)
		t.Logf("a model of %.0f MB\n100 records: %v\n%d records of %.0f MB: %v", mb(size), start, records, mb(input), all)
		forRecords = append(forRecords, all.read-start.read)
	}
	// The names of the worst segments are looked for in the input, so what is read of it varies with the model.
	if forRecords[1] > 2*forRecords[0] {
		t.Errorf("the same records cost %.1f MB of reads with the small model, and %.1f MB with the large one", mb(forRecords[0]), mb(forRecords[1]))
	}
}

func TestAPartReadsOnlyItsFilesAndWritesToABucket(t *testing.T) {
	tier.CI(t)
	const parts = 4
	dir := t.TempDir()
	model, _ := trainedOn(t, 1024)
	size := criteo{records: 40_000, files: 2 * parts}.write(t, dir)
	b := startBucket(t, dir)
	whole, _ := measure(t, nil, "predict", "--model", model, "--data", dir, "--keep", "c1")
	var joined strings.Builder
	for i := range parts {
		name := fmt.Sprint("part", i)
		measure(t, b.env(name), "predict", "--model", model, "--data", b.url("data"), "--keep", "c1", "--part", fmt.Sprintf("%d/%d", i, parts),
			"--out", b.url("store/"+name+".csv"))
		// The scores, the kept column and the names of segments each read them, and one file tells the format.
		if read := b.of(name).read; read > 3*size/parts {
			t.Errorf("part %d has read %d of %d bytes", i, read, size)
		}
		object := httptest.NewRecorder()
		b.store.ServeHTTP(object, httptest.NewRequest("GET", "/store/"+name+".csv", nil))
		header, lines, _ := strings.Cut(object.Body.String(), "\n")
		if i == 0 {
			joined.WriteString(header + "\n")
		}
		joined.WriteString(lines)
	}
	if joined.String() != whole {
		t.Error("the parts together are not the whole")
	}
}
