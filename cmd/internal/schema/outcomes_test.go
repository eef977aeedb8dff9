package schema

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

// logWith returns a log with a time, and with more columns whose values come in turn.
func logWith(columns string, values ...string) string {
	text := "user_id,item_id,time," + columns + "\n"
	for i := range 600 {
		text += fmt.Sprintf("u%d,i%d,%d,%s\n", i%31, i%47, 1_700_000_000+3600*i, values[i%len(values)])
	}
	return text
}

// proposed returns the summary and the job for some files, or else the error.
func proposed(t *testing.T, o Options, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	short := &job.Job{Spec: job.Spec{Data: job.Data{Root: dir, Train: o.Data.Train}}}
	o.Data.Train = nil
	text, summary, err := Propose(t.Context(), short, o)
	if err != nil {
		return "refused: " + err.Error()
	}
	if _, err := job.Parse("job.yaml", text, nil); err != nil {
		t.Errorf("%v in\n%s", err, text)
	}
	return strings.Join(summary, "\n") + string(text)
}

// checkSaid wants texts in what was said, and those that begin with ! not.
func checkSaid(t *testing.T, name, said string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if unwanted, not := strings.CutPrefix(text, "!"); strings.Contains(said, unwanted) == not {
			t.Errorf("%s: want %q in\n%s", name, text, said)
		}
	}
}

func TestTwoActionsAreALabelOnlyIfOneIsANegation(t *testing.T) {
	for values, want := range map[string][]string{
		"view,view,purchase":       {"view: 1", "purchase: 1"},
		"opened,opened,not opened": {"opened: 1", "not opened: 0"},
	} {
		log := logWith("action", strings.Split(values, ",")...)
		said := proposed(t, Options{Events: true, Data: job.Data{Train: []string{"log.csv"}}}, map[string]string{"log.csv": log})
		checkSaid(t, values, strings.ReplaceAll(said, `"`, ""), want...)
	}
}

func TestNoColumnOfALogIsDroppedInSilence(t *testing.T) {
	events := Options{Events: true}
	var untimed, counted strings.Builder
	for i := range 600 {
		fmt.Fprintf(&untimed, "u%d,i%d,%d\n", i/20, i%47, 1+i*i%900)
		fmt.Fprintf(&counted, "u%d,i%d,%d\n", i/20, i%47, i)
	}
	for name, c := range map[string]struct {
		log  string
		o    Options
		want []string
	}{
		"label":           {logWith("clicked,device", "0,a", "0,b", "1,a"), events, []string{"action: clicked", `"0": 0`, `"1": 1`, "!hist_action", "left out device", "!warning"}},
		"words":           {logWith("liked", "No", "Yes"), events, []string{`"No": 0`, `"Yes": 1`}},
		"only clicks":     {logWith("clicked", "1", "", ""), events, []string{`"": 0`, `"1": 1`}},
		"counted clicks":  {logWith("clicks", "0", "0", "0", "1", "2"), events, []string{`"0": 0`, `"2": 1`}},
		"thumbs":          {logWith("rating", "like", "dislike"), events, []string{"like: 1", "dislike: never"}},
		"votes":           {logWith("feedback", "1", "-1", "2"), events, []string{`"-1": 0`, `"2": 1`}},
		"unnamed flag":    {logWith("read", "true", "false"), events, []string{"refused: ", "--label read --positive-label VALUE"}},
		"confirmed flag":  {logWith("read", "true", "false"), Options{Events: true, Label: "read"}, []string{`"false": 0`}},
		"flag and action": {logWith("event,promo", "view,0", "cart,1", "buy,1"), events, []string{"action: event", "left out promo: all events", "hist_action"}},
		"two labels":      {logWith("clicked,purchased", "0,0", "1,0", "1,1"), events, []string{"refused: both"}},
		"chosen label":    {logWith("clicked,purchased", "0,0", "1,0", "1,1"), Options{Events: true, Label: "purchased"}, []string{"action: purchased", "left out clicked"}},
		"all events":      {logWith("clicked", "0", "1"), Options{Events: true, Columns: map[string]string{"action": ""}}, []string{"!action:", "left out clicked"}},
		"rating":          {logWith("rating", "1", "3", "4", "5"), events, []string{"all ratings count", `--positive-label ">= 4"`, "!action:"}},
		"high ratings":    {logWith("rating", "1", "3.5", "4", "5"), Options{Events: true, Label: "rating", Positive: ">= 4"}, []string{`"3.5": 0`, `"4": 1`}},
		"no time":         {"user,artist,plays\n" + untimed.String(), Options{}, []string{"events: {user: user, item: artist}", "left out plays: an event counts the same", "repeats: false"}},
		"counter":         {"user,item,time\n" + counted.String(), Options{}, []string{"left out time: it counts as no time", "events: {user: user, item: item}"}},
		"longer name":     {strings.Replace(logWith("device", "a", "b", "c", "d", "e", "f"), "item_id", "clicked_item_id", 1), Options{}, []string{"item: clicked_item_id"}},
		"unknown names":   {"who,what,when\n" + counted.String(), Options{}, []string{"refused", "--events", "--column"}},
	} {
		c.o.Data.Train = []string{"log.csv"}
		checkSaid(t, name, proposed(t, c.o, map[string]string{"log.csv": c.log}), c.want...)
	}
}

