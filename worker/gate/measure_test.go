package gate

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
)

func TestCountsAndDigestOfAFile(t *testing.T) {
	// The second half repeats the first, and the records fill several pieces.
	text := []byte("label,user,item\n")
	for i := range 100_000 {
		text = fmt.Appendf(text, "%d,u%d,%s\n", i%4/3, i%50_000, []string{"", "a", "b", "c", "d"}[i%5])
	}
	file := filepath.Join(t.TempDir(), "day.csv")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	d := asTest(job.Data{Format: "csv", Label: "label", Fields: []job.Field{{Name: "user"}, {Name: "item"}}}, file)
	// Run records store digests, and later runs compare theirs with them.
	const storedDigest, oldDigest = "d376a765c82d550e", "557083753f68ad3e"
	var m measured
	data, err := count(t.Context(), dataset.Inventory{}, d, history{}, &m.FileStats)
	if err != nil {
		t.Fatal(err)
	}
	defer data.Close()
	if m.Records != 100_000 || m.LabelRate != 0.25 || m.Duplicates != 0.5 || m.Missing["user"] != 0 || m.Missing["item"] != 0.2 || m.Digest != storedDigest {
		t.Errorf("the statistics are %+v", m.FileStats)
	}
	for recent, want := range map[string]string{oldDigest: oldDigest, "another": storedDigest} {
		got := m.FileStats
		if err := matchOldDigest(t.Context(), d, []report.FileStats{{Records: m.Records, Digest: recent}}, &got); err != nil || got.Digest != want {
			t.Errorf("beside the old digest %s, the file has %s: %v", recent, got.Digest, err)
		}
	}
}

// A day without positives has no AUC, but the mean prediction still tells the level of the model.
func TestScoresOfADayWithOneLabel(t *testing.T) {
	m := measured{Records: 2}
	m.setScores(newScored(new(job.Job).Head(), []float32{0.25, 0.75}, []float32{0, 0}, nil))
	if _, err := json.Marshal(m.FileStats); err != nil {
		t.Fatal(err)
	}
	if m.AUC != nil || m.Scores.AUC.Defined() || *m.Scores.MeanPrediction != 0.5 {
		t.Errorf("the AUC is %v, and the scores are %+v", m.AUC, m.Scores)
	}
	m.forgetAUC()
	if m.Scores != nil {
		t.Error("the scores on training records are kept")
	}
}

func TestTimesBeyondTheLastEdgeAreNoDuplicates(t *testing.T) {
	text := []byte("label,time,weight\n")
	for i := range 1000 {
		text = fmt.Appendf(text, "%d,%d,%d\n1,5,0\n", i%2, 100+i, 3-2*(i%2))
	}
	file := filepath.Join(t.TempDir(), "day.csv")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	d := asTest(job.Data{Format: "csv", Label: "label", Weight: "weight", Fields: []job.Field{{Name: "time", Type: "numeric", Transform: job.TransformQuantile, Edges: []float32{0, 9}}}}, file)
	var m measured
	data, err := count(t.Context(), dataset.Inventory{}, d, history{}, &m.FileStats)
	if err != nil {
		t.Fatal(err)
	}
	defer data.Close()
	if m.Records != 1000 || m.LabelRate != 0.25 || m.Duplicates != 0 {
		t.Errorf("the statistics are %+v", m.FileStats)
	}
}

// The values of a file come field after field, and so in no order.
func TestAllValuesOfTheRecentFilesAreKnown(t *testing.T) {
	const files, each = window + 2, 5
	var recent recentValues
	for file := range shard.Key(files) {
		first := each * file
		recent.add([]shard.Key{first + 3, first + 4, first, first + 2, first + 1})
	}
	for k := range shard.Key(each * (files + 1)) {
		file := k / each
		if want := file >= files-window && file < files; recent.has(k) != want {
			t.Errorf("the value %d of file %d is known: %t, want %t", k, file, !want, want)
		}
	}
}
