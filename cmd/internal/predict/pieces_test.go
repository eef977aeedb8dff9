package predict

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/untrained"
)

// manyRecords writes records for more than two blocks, and returns them with a model that has rows for the values of the first few.
// The id of every thousandth record looks like a formula.
func manyRecords(t *testing.T) (*trained.Models, job.Data, *dataset.Batch) {
	dir, r := t.TempDir(), rand.New(rand.NewPCG(1, 2))
	text := []byte("id,user,page,site,label\n")
	for i := range 2*job.EvaluationBlockRows + 777 {
		prefix := "r"
		if i%1000 == 999 {
			prefix = "=r"
		}
		text = fmt.Appendf(text, "%s%d,u%d,p%d,s%d,%d\n", prefix, i, r.IntN(5000), r.IntN(20), r.IntN(3), r.IntN(4)/3)
	}
	if err := os.WriteFile(filepath.Join(dir, "records.csv"), text, 0o600); err != nil {
		t.Fatal(err)
	}
	j, err := job.Parse(filepath.Join(dir, "job.yaml"), []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: j}, spec: {defaults: none, 
data: {format: csv, train: [train.csv], fields: [{name: user}, {name: page}, {name: site}]}, model: {name: deepfm, hidden: [8], embedding_dim: 4}}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	d := j.Spec.Data
	d.Train, d.Test = nil, []string{filepath.Join(dir, "records.csv")}
	set, err := dataset.OpenScoring(t.Context(), d, "test", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer set.Close()
	split, _ := set.Split("test")
	var few, all dataset.Batch
	for b, rows := range map[*dataset.Batch]int64{&few: 3000, &all: split.Rows()} {
		if err := split.Read(t.Context(), b, 0, rows); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := untrained.Write(t.Context(), filepath.Join(dir, "model"), j, slices.Values([]*dataset.Batch{&few})); err != nil {
		t.Fatal(err)
	}
	models, err := trained.Open(t.Context(), filepath.Join(dir, "model"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { models.Close() })
	return models, d, &all
}

// written returns the output and the summary of fathom predict on so many cores.
func written(t *testing.T, models *trained.Models, d job.Data, o Options, cores int) (output, summary string) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(cores))
	o.Keep = []string{"id"}
	o.Log = slog.New(slog.DiscardHandler)
	p, err := New(t.Context(), models, d, "test", o)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	var out bytes.Buffer
	if err := p.Write(t.Context(), bufio.NewWriter(&out)); err != nil {
		t.Fatal(err)
	}
	return out.String(), strings.Join(append(p.Summary(), p.Warnings()...), "\n")
}

func TestPredictionsDoNotDependOnTheCores(t *testing.T) {
	models, d, all := manyRecords(t)
	for _, format := range []string{"csv", "json", "arrow"} {
		output, summary := written(t, models, d, Options{Format: format}, 1)
		if more, other := written(t, models, d, Options{Format: format}, 16); more != output || other != summary {
			t.Errorf("%s: 16 cores give another output than one, or the summary\n%s\ninstead of\n%s", format, other, summary)
		}
	}
	scorer, err := models.Scorer()
	if err != nil {
		t.Fatal(err)
	}
	scores, err := scorer.Score(t.Context(), &request.Records{Batch: *all})
	if err != nil {
		t.Fatal(err)
	}
	output, _ := written(t, models, d, Options{Format: "csv"}, 16)
	lines := strings.Split(output, "\n")[1:]
	for i, score := range scores {
		if want := fmt.Sprintf("r%d,%v,%v", i, score, all.Labels[i]); strings.TrimPrefix(lines[i], "=") != want {
			t.Fatalf("got the line %q, want %q", lines[i], want)
		}
	}
	escaped, _ := written(t, models, d, Options{Format: "csv", Formulas: Formulas{Escape: true}}, 16)
	if n := strings.Count(escaped, "\n'=r"); n != 33 {
		t.Errorf("%d ids are escaped, want 33", n)
	}
}

func TestPartsAreWholeDocumentsWithEachRecordOnce(t *testing.T) {
	models, d, all := manyRecords(t)
	const parts = 3
	next := 0
	for part := range parts {
		output, _ := written(t, models, d, Options{Format: "json", Part: job.Share{Number: part, Of: parts}}, 2)
		var document struct {
			Predictions []struct{ Keep struct{ ID string } }
		}
		if err := json.Unmarshal([]byte(output), &document); err != nil {
			t.Fatalf("part %d begins with %.80q: %v", part, output, err)
		}
		for _, r := range document.Predictions {
			if want := fmt.Sprint("r", next); strings.TrimPrefix(r.Keep.ID, "=") != want {
				t.Fatalf("part %d has the record %q, want %q", part, r.Keep.ID, want)
			}
			next++
		}
	}
	if next != all.N {
		t.Errorf("the parts have %d of %d records", next, all.N)
	}
}
