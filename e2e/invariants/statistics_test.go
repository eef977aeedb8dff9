//go:build linux

package invariants

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/ipc"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// checkCounts compares the last table of a run's artifact with the users in the files.
func checkCounts(t *testing.T, run *process.Run, files ...string) {
	t.Helper()
	run.Result(process.Limit)
	read := func(name string) []byte {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	byUser := map[string]embedding.Tally{}
	for _, file := range files {
		for _, line := range strings.Fields(string(read(file)))[1:] {
			values := strings.Split(line, ",")
			for _, user := range []string{values[0], "all"} {
				label, was := float64(values[2][0]-'0'), byUser[user]
				byUser[user] = embedding.Tally{Negatives: was.Negatives + 1 - label, Positives: was.Positives + label}
			}
		}
	}
	var got, want []string
	for _, tally := range byUser {
		want = append(want, fmt.Sprint(tally))
	}
	tables, _ := filepath.Glob(filepath.Join(run.Workdir, "artifact", "table-*.arrow")) // the pattern is valid
	table, err := ipc.NewFileReader(bytes.NewReader(read(slices.Max(tables))))
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	for i := range table.NumRecords() {
		rec, err := table.Record(i)
		if err != nil {
			t.Fatal(err)
		}
		for row := range slices.Chunk(rec.Column(1).(*array.FixedSizeList).ListValues().(*array.Float32).Float32Values(), embedding.CounterWidth) {
			got = append(got, fmt.Sprint(embedding.TallyOf(row)))
		}
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Errorf("the model has the counts\n%v, the files\n%v", got, want)
	}
}

func TestStatisticsCountEveryDayOnce(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	days := []string{clicks(t, 1, 2000, "u", 0), clicks(t, 2, 1000, "u", 100), clicks(t, 3, 1000, "u", 200)}
	train := func(day int, args ...string) *process.Run {
		return withDefaults(t, days[day], append(args, "--set", "spec.data.fields=[{name: user, statistic: target}, {name: item}]",
			"--set", "spec.train.epochs=2", "--set", "spec.data.valid=["+days[2]+"]")...)
	}
	first := train(0, "--set", "spec.search={strategy: uniform, budget: {fraction: 0.5}, retrain_from: supernet}")
	checkCounts(t, first, days[0])
	checkCounts(t, train(0, "--set", "spec.search={strategy: uniform, budget: {fraction: 0.5}, retrain_from: init}"), days[0])
	second := train(1, "--from", first.Workdir, "--shards", "3")
	checkCounts(t, second, days[:2]...)
	if output := storedResult(t, second); strings.Contains(output, "warm start: ") || !strings.Contains(output, "training never met: user 2") {
		t.Errorf("a quarter of the users is new, and the job is the same:\n%s", output)
	}
	checkCounts(t, train(2, "--from", filepath.Join(second.Workdir, "artifact"), "--fail-on-gate=false"), days...)
}
