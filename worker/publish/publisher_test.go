package publish

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/artifact/artifacttest"
	"github.com/fathom-train/fathom/worker/report"
)

// placeWith makes a place whose models have these results, with a checkpoint each; nil is a model of somebody else's.
func placeWith(t *testing.T, results ...*report.Result) string {
	t.Helper()
	place := t.TempDir()
	touch := func(folder string) string {
		dir := filepath.Join(place, folder)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "manifest.json"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	for i, r := range results {
		dir := touch(modelName(uint64(i + 1)))
		if r == nil {
			continue
		}
		r.Checkpoints = &report.Checkpoints{Newest: &report.Checkpoint{Location: touch("checkpoints/" + r.ModelHash + "/7")}}
		if err := report.WriteFile(filepath.Join(dir, report.ResultFile), r); err != nil {
			t.Fatal(err)
		}
	}
	return place
}

func result(hash string) *report.Result { return &report.Result{Job: "clicks", ModelHash: hash} }

// TestOnlyTheLastModelKeepsItsNumber when it is published again: an earlier one has to become the newest.
func TestOnlyTheLastModelKeepsItsNumber(t *testing.T) {
	place := placeWith(t, result("a"), result("b"))
	for hash, want := range map[string]string{"a": "000003", "b": "000002", "c": "000003"} {
		if got, err := nameFor(t.Context(), place, result(hash), nil); err != nil || got != want {
			t.Errorf("model %s is to be %s, %v, want %s", hash, got, err, want)
		}
	}
}

func TestOldModelsGoWithTheirCheckpointsOnlyWhenAsked(t *testing.T) {
	for keep, want := range map[int][]string{
		0: {"000001", "000002", "000003", "checkpoints/b/7", "checkpoints/c/7"},
		1: {"000001", "000003", "checkpoints/c/7"},
	} {
		place := placeWith(t, nil, result("b"), result("c"))
		if err := new(Publisher).prune(t.Context(), place, keep); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, folder := range []string{"000001", "000002", "000003", "checkpoints/b/7", "checkpoints/c/7"} {
			if _, err := os.Stat(filepath.Join(place, folder)); err == nil {
				got = append(got, folder)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("with %d to keep, %v are left, want %v", keep, got, want)
		}
	}
}

// TestPruningSparesModelsInUse: the current one, labelled ones, and as many good ones as were asked for.
func TestPruningSparesModelsInUse(t *testing.T) {
	ctx := t.Context()
	place := placeWith(t, result("a"), result("b"), result("c"), result("d"), result("e"), result("f"))
	if err := errors.Join(artifacttest.SetNewest(ctx, place, "000006"), artifact.SetLabel(ctx, place, "stable", "000001"), withdrawLater(ctx, artifact.Line{Store: place}, "000004"),
		new(Publisher).prune(ctx, place, 2)); err != nil {
		t.Fatal(err)
	}
	if got, err := artifact.Models(ctx, place); err != nil || !slices.Equal(got, []string{"000001", "000003", "000004", "000005", "000006"}) {
		t.Errorf("%v are left, %v", got, err)
	}
	for _, name := range []string{"000001", "000004"} {
		if err := New(0, false).Remove(ctx, place, name); !errors.Is(err, follower.ErrModelInUse) {
			t.Errorf("a follower deletes %s: %v", name, err)
		}
	}
	if err := os.RemoveAll(filepath.Join(place, "000006")); err != nil {
		t.Fatal(err)
	}
	if got, err := nameFor(ctx, place, result("g"), nil); got != "000007" || err != nil {
		t.Errorf("the next model is to be %s, %v: it would count as withdrawn", got, err)
	}
}
