package artifact

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/shard"
)

// handedOut puts the artifact of a model beside the changes since another one.
func handedOut(t *testing.T, place, name string, a *Artifact, before string) (location string, c *Changes) {
	t.Helper()
	location = checkpoint.Join(place, name)
	if err := Store(t.Context(), a.dir, location); err != nil {
		t.Fatal(err)
	}
	if before != "" {
		var err error
		if c, err = StoreChanges(t.Context(), a.dir, location, before); err != nil {
			t.Fatal(err)
		}
	}
	return location, c
}

// TestNextModelIsMadeOfTheOneBefore: the same files as a copy of the whole one, out of fewer bytes. Who
// has another model is told so.
func TestNextModelIsMadeOfTheOneBefore(t *testing.T) {
	const keys = 20_000
	m, about := madeModel(keys, 1)
	first := opened(t, t, m, about)
	m.changed = []shard.Key{6, 9}
	second := opened(t, t, m, about)
	m.changed = nil
	for i := range keys {
		m.changed = append(m.changed, shard.Key(3*i))
	}
	third := opened(t, t, m, about)
	for kind, place := range places(t) {
		t.Run(kind, func(t *testing.T) {
			one, _ := handedOut(t, place, "000001", first, "")
			two, c := handedOut(t, place, "000002", second, one)
			if whole := bytesOf(second.Manifest.files()); c == nil || c.Bytes() > whole/20 {
				t.Fatalf("changes %+v of a model of %d bytes", c, whole)
			}
			three, c := handedOut(t, place, "000003", third, two)
			if c != nil {
				t.Errorf("changes of %d bytes save nothing, and lie there", c.Bytes())
			}
			next, err := OpenNext(t.Context(), two, first)
			if err != nil {
				t.Fatal(err)
			}
			sameFiles(t, next.dir, second.dir)
			dir := next.dir
			if err := next.Close(); err != nil {
				t.Error(err)
			}
			if _, err := os.Stat(dir); !os.IsNotExist(err) {
				t.Errorf("%s is left: %v", dir, err)
			}
			if _, err := OpenNext(t.Context(), two, third); !errors.Is(err, ErrOtherModel) {
				t.Errorf("from another model: %v", err)
			}
			if _, err := OpenNext(t.Context(), three, second); !errors.Is(err, ErrNoChanges) {
				t.Errorf("without changes: %v", err)
			}
			put(t, place, "000002/"+ManifestName, string(read(t, third.dir, ManifestName)))
			if _, err := OpenNext(t.Context(), two, first); !errors.Is(err, ErrOtherModel) {
				t.Errorf("beside a model that they do not make: %v", err)
			}
		})
	}
}

func read(t *testing.T, dir, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return b
}
