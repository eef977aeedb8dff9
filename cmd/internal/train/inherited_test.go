package train

import (
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto"
)

func TestInheritedNamesAreEscapedAndWrapped(t *testing.T) {
	parts := slices.Repeat([]*proto.Inherited{{Name: "user\x1b[2J\n embedding", Taken: "continues"}}, inheritedNamed)
	lines := inheritedLines(parts)
	for _, line := range lines {
		if len(line) > 78 || strings.ContainsAny(line, "\x1b\n") {
			t.Errorf("the line %q is too long, or has a control character", line)
		}
	}
	if got := strings.Count(strings.Join(lines, ""), "embedding"); got != len(parts) {
		t.Errorf("%q names %d of %d parts", lines, got, len(parts))
	}
}

func TestOnlyPartsThatLoseWeightsAreWorthALine(t *testing.T) {
	for taken, kept := range map[string]bool{"continues": true, "weights are kept, the optimizer starts afresh": true, "new": false,
		"4 of 8 weights are kept, the others and the optimizer start afresh": false} {
		if keepsWeights(&proto.Inherited{Taken: taken}) != kept {
			t.Errorf("a part of which it says %q: kept is %v", taken, !kept)
		}
	}
}
