package artifact

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
)

// indexedKeys gives the first table of madeModel an index, and not the second.
const indexedKeys = 120_001

func writeMade(t *testing.T, keys int, precision string) (*made, *Manifest, string) {
	t.Helper()
	m, about := madeModel(keys, 1)
	about.Precision = precision
	dir := filepath.Join(t.TempDir(), "artifact")
	manifest, err := Write(t.Context(), dir, about, m)
	if err != nil {
		t.Fatal(err)
	}
	return m, manifest, dir
}

func scan(t *testing.T, a *Artifact) error {
	return a.Scan(t.Context(), 0, func([]shard.Key, []float32) error { return nil })
}

func TestALazyArtifactHasTheSameRows(t *testing.T) {
	for precision, keys := range map[string]int{"": indexedKeys, "int4": 3 * indexedKeys} {
		_, manifest, dir := writeMade(t, keys, precision)
		whole, err := Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		defer whole.Close()
		lazy, err := OpenLazily(t.Context(), dir)
		if err != nil {
			t.Fatal(err)
		}
		defer lazy.Close()
		if lazy.tables[0].pages == nil || manifest.Tables[0].File.Index.Bytes > manifest.Tables[0].File.Bytes/500 {
			t.Fatalf("the file is %+v", manifest.Tables[0].File)
		}
		// The Arrow library has found the places of the other one.
		if d := cmp.Diff(whole.tables[0].last, lazy.tables[0].last); d != "" {
			t.Error(d)
		}
		for i, want := range whole.tables[0].places {
			if got := lazy.tables[0].places[i]; got.rows != want.rows || !slices.Equal(got.offsets, want.offsets) {
				t.Fatalf("record batch %d is at %+v, want %+v", i, got, want)
			}
		}
	}
}

// Whichever byte is damaged, a reader gets the right row or an error.
func TestALazyArtifactVerifiesWhatItReads(t *testing.T) {
	_, manifest, dir := writeMade(t, indexedKeys, "")
	of := manifest.Tables[0].File
	f, err := os.OpenFile(filepath.Join(dir, of.Name), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	flip := func(at int64) {
		b := make([]byte, 1)
		_, readErr := f.ReadAt(b, at)
		b[0] ^= 0x10
		if _, err := f.WriteAt(b, at); err != nil || readErr != nil {
			t.Fatal(err, readErr)
		}
	}
	for at := int64(1003); at < of.Index.Offset; at += of.Index.Offset / 23 {
		flip(at)
		a, err := OpenLazily(t.Context(), dir)
		if err != nil {
			t.Fatalf("opening has read byte %d: %v", at, err)
		}
		refused, row := 0, make([]float32, 8)
		for k := shard.Key(0); k < 3*indexedKeys; k += 3 {
			err := a.Pull(t.Context(), 0, []client.Rows{{Width: 8, Keys: []shard.Key{k}, Values: row}}, nil)
			if errors.Is(err, ErrDamaged) {
				refused++
			} else if err != nil || !slices.Equal(row, rowOf(0, k, 8)) {
				t.Fatalf("with damage at byte %d, key %d reads %v: %v", at, k, row, err)
			}
		}
		if err := scan(t, a); refused == 0 || refused > indexedKeys/20 || !errors.Is(err, ErrDamaged) {
			t.Errorf("with damage at byte %d, %d rows are refused, and a scan ends with %v", at, refused, err)
		}
		if err := a.Close(); err != nil {
			t.Fatal(err)
		}
		flip(at)
	}
	flip(of.Index.Offset + 100)
	if _, err := OpenLazily(t.Context(), dir); !errors.Is(err, ErrDamaged) {
		t.Errorf("a damaged index: %v", err)
	}
}

func TestTheSizeOfAnArtifactFollowsFromItsRows(t *testing.T) {
	for _, precision := range []string{"", "int4"} {
		_, empty, _ := writeMade(t, 0, precision)
		for _, keys := range []int{1, 6553, 2 * 6553, 3 * indexedKeys} {
			_, want, _ := writeMade(t, keys, precision)
			got, err := empty.WithRows([]int64{int64(keys), int64(keys)})
			if err != nil {
				t.Fatal(err)
			}
			ignored := cmp.FilterPath(func(p cmp.Path) bool { return p.Last().String() == ".SHA256" }, cmp.Ignore())
			if d := cmp.Diff(want, got, ignored); d != "" {
				t.Errorf("%d rows in %q:\n%s", keys, precision, d)
			}
		}
	}
}

func TestShardsThatAreReadSideBySideGiveTheSameFiles(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(6))
	_, want, _ := writeMade(t, 20_000, "")
	for _, fail := range []error{nil, errors.New("a shard is unreadable")} {
		m, about := madeModel(20_000, 9)
		m.shards[4], m.shards[5] = append(m.shards[4], m.shards[5]...), nil
		m.head.Concurrent, m.fail = true, fail
		above := t.TempDir()
		got, err := write(t.Context(), filepath.Join(above, "artifact"), about, m, 1<<16)
		if left, _ := os.ReadDir(above); !errors.Is(err, fail) || fail != nil && len(left) > 0 {
			t.Fatalf("error %v, want %v; it has left %v", err, fail, left)
		}
		if d := cmp.Diff(want, got); d != "" && fail == nil {
			t.Error(d)
		}
	}
}
