package source

import (
	"maps"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestEveryFormatOfFilesOpens(t *testing.T) {
	known := job.FormatNames(job.Format.Files)
	if opened := slices.Sorted(maps.Keys(Formats)); !slices.Equal(opened, slices.Sorted(slices.Values(known))) {
		t.Errorf("jobs know %v, and there are openers of %v", known, opened)
	}
}
