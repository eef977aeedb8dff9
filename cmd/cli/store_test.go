package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/ps/artifact/artifacttest"
	"github.com/fathom-train/fathom/worker/trained"
)

func TestStoreIsRolledBackAndLabelled(t *testing.T) {
	t.Parallel()
	names, rows := clicks(3, 20)
	store, scores := t.TempDir(), map[string]string{}
	var data string
	for n := 1; n <= 4; n++ {
		var model string
		model, data = untrainedModel(t, names, rows, fmt.Sprintf("spec.train.seed=%d", n))
		_, scores[fmt.Sprint(n)], _ = command(t, nil, "predict", "--model", model, "--data", data)
		if err := os.Rename(model, filepath.Join(store, fmt.Sprintf("%06d", n))); err != nil {
			t.Fatal(err)
		}
	}
	if err := artifacttest.SetNewest(t.Context(), store, "000004"); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(filepath.Join(store, "000002", "table-0000.arrow"), 100); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ args, current, stable, refusal string }{
		{args: "label stable 3", current: "4", stable: "3"},
		{args: "back 4", current: "3", stable: "3"},
		{args: "back 4", current: "3", stable: "3"},
		{args: "back", current: "1", stable: "1"}, // 2 is damaged
		{args: "back", refusal: "no usable version before 000001"},
		{args: "label canary 4", refusal: "is withdrawn"},
		{args: "label 7 1", refusal: "is not a label"},
		{args: "unlabel canary", refusal: `no label "canary"`},
		{args: "restore 9", refusal: `no version "9"`},
		{args: "restore 000004", current: "4", stable: "1"},
	} {
		args := strings.Fields(c.args)
		code, out, errs := command(t, nil, append([]string{"store", args[0], store, "-o", "json"}, args[1:]...)...)
		if c.refusal != "" {
			if code != app.ExitInput || !strings.Contains(errs, c.refusal) {
				t.Errorf("%s: exit %d, %s", c.args, code, errs)
			}
			continue
		}
		var listed struct{ Versions []trained.Version }
		if err := json.Unmarshal([]byte(out), &listed); err != nil || len(listed.Versions) != 4 {
			t.Fatalf("%s: %s%s", c.args, out, errs)
		}
		for _, v := range listed.Versions {
			if n := trained.VersionOf(v.Name); v.Current != (n == c.current) || (len(v.Labels) > 0) != (n == c.stable) {
				t.Errorf("%s: %+v", c.args, v)
			}
		}
		for location, want := range map[string]string{store: c.current, filepath.Join(store, "stable"): c.stable} {
			if _, got, errs := command(t, nil, "predict", "--model", location, "--data", data); got != scores[want] || got == "" {
				t.Errorf("%s: predict does not use version %s for %s: %s", c.args, want, location, errs)
			}
			if from, err := trained.ResolveWarmStart(t.Context(), location); trained.VersionOf(filepath.Base(from.Artifact)) != want || err != nil {
				t.Errorf("%s: --from %s is %s, %v", c.args, location, from, err)
			}
		}
	}
	if code, _, errs := command(t, nil, "store", "list", filepath.Join(store, "000001")); code != app.ExitInput || !strings.Contains(errs, "single model") {
		t.Errorf("exit %d, %s", code, errs)
	}
}
