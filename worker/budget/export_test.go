package budget

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/untrained"
)

// randomModel returns the artifact of a model with 800 users, and the folder of its data.
func randomModel(t *testing.T) (model, root string) {
	root = t.TempDir()
	text := []byte("label,user,item\n")
	for i := range 2400 {
		text = fmt.Appendf(text, "%d,u%d,i%d\n", i%7%2, i%800, i%7)
	}
	j, err := job.Parse("job.yaml", []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: random}, spec: {defaults: none, 
data: {format: csv, train: [train.csv], fields: [{name: user}, {name: item}]}, embedding: {tables: per_field},
model: {name: fm, embedding_dim: 8}, train: {embedding_init: {kind: normal, scale: 0.5}}}}`), []string{"data.root=" + root})
	if err := errors.Join(err, os.WriteFile(filepath.Join(root, "train.csv"), text, 0o600)); err != nil {
		t.Fatal(err)
	}
	records, _, err := samplesOf(j, dataPlace{root: root}).records(t.Context(), probedRecords)
	if err != nil {
		t.Fatal(err)
	}
	model = filepath.Join(root, "model")
	if _, err := untrained.Write(t.Context(), model, j, slices.Values(records.Pieces)); err != nil {
		t.Fatal(err)
	}
	return model, root
}

func TestABudgetIsACeilingOrIsRefused(t *testing.T) {
	model, root := randomModel(t)
	for _, c := range []struct {
		o Options
		// files and tables bound their bytes. The full tables have about 38,000.
		files, tables int64
		refusal       string
	}{
		{o: Options{Serving: "6KB"}, files: 6000, tables: 6000},
		{o: Options{Serving: "5%"}, files: 8000, tables: 2000},
		{o: Options{Serving: "100%"}, files: 20_000, tables: 15_000}, // a budget that is not needed is not spent
		{o: Options{Serving: "0.001%"}, refusal: "without any row"},
		{o: Options{Serving: "auto", Cost: "1%"}, refusal: "raise it"},
		{o: Options{Serving: "auto", Point: 99}, refusal: "no point 99"},
	} {
		var found *frontier.Frontier
		c.o.Root, c.o.Found = root, func(f *frontier.Frontier) { found = f }
		dir := filepath.Join(t.TempDir(), "small")
		written, err := Shrink(t.Context(), model, dir, c.o)
		if c.refusal != "" {
			if _, absent := os.Stat(dir); err == nil || absent == nil || !strings.Contains(err.Error(), c.refusal) {
				t.Errorf("%s: %v", c.refusal, err)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		var onDisk int64
		entries, err := os.ReadDir(dir)
		for _, e := range entries {
			info, statErr := e.Info()
			if statErr != nil {
				t.Fatal(statErr)
			}
			onDisk += info.Size()
		}
		told, listed := report.ArtifactOf(dir, written).Bytes, found.Points[found.Chosen-1].Bytes
		if err != nil || onDisk > c.files || report.SizesOf(written).TableBytes > c.tables || told != onDisk || listed != onDisk {
			t.Errorf("%s: %d bytes on disk, %d in the summary, %d on the frontier, and %+v: %v", c.o.Serving, onDisk, told, listed, report.SizesOf(written), err)
		}
	}
}

func TestTheSearchGivesTheSameOnAnyNumberOfCores(t *testing.T) {
	model, root := randomModel(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	defer func(rows uint64) { sampledAbove = rows }(sampledAbove)
	type outcome struct {
		found *frontier.Frontier
		files map[string]string
	}
	search := func(cores int) outcome {
		runtime.GOMAXPROCS(cores)
		got, dir := outcome{files: map[string]string{}}, filepath.Join(t.TempDir(), "small")
		_, err := Shrink(t.Context(), model, dir, Options{Serving: "auto", Root: root, Found: func(f *frontier.Frontier) { got.found = f }})
		entries, listErr := os.ReadDir(dir)
		for _, e := range entries {
			content, readErr := os.ReadFile(filepath.Join(dir, e.Name()))
			got.files[e.Name()], err = string(content), errors.Join(err, readErr)
		}
		if err = errors.Join(err, listErr); err != nil {
			t.Fatal(err)
		}
		return got
	}
	for _, sampledAbove = range []uint64{frontier.SampledRows, 100} {
		want := search(1)
		for _, cores := range []int{2, 24} {
			if got := search(cores); !reflect.DeepEqual(got, want) {
				t.Errorf("with a sample above %d rows, %d cores find %+v, and one core %+v, or the files differ", sampledAbove, cores, got.found, want.found)
			}
		}
	}
}
