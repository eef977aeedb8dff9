package artifact

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fathom-train/fathom/shard"
)

func TestASearchFindsItsKeyFromAnyGuess(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		keys := slices.Compact(slices.Sorted(slices.Values(rapid.SliceOfN(rapid.Uint64Range(0, 900), 1, 600).Draw(t, "keys"))))
		key := rapid.Uint64Range(0, 901).Draw(t, "key")
		want, there := slices.BinarySearch(keys, key)
		if got, ok := searchFrom(keys, key, rapid.IntRange(0, len(keys)).Draw(t, "guess")); ok != there || ok && got != want {
			t.Fatalf("found %v at %d, want %v at %d", ok, got, there, want)
		}
	})
}

func TestLookUpsReadRowsInPlace(t *testing.T) {
	const keys = 30_000
	m, about := madeModel(keys, 2)
	about.Precision = "int8 f32"
	dir := filepath.Join(t.TempDir(), "artifact")
	if _, err := Write(t.Context(), dir, about, m); err != nil {
		t.Fatal(err)
	}
	a, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	for _, table := range a.tables {
		if slices.ContainsFunc(table.places, func(p batchPlace) bool { return p.offsets == nil }) {
			t.Errorf("table %s: a record batch was not found in the file, so each look-up would copy it", table.schema.Name)
		}
	}
	a.tables[0].places[1] = batchPlace{} // as if it were compressed
	checkPull(t, a, m, 3*keys)

	if err := os.Truncate(a.tables[1].file.Name(), 0); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Has(1, []shard.Key{m.shards[0][0]}); !errors.Is(err, ErrDamaged) {
		t.Errorf("a file that was cut short after it was opened: %v", err)
	}
}
