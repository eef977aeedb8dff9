package schema

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto/job"
)

type generator func(r *rand.Rand, i int) []any

func drawn(columns string, n int, row generator) Tables {
	r := rand.New(rand.NewPCG(7, 8))
	return table(strings.Fields(columns), n, func(i int) (texts []string) {
		for _, v := range row(r, i) {
			texts = append(texts, fmt.Sprint(v))
		}
		return texts
	})
}

// jobFor returns the text of a valid job for the label y.
func jobFor(t *testing.T, tables Tables, o Options) string {
	t.Helper()
	o.Label, o.Data.Format, o.Data.Train = "y", job.FormatCSV, []string{"a.csv"}
	tables.Train.Estimated = int64(len(tables.Train.Rows))
	d, err := New(tables, o)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := job.Parse("job.yaml", d.YAML("a"), nil); err != nil {
		t.Fatal(err)
	}
	return string(d.YAML("a"))
}

// expect matches regular expressions. One that starts with ! must not match.
func expect(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, p := range patterns {
		if pattern, not := strings.CutPrefix(p, "!"); regexp.MustCompile(pattern).MatchString(text) == not {
			t.Errorf("want %s in\n%s", p, text)
		}
	}
}

func either(is bool, yes, no any) any { return map[bool]any{true: yes, false: no}[is] }

func day(n int) string { return time.Date(2024, 1, 1+n, 0, 0, 0, 0, time.UTC).Format(time.DateOnly) }

func clicks() Tables {
	return drawn("y user item price w", 3000, func(r *rand.Rand, _ int) []any {
		item := r.IntN(60)
		return []any{flag(r.IntN(100) < item), fmt.Sprint("u", r.IntN(300)), fmt.Sprint("i", item), r.Float64(), 1 + r.IntN(3)}
	})
}

func TestChangesThatLeaveTheJobAlone(t *testing.T) {
	t.Parallel()
	o := Options{Data: job.Data{Weight: "w"}}
	want := jobFor(t, clicks(), o)
	expect(t, want, "weight: w", "item_rate", "!name: w", "!warning|question")
	for name, change := range map[string]func(row []string) [][]string{
		"small weights":       func(row []string) [][]string { return [][]string{append(row[:4], row[4]+"e-9")} },
		"no weight":           func(row []string) [][]string { return [][]string{row, {"1", "bot", row[2], "-5", "0"}} },
		"copies":              func(row []string) [][]string { return [][]string{row, row} },
		"copies of positives": func(row []string) [][]string { return slices.Repeat([][]string{row}, 1+2*int(number(row[0]))) },
	} {
		changed := clicks()
		changed.Train.Rows = nil
		for _, row := range clicks().Train.Rows {
			changed.Train.Rows = append(changed.Train.Rows, change(row)...)
		}
		got := jobFor(t, changed, o)
		if !strings.HasSuffix(got, want[strings.Index(want, "spec:"):]) || strings.Contains(got, "warning") {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
		}
	}
}

func TestWeightsAndGroups(t *testing.T) {
	t.Parallel()
	expect(t, jobFor(t, clicks(), Options{Data: job.Data{Group: "user"}}), "0.1, group: user}", "  group: user", "!name: user", `question: "w" .*--weight w\. .*--type w=numeric`)
	expect(t, jobFor(t, clicks(), Options{Data: job.Data{Group: "user"}, Types: map[string]string{"user": typeCategorical}}), "name: user")
	light := drawn("y item w", 4000, func(r *rand.Rand, i int) []any { // only records that hardly count depend on the item
		item := r.IntN(60)
		return []any{either(i%2 == 0, item%2, r.IntN(2)), fmt.Sprint("i", item), either(i%2 == 0, 0.001, 1)}
	})
	expect(t, jobFor(t, light, Options{}), "item_rate")
	expect(t, jobFor(t, light, Options{Data: job.Data{Weight: "w"}}), "!item_rate")
	for weight, want := range map[string]string{"item": "a weight is a finite number", "y": "one role", "z": `names the column "z"`} {
		_, err := New(light, Options{Label: "y", Data: job.Data{Weight: weight}})
		expect(t, fmt.Sprint(err), want)
	}
}

