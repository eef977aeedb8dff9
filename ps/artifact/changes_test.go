package artifact

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/shard"
)

// opened writes a model and opens it.
func opened(t interface {
	Fatal(...any)
	Helper()
}, ctx testing.TB, m *made, about About) *Artifact {
	t.Helper()
	dir := filepath.Join(ctx.TempDir(), "artifact")
	if _, err := Write(ctx.Context(), dir, about, m); err != nil {
		t.Fatal(err)
	}
	a, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	ctx.Cleanup(func() { a.Close() })
	return a
}

// sameFiles wants two directories to have the same files, byte for byte.
func sameFiles(t interface {
	Fatal(...any)
	Errorf(string, ...any)
	Helper()
}, got, want string) {
	t.Helper()
	all, err := os.ReadDir(want)
	if err != nil {
		t.Fatal(err)
	}
	if others, err := os.ReadDir(got); err != nil || len(others) != len(all) {
		t.Errorf("%d files, want %d; error %v", len(others), len(all), err)
	}
	for _, f := range all {
		a, errA := os.ReadFile(filepath.Join(got, f.Name()))
		b, errB := os.ReadFile(filepath.Join(want, f.Name()))
		if errA != nil || errB != nil || !slices.Equal(a, b) {
			t.Errorf("%s differs: errors %v, %v", f.Name(), errA, errB)
		}
	}
}

// TestChangesMakeTheNextModel: whatever came, left and changed, the changes make the artifact that a
// whole export writes, and no row is in them that is the same in both.
func TestChangesMakeTheNextModel(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		some := rapid.SliceOfDistinct(rapid.Uint64Range(0, 60), func(k uint64) uint64 { return k })
		model := func(label string) (*made, About) {
			m, about := madeModel(0, 1)
			m.shards = [][]shard.Key{nil}
			for _, k := range some.Draw(r, label) {
				m.shards[0] = append(m.shards[0], shard.Key(k))
			}
			slices.Sort(m.shards[0])
			if label == "now" && rapid.Bool().Draw(r, "other width") {
				m.head.Schema.Tables[1].Columns[0].Width = 2
			}
			about.Precision = rapid.SampledFrom([]string{"", embedding.F8, embedding.Int4}).Draw(r, label+"'s precision")
			return m, about
		}
		before, aboutBefore := model("before")
		now, aboutNow := model("now")
		changed := rapid.SliceOfDistinct(rapid.SampledFrom(append(slices.Clone(now.shards[0]), 1)), func(k shard.Key) shard.Key { return k }).Draw(r, "changed")
		slices.Sort(changed)
		now.changed = changed
		now.dense[0][0] = 7
		a, b := opened(r, t, before, aboutBefore), opened(r, t, now, aboutNow)
		dir := t.TempDir()
		c, err := WriteChanges(t.Context(), filepath.Join(dir, "changes"), a, b)
		if err != nil {
			r.Fatal(err)
		}
		if got, err := ReadChanges(filepath.Join(dir, "changes")); err != nil || cmp.Diff(c, got) != "" {
			r.Fatalf("read back: error %v\n%s", err, cmp.Diff(c, got))
		}
		if _, err := ApplyChanges(t.Context(), filepath.Join(dir, "next"), a, filepath.Join(dir, "changes")); err != nil {
			r.Fatal(err)
		}
		sameFiles(r, filepath.Join(dir, "next"), b.dir)

		stay, rows := 0, int64(0)
		for _, k := range now.shards[0] {
			if slices.Contains(before.shards[0], k) {
				stay++
			}
			if !slices.Contains(before.shards[0], k) || slices.Contains(changed, k) {
				rows++
			}
		}
		if aboutBefore.Precision == aboutNow.Precision && (c.Tables[0].Rows != rows || c.Tables[0].Gone != int64(len(before.shards[0])-stay)) {
			r.Errorf("%d rows and %d keys, want %d and %d", c.Tables[0].Rows, c.Tables[0].Gone, rows, len(before.shards[0])-stay)
		}
	})
}

// TestChangesOfAnotherModel are refused, and so are damaged ones; nothing is left behind.
func TestChangesOfAnotherModel(t *testing.T) {
	m, about := madeModel(40, 1)
	before := opened(t, t, m, about)
	m.changed = []shard.Key{6, 9}
	now := opened(t, t, m, about)
	dir := t.TempDir()
	changes := filepath.Join(dir, "changes")
	if _, err := WriteChanges(t.Context(), changes, before, now); err != nil {
		t.Fatal(err)
	}
	if _, err := ApplyChanges(t.Context(), filepath.Join(dir, "next"), now, changes); !errors.Is(err, ErrOtherModel) {
		t.Errorf("applied to another model: %v", err)
	}
	if _, err := Open(changes); !errors.Is(err, ErrNone) || !strings.Contains(err.Error(), "apply them") {
		t.Errorf("opened as a model: %v", err)
	}
	for _, name := range []string{"table-0000.arrow", "gone-0001.arrow", "dense.safetensors", ChangesName} {
		path := filepath.Join(changes, name)
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		damaged := slices.Clone(b)
		damaged[len(b)/2] ^= 4
		if err := os.WriteFile(path, damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := ApplyChanges(t.Context(), filepath.Join(dir, "next"), before, changes); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s is damaged: %v", name, err)
		}
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
		t.Errorf("left behind: %v, error %v", left, err)
	}
}

// BenchmarkChanges compares and joins models of which a twentieth of the rows differs.
func BenchmarkChanges(b *testing.B) {
	const keys = 200_000
	m, about := madeModel(keys, 1)
	before := opened(b, b, m, about)
	m.changed = make([]shard.Key, keys/20)
	for i := range m.changed {
		m.changed[i] = shard.Key(60 * i)
	}
	now := opened(b, b, m, about)
	var size int64
	for b.Loop() {
		dir := b.TempDir()
		c, err := WriteChanges(b.Context(), filepath.Join(dir, "changes"), before, now)
		if err == nil {
			_, err = ApplyChanges(b.Context(), filepath.Join(dir, "next"), before, filepath.Join(dir, "changes"))
		}
		if err != nil {
			b.Fatal(err)
		}
		size = c.Bytes()
	}
	b.ReportMetric(float64(size)/float64(before.Manifest.Tables[0].File.Bytes+before.Manifest.Tables[1].File.Bytes), "of_the_artifact")
	b.ReportMetric(2*keys*float64(b.N)/b.Elapsed().Seconds(), "rows/s")
}
