package runs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/worker/report"
)

func TestRunsThatEndAtOnceAreAllKept(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "new", "runs")
	if ids, err := IDs(dir); err != nil || len(ids) != 0 {
		t.Fatalf("before the first run: %v, %v", ids, err)
	}
	at := time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)
	keep := func(name string, ended time.Time) {
		k := &Kept{Ended: ended, Dir: "/d", Data: "/data", Run: &report.Run{
			Result:  &report.Result{Job: name, Metrics: map[string]report.Quality{"valid": {AUC: 0.75}, "test": {AUC: report.Undefined}}},
			Moments: []report.Moment{{Step: 3, Seconds: 1.5, Loss: 0.5}}}}
		if err := Keep(dir, k); err != nil {
			t.Error(err)
		}
	}
	var all sync.WaitGroup
	for range 20 {
		all.Go(func() { keep("same-name", at) })
	}
	all.Wait()
	keep("later", at.Add(time.Millisecond))
	ids, err := IDs(dir)
	if err != nil || len(ids) != 21 {
		t.Fatalf("%d runs, %v", len(ids), err)
	}
	if JobOf(ids[0]) != "later" || JobOf(ids[1]) != "same-name" {
		t.Errorf("newest first: %v", ids[:2])
	}
	k, err := Open(dir, ids[0])
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]report.Moment{{Step: 3, Seconds: 1.5, Loss: 0.5}}, k.Moments); diff != "" || k.Data != "/data" || k.ID != ids[0] {
		t.Errorf("read %+v: %s", k, diff)
	}
	if q := k.Result.Metrics; q["valid"].AUC != 0.75 || q["test"].AUC.Defined() {
		t.Errorf("scores %+v", q)
	}
}

func TestWhatIsNoRunIsAnError(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for i, text := range []string{"", "no gzip", "\x1f\x8b"} {
		id := fmt.Sprintf("20261201-100000.000-a-%06d", i)
		if err := os.WriteFile(filepath.Join(dir, id+suffix), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if k, err := Open(dir, id); err == nil {
			t.Errorf("%q: %+v", text, k)
		}
	}
	if _, err := Open(dir, "../"+filepath.Base(dir)+"/a"); err == nil {
		t.Error("a name leads out of the folder")
	}
}

func TestRunsAreFoundByJobSeedAndDay(t *testing.T) {
	t.Parallel()
	at := func(day int, job string) string {
		return time.Date(2026, 1, day, 12, 0, 0, 0, time.Local).UTC().Format(stamp) + "-" + job + "-abcdef"
	}
	ids := []string{at(3, "ads-seed-2"), at(3, "ads-seed-1"), at(2, "ads"), at(1, "other")}
	for word, want := range map[string][]string{"ads": ids[:3], "ads-seed-1": ids[1:2], "2026-01-03": ids[:2], ids[3]: ids[3:], "nothing": nil} {
		if got := Find(ids, word); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", word, got, want)
		}
	}
}
