package drawn

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// A choice with a typo would be refused in every job, and never be tested.
func TestEveryChoiceIsDrawn(t *testing.T) {
	tier.CI(t)
	missing := slices.Concat(slices.Concat(features...)...)
	for n := 0; n < 200 && len(missing) > 0; n++ {
		j := &Job{Number: n, File: "job.yaml"}
		j.draw()
		missing = slices.DeleteFunc(missing, func(set string) bool { return slices.Contains(j.Sets, set) })
	}
	if len(missing) > 0 {
		t.Errorf("no job has %q", missing)
	}
}
