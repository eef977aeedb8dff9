//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// timed returns the records of a day in March, each with its time in front.
func timed(day, n int, spoil func(*click, *rand.Rand)) (lines []string) {
	for i, line := range strings.Split(strings.TrimSpace(impressions(day, n, spoil)), "\n") {
		second := i * 86400 / n
		lines = append(lines, fmt.Sprintf("2026-03-%02d %02d:%02d:%02d,%s\n", day, second/3600, second/60%60, second%60, line))
	}
	return lines
}

// writeParts deals some records out to so many files, whose names begin with a prefix.
func writeParts(t *testing.T, prefix string, lines []string, parts int) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(prefix), 0o700); err != nil {
		t.Fatal(err)
	}
	for part := range parts {
		text := []byte("time,label,user,item,price\n")
		for i := part; i < len(lines); i += parts {
			text = append(text, lines[i]...)
		}
		if err := os.WriteFile(fmt.Sprintf("%s%05d.csv", prefix, part), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// followedDay is an entry of a follower's history.
type followedDay struct {
	Records   int
	LabelRate float64 `json:"label_rate"`
	AUC       float64
	Outcome   string
	Why       string
}

func followedDays(t *testing.T, workdir string) []followedDay {
	t.Helper()
	var f struct{ Days []followedDay }
	stdout, _ := cli(t, 0, "follow", workdir, "-o", "json")
	if err := json.Unmarshal([]byte(stdout), &f); err != nil {
		t.Fatal(err)
	}
	return f.Days
}

// guessedFields returns the lines of a guessed job that have its fields and its holdout, without their comments.
func guessedFields(t *testing.T, workdir string) (lines []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(workdir, "job.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if line, _, _ = strings.Cut(line, " #"); strings.Contains(line, "{name:") || strings.Contains(line, "holdout:") {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}

// The same days come in one file each, in folders of some parts, and in thousands of files in one folder.
func TestTheCutIntoFilesDoesNotMatter(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	const history = 5
	later := []struct {
		records int
		spoil   func(*click, *rand.Rand)
	}{{3000, nil}, {3000, noClicks}, {3000, shuffled}, {600, nil}, {3000, nil}}
	r := rand.New(rand.NewPCG(1, 0))
	cuts := []struct {
		prefix string
		parts  func() int
	}{
		{"2026-03-%02d-", func() int { return 1 }},
		{"2026-03-%02d/part-", func() int { return 1 + r.IntN(40) }},
		{"write%02d-part-", func() int { return 500 }},
	}
	root := t.TempDir()
	workdirs := make([]string, len(cuts))
	t.Run("follow", func(t *testing.T) {
		for i, cut := range cuts {
			workdirs[i] = filepath.Join(root, fmt.Sprint(i), "run")
			table := filepath.Join(filepath.Dir(workdirs[i]), "table")
			parts := make([]int, history+len(later)+1)
			for day := range parts {
				parts[day] = cut.parts()
			}
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				t.Parallel()
				night := []string{"run", table, "--follow", "--once", "--workdir", workdirs[i], "--workers", "1", "--shards", "1", "--set", "updates.retrain_share=0"}
				for day := 1; day <= history; day++ {
					writeParts(t, filepath.Join(table, fmt.Sprintf(cut.prefix, day)), timed(day, 3000, nil), parts[day])
				}
				cli(t, 0, night...)
				for k, d := range later {
					day := history + 1 + k
					writeParts(t, filepath.Join(table, fmt.Sprintf(cut.prefix, day)), timed(day, d.records, d.spoil), parts[day])
				}
				cli(t, 65, night...)
			})
		}
	})
	if t.Failed() {
		return
	}
	want := followedDays(t, workdirs[0])
	var outcomes []string
	for _, d := range want[history:] {
		outcomes = append(outcomes, d.Outcome)
	}
	if got := strings.Join(outcomes, " "); got != "published held_back held_back unusual published" {
		t.Fatalf("the outcomes are %s", got)
	}
	for _, workdir := range workdirs[1:] {
		if got, want := guessedFields(t, workdir), guessedFields(t, workdirs[0]); len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("the guesses are %q, and with whole days %q", got, want)
		}
		alike := func(a, b followedDay) bool {
			return a.Records == b.Records && a.LabelRate == b.LabelRate && a.Outcome == b.Outcome && math.Abs(a.AUC-b.AUC) < 0.01
		}
		if got := followedDays(t, workdir); !slices.EqualFunc(got, want, alike) {
			t.Errorf("the days are\n%+v\nand with whole days\n%+v", got, want)
		}
	}
}

// One file has the whole table, and is written anew every night.
func TestAFollowerLearnsOnlyTheNewDaysOfAnExport(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	table, workdir := t.TempDir(), filepath.Join(t.TempDir(), "run")
	var lines []string
	for day := 1; day <= 7; day++ {
		lines = append(lines, timed(day, 2000, nil)...)
		if day >= 6 {
			writeParts(t, filepath.Join(table, "all"), lines, 1)
			cli(t, 0, "run", table, "--follow", "--once", "--workdir", workdir, "--workers", "1", "--shards", "1")
		}
	}
	days := followedDays(t, workdir)
	if last := days[len(days)-1]; last.Records != 2000 || last.Outcome != "published" || last.AUC < 0.75 {
		t.Errorf("the days are %+v", days)
	}
}