func TestALogNeverTrainsOnTestFiles(t *testing.T) {
	log := logWith("event", "view", "cart", "buy")
	for name, c := range map[string]struct {
		files, named, want []string
	}{
		"folder":  {[]string{"d/train.csv", "d/valid.csv", "d/test.csv", "d/old.csv"}, []string{"d"}, []string{"train: [d/train.csv, d/valid.csv]", "--data d/test.csv --measure", "old.csv"}},
		"beside":  {[]string{"train.csv", "valid.csv", "test.csv"}, []string{"train.csv"}, []string{"train: [train.csv]", "left out valid.csv, test.csv"}},
		"pattern": {[]string{"d/may.csv", "d/test.csv"}, []string{"d/*.csv"}, []string{"train: [d/may.csv]", "--data d/test.csv"}},
		"below":   {[]string{"d/may/a.csv", "d/test/a.csv"}, []string{"d"}, []string{"train: [d/may/a.csv]", "--data d/test/a.csv"}},
		"alone":   {[]string{"test/ab-test.csv"}, []string{"test"}, []string{"train: [test]", "!--measure"}},
	} {
		files := map[string]string{}
		for _, file := range c.files {
			files[file] = log
		}
		for _, events := range []bool{false, true} {
			checkSaid(t, name, proposed(t, Options{Events: events, Data: job.Data{Train: slices.Clone(c.named)}}, files), c.want...)
		}
	}
}

func TestACatalogThatPassesCanBeRead(t *testing.T) {
	_, log, _ := strings.Cut(logWith("n", "1"), "\n")
	var items string
	for i := range 47 {
		items += fmt.Sprintf("i%d|%d|%d.5\n", i, i%3, i)
	}
	numbered := map[string]string{"user": "0", "item": "1", "time": "2"}
	for name, c := range map[string]struct {
		log, catalog string
		columns      map[string]string
		want         string
	}{
		"no headers":   {strings.ReplaceAll(log, ",", "\t"), items, numbered, `item: ["0", "1", "2"]`},
		"one header":   {logWith("n", "1"), items, nil, `item: ["0", "1", "2"]`},
		"other header": {log, "id|kind|price\n" + items, numbered, "item: [id, kind, price]"},
		"damaged":      {logWith("n", "1"), "id|kind|price\n" + items + "i47|a|b|c|d\n", nil, "a catalog cannot skip any"},
		"repeated":     {logWith("n", "1"), "id|kind|price\n" + items + "i3|1|2\n", nil, "list each item once"},
	} {
		o := Options{Events: true, Columns: c.columns, Data: job.Data{Train: []string{"log.csv"}, Catalog: []string{"items.csv"}}}
		checkSaid(t, name, proposed(t, o, map[string]string{"log.csv": c.log, "items.csv": c.catalog}), c.want)
	}
}
