package schema

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/preview"
)

// lines returns a header and 200 records; row returns what follows the label.
func lines(header string, row func(i int) string) string {
	var b strings.Builder
	for i := range 200 {
		fmt.Fprintf(&b, "%d%s\n", i%3/2, row(i))
	}
	return header + b.String()
}

// withRowNames returns a file whose records have their number, a label and a user.
func withRowNames(header, format string) string {
	for i := range 200 {
		header += "\n" + fmt.Sprintf(format, i+1, i%3/2, i%5)
	}
	return header
}

// TestJobsRunFromAnotherDirectory drafts jobs for files as programs write them, and opens their data.
func TestJobsRunFromAnotherDirectory(t *testing.T) {
	if err := dataset.SetCache(t.TempDir()); err != nil {
		t.Fatal(err)
	}
	user := func(i int) string { return fmt.Sprintf(",u%d", i%5) }
	var events strings.Builder
	for i := range 200 {
		fmt.Fprintf(&events, `{"label": %d, "device": {"os": "os%d"}, "vector": [0.%d5, 1], "history": [{"item": %d, "at": %d}], "likes": {"g%d": 2}}`+"\n", i%3/2, i%4, i, i%7, 1_800_000_000+i, i%10)
	}
	for name, c := range map[string]struct {
		text, encoding string
		want           []string // in the job, or in the error
	}{
		"lists as text": {text: lines("label,tags\n", func(i int) string { return []string{`,"['a', 'b']"`, ",['b']", ",[]", `,"[a, c]"`}[i%4] }), want: []string{"{name: tags, forms: list}"}},
		"decimal commas": {text: lines("label;price;lat\n", func(i int) string { return fmt.Sprintf(";%d,%02d;52.%03d", i%9, i%97, i) }),
			want: []string{`decimal: ","`, "{name: price, type: numeric, transform: quantile}", "left out: lat: beside decimal commas"}},
		"thousands":       {text: lines("label,user,n\n", func(i int) string { return user(i) + fmt.Sprintf(`,"1,%03d"`, i) }), want: []string{"left out: \"n\": its commas may separate thousands"}},
		"encoding":        {text: lines("label,city\n", func(i int) string { return []string{",\x93\x8c", ",\x91\xe5"}[i%2] }), encoding: "shift_jis", want: []string{"encoding: shift_jis"}},
		"Spark":           {text: lines("label,q\n", func(i int) string { return []string{`,"tv 55\""`, ",shoes"}[i%2] }), want: []string{"quotes: backslash"}},
		"title":           {text: lines("Report\n\nlabel;user;city\n", func(i int) string { return fmt.Sprintf(";u%d;c%d", i%5, i%2) }), want: []string{"{name: city}"}},
		"lists with bars": {text: lines("label,tags\n", func(i int) string { return fmt.Sprintf(",a%d|b%d|c%d", i%3, i%4, i%5) }), want: []string{`{name: tags, separator: "|", value_weight:`}},
		"ending comma":    {text: lines("label,user,\n", func(i int) string { return user(i) + "," }), want: []string{"{name: user}"}},
		"a name twice":    {text: lines("label,user,x,x\n", func(i int) string { return user(i) + ",1,2" }), want: []string{"left out: x: several columns have this name"}},
		"day first": {text: lines("label,user,date\n", func(i int) string { return user(i) + fmt.Sprintf(",%02d/04/2026", 1+i/20) }),
			want: []string{"date_order: dmy", `valid_from: "2026-04-09"`}},
		"year first": {text: lines("label,user,date\n", func(i int) string { return user(i) + fmt.Sprintf(",2026/4/%d", 1+i/10) }), want: []string{`valid_from: "2026-04-17"`}},
		"JSON": {text: events.String(), want: []string{"format: jsonl", "{name: device.os}", "{name: history.item}", "{name: likes, weights: plain, pooling: sum}  # lists of values with weights",
			`{name: vector.0, column: vector, key: "0"`, "left out: history.at: lists of times"}},
		"double colons": {text: lines("", func(i int) string { return "::u::x" }), want: []string{`error: `, `separated by "::"`}},
		"spaces":        {text: lines("label user\n", func(i int) string { return fmt.Sprint(" u", i%5) }), want: []string{`delimiter: " "`, "{name: user}  # 5 "}},
		"aligned": {text: lines("label   user  city\n", func(i int) string { return fmt.Sprintf(` %6d "New York %d" `, 1<<(i%5*3), i%2) }),
			want: []string{`delimiter: " "`, "{name: user}  # 5 ", "{name: city}  # 2 "}},
		"gaps between spaces": {text: lines("label user city\n", func(i int) string { return []string{"  c1", " u1 c2"}[i%2] }), want: []string{"{name: city}  # 2 "}},
		"row names":           {text: withRowNames(`"label" "user"`, `"r%d" %d "u%d"`), want: []string{"label: label", "{name: user}  # 5 "}},
		"row numbers":         {text: withRowNames("label\tuser", "%d\t%d\tu%d"), want: []string{"label: label", "{name: user}  # 5 "}},
		"no row names":        {text: withRowNames("n,label,user", "%d,%d,u%d,"), want: []string{"error: ", "the record has 4 columns, want 3"}},
		"a name is lacking":   {text: withRowNames("id,label", "%d,%d,u%d"), want: []string{"error: ", "the record has 3 columns, want 2"}},
		"unknown delimiter":   {text: lines("label~user\n", func(i int) string { return fmt.Sprint("~u", i%5) }), want: []string{"error: ", "no delimiter was found"}},
		"ragged":              {text: lines("label,user\n", func(i int) string { return user(i) + strings.Repeat(",x", i%2) }), want: []string{"error: ", "data:3: the record has 3 columns, want 2"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if err := os.WriteFile("data", []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			got, err := draftAndOpen(t, job.Data{Rules: job.RulesDefault, Root: ".", Train: []string{"data"}, Encoding: c.encoding})
			if err != nil && c.want[0] != "error: " {
				t.Fatalf("%v\n%s", err, got)
			} else if err != nil {
				got = "error: " + err.Error()
			}
			for _, want := range c.want {
				if !strings.Contains(got, want) {
					t.Errorf("no %q in\n%s", want, got)
				}
			}
		})
	}
}

func draftAndOpen(t *testing.T, d job.Data) (text string, err error) {
	made, err := Look(t.Context(), Options{Data: d})
	if err != nil {
		return "", err
	}
	dir := filepath.Join("jobs", "first")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	if err := made.WriteIn(dir); err != nil {
		return "", err
	}
	text = string(made.YAML("first"))
	j, err := job.Parse(filepath.Join(dir, "job.yaml"), []byte(text), nil)
	if err != nil {
		return text, err
	}
	s, err := dataset.Open(t.Context(), j.Spec.Data, slog.New(slog.DiscardHandler))
	if err != nil {
		return text, err
	}
	return text, s.Close()
}

func TestColumnsThatAreLeftOut(t *testing.T) {
	columns := []string{"label", "history"}
	for i := range job.FieldsMax {
		columns = append(columns, fmt.Sprint("c", i))
	}
	look := table(columns, 6, func(i int) []string {
		row := []string{fmt.Sprint(i % 2), fmt.Sprintf(`[{"item":"i%d","at":1800000000}]`, i)}
		for c := range job.FieldsMax {
			row = append(row, fmt.Sprint((c+i)%3))
		}
		return row
	})
	look.Train.Stored[1], look.Train.Unusable = "list<item: struct<item: utf8, at: int64>>", []preview.UnusableColumn{{Name: "grid", Why: "lists of lists"}}
	d, err := New(look, Options{Data: job.Data{Format: "parquet", Train: []string{"a"}}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := job.Parse("job.yaml", d.YAML("wide"), nil); err != nil {
		t.Error(err)
	}
	for _, want := range []string{"{name: history, column: history.item}", "left out: c4095: a job has at most 4096 fields", "left out: grid: lists of lists"} {
		if !strings.Contains(string(d.YAML("wide")), want) {
			t.Errorf("the job does not say %q", want)
		}
	}
}
