package dataset

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

// openHeld opens 20,000 records, one of them bad, of which splits are held out.
func openHeld(t *testing.T, h job.Holdout) *Set {
	t.Helper()
	var b strings.Builder
	b.WriteString("label,user,day\n")
	for i := range 20_000 {
		fmt.Fprintf(&b, "%d,u%d,2026-%02d-%02d\n", i%2, i, 1+i%12, 1+i%28)
	}
	b.WriteString("7,bad,2026-12-28\n")
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "all.csv"), []byte(b.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := Open(context.Background(), job.Data{Root: dir, Format: "csv", Train: []string{"all.csv"}, Holdout: &h, MaxBadRecords: 1,
		Fields: []job.Field{{Name: "user"}}}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// keysOf returns the keys of a split's rows, all of which must be different.
func keysOf(t *testing.T, s *Set, split string) map[uint64]bool {
	t.Helper()
	p, ok := s.Split(split)
	if !ok {
		t.Fatalf("there is no %s split", split)
	}
	var b Batch
	if err := p.Read(context.Background(), &b, 0, p.Rows()); err != nil {
		t.Fatal(err)
	}
	keys := map[uint64]bool{}
	for _, k := range b.Keys {
		keys[uint64(k)] = true
	}
	if len(keys) != b.N {
		t.Errorf("%s has %d rows of %d users", split, b.N, len(keys))
	}
	return keys
}

func TestHoldoutPutsEveryRecordIntoOneSplit(t *testing.T) {
	for name, c := range map[string]struct {
		held        job.Holdout
		valid, test int // rows, give or take a tenth
	}{
		"at random": {job.Holdout{Valid: 0.2, Test: 0.1}, 4000, 2000},
		"by day":    {job.Holdout{Column: "day", ValidFrom: "2026-10", TestFrom: "2026-12"}, 3333, 1667},
	} {
		t.Run(name, func(t *testing.T) {
			s := openHeld(t, c.held)
			all := map[uint64]bool{}
			rows := 0
			for split, want := range map[string]int{"train": 20_000 - c.valid - c.test, "valid": c.valid, "test": c.test} {
				keys := keysOf(t, s, split)
				if n := len(keys); n < want*9/10 || n > want*11/10 {
					t.Errorf("%s has %d rows, want about %d", split, n, want)
				}
				rows += len(keys)
				for k := range keys {
					all[k] = true
				}
			}
			if rows != 20_000 || len(all) != 20_000 {
				t.Errorf("%d rows of %d users, want 20,000 of each", rows, len(all))
			}
			if s.badRecords != 1 {
				t.Errorf("%d bad records, want 1", s.badRecords)
			}
		})
	}
}

func TestHoldoutCountsAsNumbersAndScoresAlike(t *testing.T) {
	dir := t.TempDir()
	var b strings.Builder
	b.WriteString("label,user,ts\n")
	for i := range 20 {
		fmt.Fprintf(&b, "%d,u%d,%d\n", i%2, i, i)
	}
	if err := os.WriteFile(filepath.Join(dir, "all.csv"), []byte(b.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	d := job.Data{Root: dir, Format: "csv", Train: []string{"all.csv"}, Fields: []job.Field{{Name: "user"}},
		Holdout: &job.Holdout{Column: "ts", TestFrom: "9"}} // as text, 10 to 19 would be before 9
	s, err := OpenScoring(context.Background(), d, "test", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if n := len(keysOf(t, s, "test")); n != 11 {
		t.Errorf("the test split has %d rows, want 11", n)
	}
}
