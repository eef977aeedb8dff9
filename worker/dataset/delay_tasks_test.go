package dataset

import (
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
)

const delayedPerDay = 2000

// delayedDays returns records whose column id numbers them. Their purchases are known once they are three days old.
func delayedDays(first, last, today int) string {
	lines := []string{"time,id,click,purchase"}
	for id := first * delayedPerDay; id < (last+1)*delayedPerDay; id++ {
		click, purchase := 0, 0
		if id%3 == 0 {
			click = 1
		}
		if id%6 == 0 && id/delayedPerDay <= today-3 {
			purchase = 1
		}
		lines = append(lines, fmt.Sprintf("%d,%d,%d,%d", 1767225600+id*86400/delayedPerDay, id, click, purchase))
	}
	return strings.Join(lines, "\n") + "\n"
}

func TestClicksAreLearnedAtOnceAndPurchasesLaterEachOnce(t *testing.T) {
	const days = 12
	for name, c := range map[string]struct {
		file  func(today int) (name string, first int)
		named bool // the first job is one of an earlier release, and the updates name the late task
	}{
		"a file for each day":   {file: func(today int) (string, int) { return fmt.Sprint(today, ".csv"), today }},
		"a growing export":      {file: func(today int) (string, int) { return fmt.Sprint(today, ".csv"), 0 }},
		"one file that grows":   {file: func(int) (string, int) { return "7.csv", 0 }},
		"after a job that held": {file: func(today int) (string, int) { return fmt.Sprint(today, ".csv"), today }, named: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			var clicks, purchases [days * delayedPerDay]int
			var w job.DelayWindow
			spans := map[string][2]int{}
			for today := 7; today < days; today++ {
				file, first := c.file(today)
				d := job.Data{Format: job.FormatCSV, Root: dir, Train: []string{file}, Fields: []job.Field{{Name: "id", Type: "numeric"}},
					Tasks: []job.Task{{Name: "click"}, {Name: "purchase"}}, LabelDelay: &job.LabelDelay{Days: 3, Column: "time", Window: w}}
				if today == 7 {
					first = 0
				}
				if c.named && today == 7 {
					d.LabelDelay.Tasks = []string{"click", "purchase"}
				} else if c.named {
					d.LabelDelay.Tasks = []string{"purchase"}
				}
				spans[file] = [2]int{first, today}
				for name, span := range spans {
					write(t, dir, name, delayedDays(span[0], span[1], today))
				}
				d, err := WithHoldoutBound(t.Context(), d)
				if err != nil {
					t.Fatal(err)
				}
				set, err := Open(t.Context(), d, slog.New(slog.DiscardHandler))
				if err != nil {
					t.Fatal(err)
				}
				var b Batch
				train, _ := set.Split("train")
				if err := train.Read(t.Context(), &b, 0, train.Rows()); err != nil {
					t.Fatal(err)
				}
				for r := range b.N {
					id, y := int(b.Weights[b.Offsets[r]]), b.Truth(r, r+1)
					if y[0] == y[0] {
						clicks[id]++
					}
					if y[1] == y[1] {
						purchases[id]++
					}
					if y[1] == 1 && y[0] != 1 && math.Float32bits(y[0]) != model.LearnedPositive {
						t.Fatalf("day %d does not know that record %d was clicked", today, id)
					}
					if y[1] == 0 && id%6 == 0 {
						t.Fatalf("day %d learns that record %d has no purchase", today, id)
					}
				}
				if err := set.Close(); err != nil {
					t.Fatal(err)
				}
				was := d.LabelDelay.Window
				w = job.DelayWindow{Of: "hash", From: was.Until, Earlier: was.Waiting, Prompt: was.Prompt, PromptFrom: was.PromptUntil}
			}
			const unsampled = 10 // the newest time is that of a sample
			for task, counts := range map[string][]int{"click": clicks[:len(clicks)-unsampled], "purchase": purchases[:(days-3)*delayedPerDay-unsampled]} {
				if at := slices.IndexFunc(counts, func(n int) bool { return n != 1 }); at >= 0 {
					t.Errorf("the %s of record %d is learned %d times", task, at, counts[at])
				}
			}
		})
	}
}
