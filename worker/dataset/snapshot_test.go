package dataset

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
)

func TestASnapshotKeepsLaterFilesOutAndNamesWhatDiffers(t *testing.T) {
	d := job.Data{Format: "csv", Root: t.TempDir(), Train: []string{"*.csv"}}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	write := func(name, content string) { must(os.WriteFile(filepath.Join(d.Root, name), []byte(content), 0o600)) }
	write("1.csv", "a")
	write("3.csv", "c")
	snapshot, err := discovery.TakeSnapshot(t.Context(), d, slog.New(slog.DiscardHandler))
	must(err)
	check := func(wantFiles, wantDifference string) {
		t.Helper()
		ctx := snapshot.Pin(t.Context())
		found, err := discovery.Arrivals(ctx, d)
		must(err)
		var names []string
		for _, f := range found {
			names = append(names, f.Name)
		}
		if got := strings.Join(names, " "); got != wantFiles || discovery.Difference(ctx) != wantDifference {
			t.Errorf("found %q and the difference %q, want %q and %q", got, discovery.Difference(ctx), wantFiles, wantDifference)
		}
	}
	write("2.csv", "b")
	check("1.csv 3.csv", "")
	moved := filepath.Join(t.TempDir(), "moved")
	must(os.Rename(d.Root, moved))
	d.Root = moved
	check("1.csv 3.csv", "")
	write("1.csv", "aa")
	check("1.csv 3.csv", "1.csv has another size")
	must(os.Rename(filepath.Join(d.Root, "3.csv"), filepath.Join(d.Root, "4.csv")))
	check("1.csv 2.csv 4.csv", "3.csv is gone, and 1.csv has another size")
}
