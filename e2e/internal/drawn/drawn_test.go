package drawn

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// A choice with a typo would be refused in every job, and never be tested.
func TestEveryChoiceIsDrawn(t *testing.T) {
	tier.CI(t)
	var seen []string
	for n := range 200 {
		j := &Job{Number: n, File: "job.yaml"}
		j.draw()
		seen = append(seen, j.Sets...)
	}
	for _, choices := range features {
		for _, set := range slices.Concat(choices...) {
			if !slices.Contains(seen, set) {
				t.Errorf("no job has %s", set)
			}
		}
	}
}
