package dataset

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

func TestQuotedTSV(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][]string{
		"1\t\"tv 55\"\"\"\n0\t\"a\tb\"\n1\t\"two\nlines\"\n0\tplain\n": {`tv 55"`, "a\tb", "two\nlines", "plain"}, // pandas and DuckDB
		"1\t\"nike 42\"\n0\tplain\n":                                   {`"nike 42"`, "plain"},
		"1\t\"cheap\n0\ttv 55\" wide\n":                                {`"cheap`, `tv 55" wide`},
	} {
		s := mustOpen(t, "label\tq\n"+text, newest("tsv", job.Field{Name: "q"}))
		if !cmp.Equal(all(t, s, "train").Keys, keys("q", want...)) {
			t.Errorf("%q does not have the values %q", text, want)
		}
	}
	const mixed = "label\tq\n1\t\"a\"\"b\"\n0\t55\" wide\n"
	checkNotices(t, mustOpen(t, mixed, newest("tsv", job.Field{Name: "q"})), "train.txt:3: line 2 has a quoted value")
	for _, d := range []job.Data{{Rules: job.RulesNormal}, {Rules: job.RulesDefault, Quotes: job.QuotesNone}} {
		d.Format, d.Fields = "tsv", fields("q")
		if !cmp.Equal(all(t, mustOpen(t, "label\tq\n1\t\"a\"\"b\"\n", d), "train").Keys, keys("q", `"a""b"`)) {
			t.Errorf("rules %d with quotes %q remove quotes", d.Rules, d.Quotes)
		}
	}
}

func TestTitlesAreSkipped(t *testing.T) {
	t.Parallel()
	const table = "label,user,city\n1,a,x\n0,b,\n"
	d := newest("csv", fields("user", "city")...)
	want := mustOpen(t, table, d).Digest()
	for title, line := range map[string]int{"Campaign report,,\n,,\n": 3, "Report\nFrom:,2026-01-01\n\n": 4, "# made by a job, today\n": 2} {
		s := mustOpen(t, title+table, d)
		if s.Digest() != want {
			t.Errorf("%q changes the values", title)
		}
		checkNotices(t, s, fmt.Sprintf("train.txt:%d: this line has the names", line))
	}
	checkNotices(t, mustOpen(t, "label,user,city,,,\n1,a,x,b,c,d\n0,b,y,b,c,d\n", d), "")
}

func TestDecimalCommas(t *testing.T) {
	t.Parallel()
	d := newest("csv", job.Field{Name: "x", Type: "numeric"}, job.Field{Name: "size"})
	refused(t, "label;x;size\n1;1,5;a\n", d, `set data.decimal to ","`)
	d.Decimal = ","
	want := mustOpen(t, "label,x,size\n1,1.5,\"8,5\"\n0,-1234.25,a\n1,0.125,a\n0,,a\n1,0.015,a\n", newest("csv", d.Fields...)).Digest()
	if mustOpen(t, "label;x;size\n1,0;1,5;8,5\n0;-1.234,25;a\n1;0.125;a\n0;NULL;a\n1;1,5E-02;a\n", d).Digest() != want {
		t.Error("other values than with decimal points")
	}
	refused(t, "label;x;size\n1;1.234;a\n", d, "train.txt:2:3: the point in 1.234 could be decimal or separate thousands")
}

