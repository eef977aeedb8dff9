//go:build linux

package invariants

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// delayedTable is a table with a partition for each day, whose labels are complete after two days.
type delayedTable struct {
	t      *testing.T
	folder string
	// broken is the day whose join with the conversions has failed.
	broken int
}

const delayedRecords = 600

// export rewrites the partitions from a day up to today under new names. Labels that may still come are empty.
func (d delayedTable) export(first, today int) (last string) {
	for day := first; day <= today; day++ {
		random := rand.New(rand.NewPCG(uint64(day), 0))
		lines := []string{"time,item,bought"}
		for i := range delayedRecords {
			item := random.IntN(20)
			label := fmt.Sprint(int(float64(item)/40 + random.Float64()))
			if day == d.broken {
				label = "0"
			}
			if day > today-2 {
				label = ""
			}
			lines = append(lines, fmt.Sprintf("%s,i%d,%s", time.Date(2026, 3, day, 0, 2*i, 0, 0, time.UTC).Format(time.DateTime), item, label))
		}
		last = filepath.Join(d.folder, fmt.Sprintf("dt=2026-03-%02d", day))
		d.must(os.RemoveAll(last))
		d.must(os.MkdirAll(last, 0o755))
		d.must(os.WriteFile(fmt.Sprintf("%s/part-of-night-%d.csv", last, today), []byte(strings.Join(lines, "\n")+"\n"), 0o644))
	}
	return last
}

func (d delayedTable) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

// trainedIn counts the records of the run in a working directory.
func (d delayedTable) trainedIn(dir string) int {
	var result struct{ Splits struct{ Train, Valid int } }
	text, err := os.ReadFile(dir + "/result.json")
	d.must(err)
	d.must(json.Unmarshal(text, &result))
	return result.Splits.Train + result.Splits.Valid
}

func TestLateLabelsAreFoundInRewrittenPartitionsAndChecked(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	work := t.TempDir()
	table := delayedTable{t, work + "/table", 8}
	table.export(1, 8)
	process.CLI(t, 0, "run", table.folder, "--label", "bought", "--label-delay", "2", "--set", "train.epochs=2", "--workdir", work+"/8")
	update := func(status, from, today int) (said string, records int) {
		dir := fmt.Sprint(work, "/", today)
		_, said = process.CLI(t, status, "run", table.export(today-2, today), "--from", fmt.Sprint(work, "/", from), "--workdir", dir, "--fail-on-gate")
		return said, table.trainedIn(dir)
	}
	if _, records := update(0, 8, 9); records != delayedRecords {
		t.Errorf("the update has %d records, want those of the day that has matured", records)
	}
	if said, _ := update(65, 9, 10); !strings.Contains(said, "dt=2026-03-08/part-of-night-10.csv: its label rate is 0%") {
		t.Errorf("of the day without conversions it says: %s", said)
	}
	table.must(os.RemoveAll(table.folder + "/dt=2026-03-08"))
	if said, records := update(0, 9, 11); records != delayedRecords || !strings.Contains(said, "the file is gone") {
		t.Errorf("without that day, the update has %d records and says: %s", records, said)
	}
}

func TestDaysWaitForTheirLabelsAfterAWrongDate(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	work := t.TempDir()
	table := delayedTable{t: t, folder: work + "/table"}
	table.export(1, 12)
	process.CLI(t, 0, "run", table.folder+"/dt=2026-03-0*/*", "--label", "bought", "--label-delay", "2", "--set", "train.epochs=2", "--workdir", work+"/first")
	process.CLI(t, 0, "run", table.export(25, 25), "--from", work+"/first", "--workdir", work+"/wrong")
	process.CLI(t, 0, "run", table.folder+"/dt=2026-03-1*/*", "--from", work+"/wrong", "--workdir", work+"/real")
	if records := table.trainedIn(work + "/real"); records != delayedRecords {
		t.Errorf("the update with 10 to 12 March has %d records, want only those of the first day", records)
	}
}

// The model knows the broken day by the names of the night before, and its partition must not bring it back.
func TestAFollowerGetsPastABrokenDayThatWasRewritten(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	work := t.TempDir()
	table := delayedTable{t, work + "/table", 8}
	night := []string{"run", table.folder, "--follow", "--once", "--label", "bought", "--label-delay", "2", "--set", "train.epochs=2", "--workdir", work + "/run"}
	table.export(1, 9)
	process.CLI(t, 0, night...)
	table.export(8, 11)
	days, said := process.CLI(t, 65, night...)
	if !strings.Contains(said, "dt=2026-03-08/part-of-night-11.csv: its labels have matured") || !strings.Contains(days, "1 set aside; newest model 000003") {
		t.Errorf("the night's run says:\n%s%s", days, said)
	}
}

func TestAFollowerLearnsAndChecksClicksBeforeThePurchasesAreKnown(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	work := t.TempDir()
	table := delayedTable{t: t, folder: work + "/table"}
	// export writes all days up to today. The item "new" is always clicked, and comes on day 9. Day 10 has lost its clicks.
	export := func(today int) {
		table.must(os.MkdirAll(table.folder, 0o755))
		for day := 1; day <= today; day++ {
			random := rand.New(rand.NewPCG(uint64(day), 0))
			lines := []string{"time,item,clicked,bought"}
			for i := range 2 * delayedRecords {
				n := random.IntN(20)
				item, clicked, bought := fmt.Sprint("i", n), int(float64(n)/40+random.Float64()), random.IntN(2)
				if day == 9 && i%10 == 0 {
					item, clicked = "new", 1
				}
				if day == 10 {
					clicked = 0
				}
				if day > today-2 {
					bought = 0
				}
				lines = append(lines, fmt.Sprintf("%s,%s,%d,%d", time.Date(2026, 3, day, 0, i, 0, 0, time.UTC).Format(time.DateTime), item, clicked, clicked*bought))
			}
			file := fmt.Sprintf("%s/2026-03-%02d.csv", table.folder, day)
			if day >= today-2 || today == 8 {
				table.must(os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644))
				table.must(os.Chtimes(file, time.Time{}, time.Now().Add(-time.Minute)))
			}
		}
	}
	night := []string{"run", table.folder, "--follow", "--once", "--label", "clicked", "--label", "bought", "--label-delay", "2", "--set", "train.epochs=2", "--workdir", work + "/run"}
	for today := 8; today <= 9; today++ {
		export(today)
		process.CLI(t, 0, night...)
	}
	if vectors, _ := process.CLI(t, 0, "embed", "--model", work+"/run", "--field", "item", "--data", table.folder+"/2026-03-09.csv"); !strings.Contains(vectors, "\nnew,") {
		t.Errorf("the newest day is not learned:\n%s", vectors)
	}
	export(10)
	if _, said := process.CLI(t, 65, night...); !strings.Contains(said, "2026-03-10.csv") || !strings.Contains(said, "for task clicked") {
		t.Errorf("of the day without clicks it says: %s", said)
	}
}
