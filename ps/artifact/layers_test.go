package artifact

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
)

// layerOn stores, as the model of a name, the rows of m that differ from those of the model before, over that one.
func layerOn(t *testing.T, place, name, before string, m *made, about About, changed, gone []shard.Key) {
	t.Helper()
	since, err := ManifestAt(t.Context(), checkpoint.Join(place, before))
	if err != nil {
		t.Fatal(err)
	}
	rows, dir := *m, filepath.Join(t.TempDir(), "rows")
	rows.shards = [][]shard.Key{changed}
	manifest, err := Write(t.Context(), dir, about, &rows)
	if err != nil {
		t.Fatal(err)
	}
	n := int64(len(m.shards[0]))
	inc := &increment{name: before, since: since, rows: []int64{n, n}, gone: [][]shard.Key{gone, gone}}
	manifest.Format = formatIncremental
	for at := range manifest.Tables {
		err = errors.Join(err, inc.layer(dir, at, &manifest.Tables[at], about.PrecisionOf(at)))
	}
	if err := errors.Join(err, manifest.writeTo(dir), Store(t.Context(), dir, checkpoint.Join(place, name))); err != nil {
		t.Fatal(err)
	}
}

// sameModel compares look-ups, and the bytes of a whole copy.
func sameModel(t *testing.T, got, want *Artifact) {
	t.Helper()
	var keys []shard.Key
	for k := range shard.Key(100) {
		keys = append(keys, k)
	}
	pull := func(a *Artifact) (rows client.Rows, has []bool) {
		rows = client.Rows{Width: 8, Keys: keys, Values: make([]float32, 8*len(keys))}
		has, err := a.Has(0, keys)
		if err := errors.Join(err, a.Pull(t.Context(), 0, []client.Rows{rows}, nil)); err != nil {
			t.Fatal(err)
		}
		return rows, has
	}
	gotRows, gotHas := pull(got)
	if rows, has := pull(want); !slices.Equal(gotRows.Values, rows.Values) || !slices.Equal(gotHas, has) {
		t.Errorf("the layers have %v, want %v", gotRows.Values, rows.Values)
	}
	whole, err := got.whole(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer whole.Close()
	if d := cmp.Diff(want.Manifest, whole.Manifest); d != "" {
		t.Error(d)
	}
}

func TestLayersMakeTheModel(t *testing.T) {
	for kind, place := range places(t) {
		t.Run(kind, func(t *testing.T) {
			ctx := t.Context()
			m, about := madeModel(20_000, 1) // the keys 0, 3, 6 and so on
			about.Precision = "int8 f32"
			if err := Store(ctx, opened(t, t, m, about).dir, checkpoint.Join(place, "1")); err != nil {
				t.Fatal(err)
			}
			first, err := OpenAt(ctx, checkpoint.Join(place, "1"))
			if err != nil {
				t.Fatal(err)
			}
			change := func(name, before string, changed, gone []shard.Key) {
				m.changed = slices.Sorted(slices.Values(append(m.changed, changed...)))
				keys := slices.DeleteFunc(m.shards[0], func(k shard.Key) bool { return slices.Contains(gone, k) })
				m.shards[0] = slices.Compact(slices.Sorted(slices.Values(append(keys, changed...))))
				layerOn(t, place, name, before, m, about, changed, gone)
			}
			change("2", "1", []shard.Key{3, 4, 5, 70_000}, []shard.Key{0, 6, 9})
			change("3", "2", nil, nil)
			change("4", "3", []shard.Key{6, 12}, []shard.Key{4, 12, 15, 17}) // 12 has left and come back
			want := opened(t, t, m, about)

			if err := errors.Join(Remove(ctx, place, "1"), Remove(ctx, place, "2"), Remove(ctx, place, "3")); err != nil {
				t.Fatal(err)
			}
			if names, err := Models(ctx, place); err != nil || !slices.Equal(names, []string{"4"}) {
				t.Errorf("the models %v: %v", names, err)
			}
			last := checkpoint.Join(place, "4")
			a, err := OpenAt(ctx, last)
			if err != nil {
				t.Fatal(err)
			}
			defer a.Close()
			sameModel(t, a, want)

			// Who has the base open does not read it again.
			b, err := checkpoint.Open(ctx, place)
			if err != nil {
				t.Fatal(err)
			}
			if err := b.Delete(ctx, "1/table-0000.arrow"); err != nil {
				t.Fatal(err)
			}
			next, err := OpenNext(ctx, last, first)
			if err := errors.Join(err, first.Close()); err != nil {
				t.Fatal(err)
			}
			defer next.Close()
			sameModel(t, next, want)
			if _, err := OpenAt(ctx, last); !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "needs 1/table-0000.arrow") {
				t.Errorf("without its base: %v", err)
			}

			err = Remove(ctx, place, "4")
			if left, _ := b.List(ctx, ""); len(left) > 0 || err != nil {
				t.Errorf("the files %v are left: %v", left, err)
			}
			if left, _ := os.ReadDir(localPath(place)); len(left) > 0 {
				t.Errorf("the folders %v are left", left)
			}
		})
	}
}

func TestLayersLieInTheStore(t *testing.T) {
	file := File{Name: "f"}
	for _, base := range []Layer{{File: file}, {Model: "..", File: file}, {Model: "a/b", File: file}, {Model: "a", File: File{Name: "../f"}}, {Model: "a", File: file, Rows: -1}} {
		if (Table{File: file, Layers: []Layer{{File: file}, base}}).checkLayers() == nil {
			t.Errorf("%+v is accepted", base)
		}
	}
}