func TestWhatTheJobSaysOfItsData(t *testing.T) {
	t.Parallel()
	history := func(pad string, left bool) generator {
		return func(r *rand.Rand, i int) []any {
			events := slices.Repeat([]string{pad}, 12)
			for k := range 1 + r.IntN(12) {
				events[k] = fmt.Sprint(1 + r.IntN(40))
			}
			if left {
				slices.Reverse(events)
			}
			return []any{i % 2, 1 + r.IntN(40), either(left, strings.Join(events, "|"), "["+strings.Join(events, ",")+"]")}
		}
	}
	price := func(odd string) generator {
		return func(r *rand.Rand, i int) []any { return []any{i % 2, either(i == 9, odd, r.IntN(900))} }
	}
	for _, c := range []struct {
		name, columns, want string // want has patterns, separated by semicolons
		row                 generator
	}{
		{"natural repeats", "y user item title", "!warning|question", func(r *rand.Rand, _ int) []any {
			item := r.IntN(40)
			return []any{flag(r.IntN(60) < item), r.IntN(50), item, fmt.Sprint("t", item)}
		}},
		{"one time of 0", "y timestamp a", "holdout: {column: timestamp", func(r *rand.Rand, i int) []any {
			return []any{r.IntN(2), either(i == 700, 0, 1_700_000_000+900*i), i % 7}
		}},
		{"ids like Unix times", "y advertiser a", "name: advertiser;!column: advertiser", func(r *rand.Rand, i int) []any {
			id := r.IntN(200)
			return []any{flag(r.IntN(250) < id), 1_200_000_000 + 1_234_567*id, i % 7}
		}},
		{"amount of positives", "y a paid", "left out: paid: it gives", func(r *rand.Rand, i int) []any {
			return []any{i % 2, r.Float64(), float64(i%2) * r.Float64()}
		}},
		{"perfect measurement", "y petal", `question: "petal" predicts.*--type petal=drop.*--type petal=numeric;name: petal`, func(r *rand.Rand, i int) []any { return []any{i % 2, 30*(i%2) + r.IntN(20)} }},
		{"strong measurement", "y petal", "!warning|question;name: petal", func(r *rand.Rand, i int) []any { return []any{i % 3, float64(3*(i%3)) + r.NormFloat64()} }},
		{"renamed classes", "y a code", "left out: code", func(r *rand.Rand, i int) []any { return []any{i % 3, r.Float64(), 7 * (i % 3)} }},
		{"one class", "y reason", `question: "reason" tells exactly when "y" is "2"`, func(r *rand.Rand, i int) []any { return []any{i % 4, either(i%4 == 2, r.IntN(5), "")} }},
		{"logarithm", "y log", `question: "log" predicts`, func(r *rand.Rand, _ int) []any { v := r.NormFloat64(); return []any{math.Exp(v), v} }},
		{"difference", "y fare total", `question: "total" and "fare"`, func(r *rand.Rand, _ int) []any {
			fare, tip := 3*r.Float64(), r.Float64()
			return []any{tip, fare, fare + tip}
		}},
		{"later date", "y closed due a", `!name: closed_age;column: due`, func(r *rand.Rand, i int) []any {
			due := r.IntN(700)
			return []any{i % 2, day(due + 1 + i%2*(1+r.IntN(9))), day(due), i % 7}
		}},
		{"drift between low classes", "y a date", "name: date,", func(r *rand.Rand, i int) []any {
			return []any{either(i%2 == 0, i/1000, 2+r.IntN(2)), r.Float64(), day(i / 10)}
		}},
		{"drift among large amounts", "y a date", "name: date,", func(r *rand.Rand, i int) []any {
			return []any{i % 2 * (2000 + i/800*1500 + r.IntN(500)), r.Float64(), day(i / 10)}
		}},
		{"placeholders", "y a", `question: "y" has outliers such as -9999 in 40 of`, func(r *rand.Rand, i int) []any { return []any{either(i%50 == 0, -9999, 50*r.ExpFloat64()), i % 7} }},
		{"long tail", "y a", "!warning|question", func(r *rand.Rand, i int) []any { return []any{either(i%5 > 0, 0, math.Exp(r.NormFloat64())), i % 7} }},
		{"lost digits", "y a", "float32", func(r *rand.Rand, i int) []any { return []any{1_700_000_000 + r.IntN(90), i % 7} }},
		{"class names", "y a", `classes: \[Low, NA, None, "a,b", low\];only in case;no label.*"NULL"`, func(_ *rand.Rand, i int) []any {
			return []any{strings.Fields("None NA Low low a,b NULL")[i%6], i % 7}
		}},
		{"infinity", "y price", `price, type: numeric;missing: .*"-inf";warning`, price("-inf")},
		{"one currency sign", "y price", `price, type: numeric;warning.*\$5`, price("$5")},
		{"one decimal comma", "y price", `decimal: ",";!warning`, price("1,5")},
		{"currency signs", "y price", `price, type: numeric, .*forms: "amount:€";!warning`, func(r *rand.Rand, i int) []any { return []any{i % 2, fmt.Sprint(r.IntN(90), " €")} }},
		{"totals", "y a", "question: .*last record.*totals;!positive_label", func(_ *rand.Rand, i int) []any { return []any{either(i == 1999, 999, i%2), i % 7} }},
		{"day numbers", "y date", "day numbers;date, type: numeric;holdout: {column: date;!warning", func(_ *rand.Rand, i int) []any { return []any{i % 2, 46000 + i/50*7} }},
		{"some day numbers", "y date", `question: "date" has dates, but.*"46000"`, func(_ *rand.Rand, i int) []any { return []any{i % 2, either(i < 9, 46000, day(i/10))} }},
		{"int8 vectors", "y v one", "name: v, size: 4, transform: standard;name: one", func(r *rand.Rand, i int) []any {
			return []any{i % 2, []int8{int8(r.Int()), int8(r.Int()), int8(r.Int()), int8(r.Int())}, 1}
		}},
		{"zeros on the right", "y item hist_item", `padding: "0"`, history("0", false)},
		{"tokens on the left", "y item hist_item", `padding: "<pad>"`, history("<pad>", true)},
		{"nulls", "y item hist_item", "sequence;!padd", history("null", false)},
		{"padded list", "y item tags", `tags seems to be padded with "-1"`, history("-1", false)},
	} {
		t.Run(c.name, func(t *testing.T) {
			expect(t, jobFor(t, drawn(c.columns, 2000, c.row), Options{}), strings.Split(c.want, ";")...)
		})
	}
}

