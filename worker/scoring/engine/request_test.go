package engine_test

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// TestListsOfTheContextAreBounded: a short request must not take gigabytes.
func TestListsOfTheContextAreBounded(t *testing.T) {
	const fields = 39
	var current engine.Current
	if err := current.Set(open(t, untrainedJob(t, fields, "{name: lr}"), 10)); err != nil {
		t.Fatal(err)
	}
	defer current.Set(nil)
	list := make([]request.Value, 64)
	for i := range list {
		list[i] = request.Int(int64(i))
	}
	for candidates, want := range map[int]string{100: "", 16384: "send fewer candidates"} {
		r := current.Request()
		r.N = candidates
		for column := range fields {
			if err := r.AddList(column, list, nil); err != nil {
				t.Fatal(err)
			}
		}
		_, err := r.Score(t.Context())
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%d candidates: %v, want %q", candidates, err, want)
		}
		r.Close()
	}
}
