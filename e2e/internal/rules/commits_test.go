package rules

import (
	"strconv"
	"strings"
	"testing"
)

// linesWithoutBody is the largest change that a subject alone can explain.
const linesWithoutBody = 200

func TestLargeCommitsSayWhy(t *testing.T) {
	for commit := range strings.FieldsSeq(git(t, "rev-list", "--no-merges", *since+"..HEAD")) {
		lines := changedLines(git(t, "show", "--numstat", "--format=", commit))
		body := git(t, "show", "--no-patch", "--format=%b", commit)
		if lines > linesWithoutBody && strings.TrimSpace(body) == "" {
			t.Errorf("commit %.8s changes %d lines: give its message a body that says why", commit, lines)
		}
	}
}

// changedLines adds up the output of git's --numstat, which has dashes for a binary file.
func changedLines(numstat string) (sum int) {
	for line := range strings.Lines(numstat) {
		for _, count := range strings.Fields(line)[:2] {
			if n, err := strconv.Atoi(count); err == nil {
				sum += n
			}
		}
	}
	return sum
}

func TestChangedLinesAreCounted(t *testing.T) {
	if got := changedLines("3\t1\ta.go\n-\t-\tpicture.png\n10\t0\t7 b.md\n"); got != 14 {
		t.Errorf("got %d, want 14", got)
	}
}
