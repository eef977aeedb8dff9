package dataset

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

// TestLaterEpochsReadTheDisk: data that memory has no room for are read from their files
// once, and again only where the disk is full or has damaged them.
func TestLaterEpochsReadTheDisk(t *testing.T) {
	t.Parallel()
	const rows = 3*source.BlockRows + 100
	dir := t.TempDir()
	path := write(t, dir, "t.csv", tableText(tableRows(rows), ','))
	d := job.Data{Root: dir, Format: "csv", Train: []string{"t.csv"}, Fields: tableFields, CacheBytes: 1}
	epoch := func(s *Set) *Batch {
		t.Helper()
		b := new(Batch)
		p, _ := s.Split("train")
		if err := p.ReadEpoch(t.Context(), b, 1, 1, 0, rows); err != nil {
			t.Fatal(err)
		}
		return b
	}
	want := epoch(open(t, job.Data{Root: dir, Format: "csv", Train: d.Train, Fields: tableFields}))

	for name, c := range map[string]struct {
		limit int64 // of the cache
		harm  func(*Set)
		gone  bool // the file, after the first epoch
		says  string
	}{
		"kept":    {gone: true},
		"full":    {limit: 1, says: full},
		"damaged": {harm: func(s *Set) { s.splits["train"].units[1].disk.Sum++ }, says: damaged},
	} {
		var log bytes.Buffer
		cache := t.TempDir()
		s, err := Open(t.Context(), d, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		if err := s.spill.close(); err != nil { // for a cache of its own
			t.Fatal(err)
		}
		s.spill = &spill{files: storage.New(storage.NewCache(cache, c.limit), s.log), log: s.log}
		for _, u := range s.splits["train"].units {
			u.disk = spilled{}
		}
		if !same(want, epoch(s)) {
			t.Errorf("%s: the first epoch has other rows", name)
		}
		if c.harm != nil {
			c.harm(s)
		}
		if c.gone {
			if err := os.Rename(path, path+".away"); err != nil {
				t.Fatal(err)
			}
		}
		for range 2 {
			if !same(want, epoch(s)) {
				t.Errorf("%s: a later epoch has other rows", name)
			}
		}
		if c.gone {
			if err := os.Rename(path+".away", path); err != nil {
				t.Fatal(err)
			}
		}
		for _, why := range []string{full, damaged} {
			if n := strings.Count(log.String(), why); n > 1 || n == 1 != (why == c.says) {
				t.Errorf("%s: the log has %q %d times", name, why, n)
			}
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		if left, err := filepath.Glob(filepath.Join(cache, "*")); err != nil || len(left) > 0 {
			t.Errorf("%s: %v is left, %v", name, left, err)
		}
	}
}
