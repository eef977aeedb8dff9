package artifact

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/ps/checkpoint"
)

func TestWithdrawnModelStaysWithdrawn(t *testing.T) {
	for kind, place := range places(t) {
		t.Run(kind, func(t *testing.T) {
			ctx := t.Context()
			after := func(err error, newest, canary string) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
				if got, err := Newest(ctx, place); got != newest || err != nil {
					t.Errorf("the pointer names %s, %v, want %s", got, err, newest)
				}
				for location, want := range map[string]string{place: newest, checkpoint.Join(place, NewestName): newest, checkpoint.Join(place, "canary"): canary} {
					at, err := Locate(ctx, location)
					if _, got := checkpoint.Split(at, 1); got != want || err != nil {
						t.Errorf("%s stands for %s, %v, want %s", location, got, err, want)
					}
				}
			}
			for _, name := range []string{"9", "10", "11", "12"} {
				put(t, place, name+"/"+ManifestName, "{}")
			}
			after(errors.Join(setNewest(ctx, place, "11"), SetLabel(ctx, place, "canary", "11")), "11", "11")
			after(Withdraw(ctx, place, "11", "10"), "10", "10")
			after(setNewest(ctx, place, "11"), "10", "10") // as a follower does after a restart
			after(Withdraw(ctx, place, "10", "9"), "9", "9")
			after(setNewest(ctx, place, "12"), "12", "9")
			if got, err := Earlier(ctx, place, "12"); !slices.Equal(got, []string{"9"}) || err != nil {
				t.Errorf("before 12 are %v, %v", got, err)
			}
			after(Restore(ctx, place, "11"), "12", "11")
			after(Withdraw(ctx, place, "12", "11"), "11", "11")
			after(Restore(ctx, place, "12"), "12", "11")
			if at, err := PublishedAt(ctx, checkpoint.Join(place, "12")); err != nil || time.Since(at).Abs() > time.Hour {
				t.Errorf("published at %v, %v", at, err)
			}
		})
	}
}

// TestLinkByHandDoesNotUndoAWithdrawal, however it spells the model.
func TestLinkByHandDoesNotUndoAWithdrawal(t *testing.T) {
	place := t.TempDir()
	put(t, place, "good/"+ManifestName, "{}")
	put(t, place, "bad/"+ManifestName, "{}")
	put(t, place, WithdrawnDir+"/bad", "good")
	pointer := filepath.Join(place, NewestName)
	for _, target := range []string{"bad", "./bad/", filepath.Join(place, "bad")} {
		if err := errors.Join(os.RemoveAll(pointer), os.Symlink(target, pointer)); err != nil {
			t.Fatal(err)
		}
		for _, location := range []string{place, pointer} {
			if at, err := Locate(t.Context(), location); filepath.Base(at) != "good" || err != nil {
				t.Errorf("with a link to %s, %s stands for %s, %v", target, location, at, err)
			}
		}
	}
	put(t, place, WithdrawnDir+"/good", "bad")
	if _, err := Locate(t.Context(), place); err == nil || !strings.Contains(err.Error(), "fathom store restore") {
		t.Errorf("models that replace each other: %v", err)
	}
}

func TestBadLabelsAreRefused(t *testing.T) {
	place := t.TempDir()
	for _, text := range []string{"", "null", "[]", `{"7": "1"}`, `{"newest": "1"}`, `{"stable": "../1"}`} {
		put(t, place, LabelsName, text)
		if _, err := Labels(t.Context(), place); err == nil || !strings.Contains(err.Error(), LabelsName) {
			t.Errorf("%q: %v", text, err)
		}
	}
}
