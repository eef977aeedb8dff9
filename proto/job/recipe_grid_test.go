package job

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// gridSizes has a number of training records on each side of every threshold of the defaults.
var gridSizes = []int64{500, 20_000, 200_000, 499_999, 500_000, 1_000_001, 2_000_001, 3_000_000, 6_000_000, 10_000_000, 10_000_001, 20_000_001, 1_000_000_000}

const (
	gridWarm      = "from={model: m}"
	gridRandom    = "data.valid=null; data.holdout={valid: 0.1}"
	gridTimed     = "data.valid=null; data.holdout={column: time, valid_from: '100'}"
	gridRetrieval = "data.tasks=[{name: next, type: retrieval, item: [item]}]; data.catalog=[items.csv]"
	gridEvents    = gridRetrieval + "; data.valid=null; data.fields=[{name: item}, {name: hist_item, sequence: history, share: item}]; data.events={user: user, item: item, time: time}"
)

// gridKinds are kinds of job, each with its settings. The first is the one that the others are compared with.
var gridKinds = []struct{ name, sets string }{
	{"plain", ""},
	{"random holdout", gridRandom},
	{"holdout by time", gridTimed},
	{"no validation", "data.valid=null"},
	{"one epoch", "train.epochs=1"},
	{"twelve epochs", "train.epochs=12"},
	{"time order", "data.order=time"},
	{"warm start", gridWarm},
	{"warm start with a random holdout", gridWarm + "; " + gridRandom},
	{"warm start with a holdout by time", gridWarm + "; " + gridTimed},
	{"warm start without validation", gridWarm + "; data.valid=null"},
	{"warm start with new layers", "from={model: m, new_layers: true}"},
	{"warm start after ten million records", "from={model: m, records: {uncounted: 10000000}}"},
	{"warm start in time order", gridWarm + "; data.order=time"},
	{"retrieval", gridRetrieval},
	{"warm start of retrieval", gridWarm + "; " + gridRetrieval},
	{"event log", gridEvents},
	{"warm start of an event log", gridWarm + "; " + gridEvents},
	{"search", "search={}"},
	{"async", "train.mode=async"},
	{"groups", "data.group=user"},
	{"regression", "data.tasks=[{name: price, type: regression}]"},
	{"linear model", "model.name=lr"},
	{"batch normalization", "model.batch_norm=true"},
	{"Adam", "train.optimizer.name=adam"},
	{"Adagrad", "train.optimizer.name=adagrad"},
	{"scale rule", "train.scale_rule=lamb"},
	{"training budget", "budget.training=100MB"},
}

// gridJob parses a job with two ids and a small field.
func gridJob(t *testing.T, sets string) *Job {
	t.Helper()
	all := []string{withPlace, "spec.data.fields[2]={name: city}", "spec.train.final_stage={}"}
	for set := range strings.SplitSeq(sets, "; ") {
		if set != "" {
			all = append(all, "spec."+set)
		}
	}
	return mustParse(t, "f", bare, all...)
}

// gridFacts describes data in which half of the users occur only once.
func gridFacts(records int64) Facts {
	users := records/5 + 1
	return Facts{
		Records:   records,
		Positives: 0.25,
		Values:    map[string]int64{"user": users, "item": 1000, "city": 9},
		Rare:      map[string][]int64{"user": {users / 2, users / 8, users / 16, users / 32}},
	}
}

// isRuled reports whether a rule decides a setting, or the object that it is part of.
func isRuled(path string) bool {
	return slices.ContainsFunc(recipe, func(r defaultRule) bool { return path == r.path || strings.HasPrefix(path, r.path+".") })
}

// shownValue returns the JSON of a setting as a reader should see it.
func shownValue(path, value string) string {
	value = strings.ReplaceAll(value, `"`, "")
	if value == "" || value == "false" || value == "0" && path != autoDepth || value == "f32" && path == autoCompute {
		return "off"
	}
	return value
}

// gridRows returns each setting that a rule decides with its values for gridSizes, and one digest of all those jobs.
func gridRows(open *Job) (rows map[string][]string, digest []byte) {
	rows = map[string][]string{}
	sum := sha256.New()
	for i, records := range gridSizes {
		j := open.Resolve(gridFacts(records))
		sum.Write([]byte(j.Digest()))
		for path, value := range leaves(j).values {
			path = strings.TrimPrefix(path, "spec.")
			if !isRuled(path) || shownValue(path, value) == "off" {
				continue
			}
			if rows[path] == nil {
				rows[path] = slices.Repeat([]string{"off"}, len(gridSizes))
			}
			rows[path][i] = shownValue(path, value)
		}
	}
	return rows, sum.Sum(nil)
}

// gridLine lists the values of a setting, each with the size from which it applies.
func gridLine(path string, values []string) string {
	if values == nil {
		values = []string{"off"}
	}
	line := fmt.Sprintf("  %s: %s", path, values[0])
	for i := 1; i < len(values); i++ {
		if values[i] != values[i-1] {
			line += fmt.Sprintf(" | %s: %s", gridSize(gridSizes[i]), values[i])
		}
	}
	return line + "\n"
}

// gridSize writes 500000 as 500k, and 2000001 as >2M.
func gridSize(records int64) string {
	switch {
	case records%1000 == 1:
		return ">" + gridSize(records-1)
	case records%1000 == 999:
		return "<" + gridSize(records+1)
	case records%1_000_000 == 0:
		return fmt.Sprint(records/1_000_000, "M")
	case records%1000 == 0:
		return fmt.Sprint(records/1000, "k")
	}
	return fmt.Sprint(records)
}

// A change of a default shows as a diff of testdata/defaults.golden.
func TestTheDefaultsOfEachKindAndSize(t *testing.T) {
	var b strings.Builder
	b.WriteString("# The settings that the defaults give to each kind of job. `go test ./proto/job -update` rewrites this file.\n")
	b.WriteString("# A line has the value for the fewest training records, and then each size at which it changes.\n")
	b.WriteString("# A kind lists only the settings in which it differs from the plain job. Its digest covers all settings at all sizes.\n# Sizes:")
	for _, records := range gridSizes {
		b.WriteString(" " + gridSize(records))
	}
	b.WriteString("\n")
	var plain map[string][]string
	for _, kind := range gridKinds {
		rows, digest := gridRows(gridJob(t, kind.sets))
		fmt.Fprintf(&b, "\n%s (digest %x)\n", kind.name, digest[:6])
		paths := slices.AppendSeq(slices.Collect(maps.Keys(rows)), maps.Keys(plain))
		slices.Sort(paths)
		for _, path := range slices.Compact(paths) {
			if !slices.Equal(rows[path], plain[path]) {
				b.WriteString(gridLine(path, rows[path]))
			}
		}
		if plain == nil {
			plain = rows
		}
	}
	const file = "testdata/defaults.golden"
	if *update {
		if err := os.WriteFile(file, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(b.String(), "\n")); diff != "" {
		t.Errorf("the defaults have changed, and -update rewrites %s (-want +got):\n%s", file, diff)
	}
}