func TestDates(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"2026/04/08": "2026-04-08", "2026/4/8 7:05": "2026-04-08 07:05:00", "08.04.2026 13:45:10.5": "2026-04-08 13:45:10.5",
		"4/8/26 12:30 AM": "2026-04-08 00:30:00", "04-08-2026 1:00:00 pm": "2026-04-08 13:00:00", "Apr 8, 2026": "2026-04-08", "8-Apr-99": "1999-04-08",
		"08/Apr/2026:01:00:00 +0200": "2026-04-07 23:00:00", "Wed, 08 April 2026 10:00:00 GMT": "2026-04-08 10:00:00",
		"31.02.2026": "", "13/01/2026": "", "1.2.10": "", "8 Dogs 2026": "",
	} {
		if got, err := spelling.ISO([]byte(text), job.MonthFirst); (err == nil) != (want != "") || err == nil && string(got) != want {
			t.Errorf("%s is %s (%v), want %q", text, got, err, want)
		}
	}
	const text = "label,f,day\n1,a,31/12/2025\n0,a,02/01/2026\n1,a,01/02/2026\n"
	d := newest("csv", job.Field{Name: "f"})
	d.Holdout = &job.Holdout{Column: "day", ValidFrom: "2026-01-15"}
	refused(t, text, d, "set data.date_order")
	d.DateOrder = job.DayFirst
	if got := all(t, mustOpen(t, text, d), "train").Labels; !cmp.Equal(got, []float32{1, 0}) {
		t.Errorf("training has the labels %v", got)
	}
}

func TestNamesThatBeginLikeMagicNumbers(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"ORCID", "ARROW1_ID", "PAR1_id", "BZhash", "BZh9"} {
		d := newest("csv", job.Field{Name: name})
		d.Test = []string{write(t, t.TempDir(), "t", name+",label\na,1\nb,0\n")}
		d.Train = d.Test
		if fit, err := Fit(t.Context(), d); err != nil || fit.Format != "csv" || all(t, open(t, d), "train").N != 2 {
			t.Errorf("%s: format %s, %v", name, fit.Format, err)
		}
	}
}

func TestForeignFormatsAreNamed(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"ORC\x0a\x06\x12\x04\x08\x00":                      "this is an ORC file; convert it",
		"Obj\x01\x04\x16avro.schema\x00":                   "this is an Avro file; convert it",
		"\x18\x00\x00\x00\x00\x00\x00\x00\xa3\x7f\x4b\x22": "this is a TFRecord file; convert",
		"1 |u user_1 |i item_2 price:1.5\n":                "this is Vowpal Wabbit text; convert",
		"-1 2.0 'tag|u a\n":                                "this is Vowpal Wabbit text; convert",
	} {
		for _, format := range []string{"csv", "jsonl", "parquet"} {
			refused(t, text, newest(format, job.Field{Name: "f"}), want)
		}
	}
}

func TestSettingsThatCannotBeMeant(t *testing.T) {
	t.Parallel()
	const text = "label,a,tags,none\n1,x;y,\"['p', 'q']\",\n0,z,[],\n"
	for want, change := range map[string]func(*job.Data){
		`field a: its separator "|" splits no value`:              func(d *job.Data) { d.Fields[0].Separator = "|" },
		"field a: no training record has several values":          func(d *job.Data) { d.Fields[0].KeepValues = job.KeepLast },
		`field b: it reads column "a" in the same way as field a`: func(d *job.Data) { d.Fields = append(d.Fields, job.Field{Name: "b", Column: "a"}) },
		`no training record has a value in column "none"`:         func(d *job.Data) { d.Fields = fields("none") },
		"is read as one value: set forms: list":                   func(d *job.Data) { d.Fields = fields("tags") },
		"replace the field's separator with forms: list":          func(d *job.Data) { d.Fields = []job.Field{{Name: "tags", Separator: ","}} },
		"": func(d *job.Data) { d.Fields = []job.Field{{Name: "tags", Forms: "list"}, {Name: "a", Separator: ";"}} },
	} {
		d := newest("csv", job.Field{Name: "a"})
		change(&d)
		checkNotices(t, mustOpen(t, text, d), want)
	}
	s := mustOpen(t, "1 1:1 7:1\n0 2:1\n", newest("libsvm", fields("user", "item")...))
	if got := fmt.Sprint(s.Notices()); !strings.Contains(got, "field item: it reads the same values as field user") {
		t.Errorf("libsvm fields without ranges: %s", got)
	}
}
