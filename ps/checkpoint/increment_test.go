package checkpoint

import (
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"testing"
)

// extend writes a checkpoint whose second shard is incremental to that of another.
func extend(t *testing.T, b Bucket, before *Manifest) *Manifest {
	t.Helper()
	m := commit(t, b, before.Step+1)
	var err error
	if m.Files[1].Bases, err = before.BasesOf(m.Files[1], ""); err != nil {
		t.Fatal(err)
	}
	if err := Commit(t.Context(), b, m); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestBasesStayWhileTheyAreNeeded(t *testing.T) {
	inBucket, _ := s3(t)
	for _, location := range []string{t.TempDir(), inBucket} {
		ctx := t.Context()
		b, err := Open(ctx, location)
		if err != nil {
			t.Fatal(err)
		}
		first := commit(t, b, 1)
		second := extend(t, b, first)
		third := extend(t, b, second)
		other := commit(t, b, 4)
		own, err := Open(ctx, Join(location, third.Name()))
		if err != nil {
			t.Fatal(err)
		}
		read := func() error {
			return ReadChain(ctx, own, third.Files[1], func(files []io.Reader) error {
				text, err := io.ReadAll(io.MultiReader(files...))
				if len(text) != 3*11 {
					t.Errorf("the chain has %q", text)
				}
				return err
			})
		}
		if err := errors.Join(Retire(ctx, b, first.Name()), Retire(ctx, b, second.Name()), Present(ctx, b, third), read()); err != nil {
			t.Fatal(err)
		}
		if all, err := List(ctx, b); err != nil || len(all) != 2 || len(names(t, b)) != 2+3+3 {
			t.Errorf("%d checkpoints in the files %v: %v", len(all), names(t, b), err)
		}
		if err := b.Delete(ctx, path.Join(second.Name(), "shard-1")); err != nil {
			t.Fatal(err)
		}
		if present, err := Present(ctx, b, third), read(); !errors.Is(present, ErrDamaged) || !errors.Is(err, ErrDamaged) {
			t.Errorf("without a base: %v; %v", present, err)
		}
		err = Retire(ctx, b, third.Name())
		if left := names(t, b); err != nil || slices.ContainsFunc(left, func(n string) bool { return !strings.HasPrefix(n, other.Name()) }) {
			t.Errorf("the files %v are left: %v", left, err)
		}
	}
}

func TestReadingEndsWithItsContext(t *testing.T) {
	b := directory(t.TempDir())
	m := commit(t, b, 1)
	ctx, cancel := context.WithCancel(t.Context())
	f := m.Files[0]
	f.Name = m.Name() + "/" + f.Name
	r, err := OpenFile(ctx, b, f)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	cancel()
	if _, err := io.ReadAll(r); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestAFullCheckpointIsDueNowAndThen(t *testing.T) {
	for increment, want := range map[int64]int{1: basesMax, 100: 5} {
		m, n := &Manifest{Files: []File{{Bytes: 1000}}}, 0
		for ; m.Extensible(); n++ {
			m = &Manifest{Files: []File{{Bytes: increment, Bases: m.Files[0].chain("")}}}
		}
		if n != want {
			t.Errorf("%d increments of %d bytes, want %d", n, increment, want)
		}
	}
}

func TestBasesLieBelowTheBaseDirectory(t *testing.T) {
	for _, name := range []string{"", "../../x", "/a/b", "a/../b", "a/b"} {
		if (File{Bases: []Base{{Name: name}}}).checkBases() == nil {
			t.Errorf("%q is accepted", name)
		}
	}
}