func TestEveryLabelJudgesTheColumns(t *testing.T) {
	t.Parallel()
	tables := drawn("y late date refund", 2000, func(r *rand.Rand, i int) []any {
		late := flag(r.IntN(2000) < i)
		return []any{either(i%3 == 0, r.IntN(2), ""), late, day(i / 10), late}
	})
	o := Options{MoreLabels: []string{"late"}}
	expect(t, jobFor(t, tables, o), "name: date,", "left out: refund", "1333 of the 2000 .* no label")
	o.Types = map[string]string{"refund": typeCategorical}
	expect(t, jobFor(t, tables, o), "name: refund", "!question")
}

func TestClassesComeFromAllSplits(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, classes := range map[string]string{"train": "a 1 1.0 None b", "valid": "a c NULL", "test": "d 1.00"} {
		all := strings.Fields(classes)
		if err := os.WriteFile(name+".csv", []byte(lines("flag,label,city\n", func(i int) string { return fmt.Sprint(",", all[i%len(all)], ",c", i%7) })), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	text, err := draftAndOpen(t, job.Data{Rules: job.RulesDefault, Root: ".", Train: []string{"train.csv"}, Valid: []string{"valid.csv"}, Test: []string{"test.csv"}})
	if err != nil {
		t.Fatal(err)
	}
	expect(t, text, `classes: \["1", None, a, b, c, d\]`, `lack: "c", "d"`)
}
