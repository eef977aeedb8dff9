package checkpoint

import (
	"errors"
	"path"
	"slices"
	"testing"
)

func TestAPinnedCheckpointStaysWithItsBases(t *testing.T) {
	ctx := t.Context()
	b, err := Open(ctx, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	full := commit(t, b, 1)
	pinned := extend(t, b, full)
	needed := slices.DeleteFunc(names(t, b), func(name string) bool {
		return path.Dir(name) == full.Name() && name != pinned.Files[1].Bases[0].Name
	})
	if err := Pin(ctx, b, pinned.Name()); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(Retire(ctx, b, path.Dir(pinned.Name())), Delete(ctx, b, pinned.Name())); err != nil {
		t.Fatal(err)
	}
	left := slices.DeleteFunc(names(t, b), func(name string) bool { return path.Base(name) == pinName })
	if !slices.Equal(left, needed) {
		t.Errorf("the files are %v, want %v", left, needed)
	}
	if err := errors.Join(Unpin(ctx, b, pinned.Name()), Retire(ctx, b, pinned.Name())); err != nil {
		t.Fatal(err)
	}
	if left := names(t, b); len(left) > 0 {
		t.Errorf("without the pin, %v are left", left)
	}
}
