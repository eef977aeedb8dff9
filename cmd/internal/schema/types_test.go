package schema

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

// typed drafts a job without the step that lets the data decide, and returns what became of each column.
func typed(t *testing.T, tables Tables, o Options) map[string]string {
	t.Helper()
	columns := columnsOf(tables.Train, job.FormatCSV)
	d := &Draft{data: o.Data, taken: map[string]bool{}}
	if err := d.findLabel(columns, tables, o); err != nil {
		t.Fatal(err)
	}
	d.findLeaks(columns, o.Types)
	s, _ := d.divide(columns, tables, Options{})
	if err := d.findFields(columns, tables.Train, o, s); err != nil {
		t.Fatal(err)
	}
	d.dropUnknown(s)
	kinds := map[string]string{}
	for _, f := range d.fields {
		switch {
		case f.left:
			kinds[f.Name] = "left"
		case f.unsure:
			kinds[f.Name] = "unsure"
		case f.Type == typeNumeric:
			kinds[f.Name] = "number"
		default:
			kinds[f.Name] = "category"
		}
	}
	return kinds
}

func wantKinds(t *testing.T, got map[string]string, want string) {
	t.Helper()
	for pair := range strings.FieldsSeq(want) {
		if name, kind, _ := strings.Cut(pair, "="); got[name] != kind {
			t.Errorf("%s is %q, want %s", name, got[name], kind)
		}
	}
}

func flag(is bool) string { return map[bool]string{false: "0", true: "1"}[is] }

func TestTypesFollowFromValues(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	got := typed(t, table(strings.Fields("label a b c d e f g h i j"), 20_000, func(i int) []string {
		age, shop, code := 18+r.IntN(35)+r.IntN(35), r.IntN(300), int(r.ExpFloat64()*20)
		charge := []string{fmt.Sprintf("%.2f", 100*r.Float64()), " ", "?"}[max(0, r.IntN(30)-27)]
		z := float64(age-50)/15 + math.Sin(float64(shop*shop)) - 1
		return []string{flag(r.Float64() < 1/(1+math.Exp(-z))), fmt.Sprint(age), fmt.Sprint(shop), fmt.Sprint(117_003 + 37*code), fmt.Sprint(uint64(r.IntN(500)) * 0x9e3779b97f4a7c15),
			charge, fmt.Sprint(i + 1), fmt.Sprint(int(r.ExpFloat64())), fmt.Sprint(5039 + r.IntN(7)), fmt.Sprint(int(1e6 * r.ExpFloat64())), fmt.Sprintf("%05d", r.IntN(900))}
	}), Options{})
	wantKinds(t, got, "a=number b=category c=category d=category e=number f=left g=unsure h=category i=number j=category")
}

// With few positives, "always negative" is nearly always right, and gives nothing away.
func TestRarePositivesLeakNothing(t *testing.T) {
	t.Parallel()
	wantKinds(t, typed(t, table([]string{"label", "city", "refund"}, 50_000, func(i int) []string {
		return []string{flag(i%2001 == 0), fmt.Sprint("c", i%7), flag(i%2001 == 0)}
	}), Options{}), "city=category refund=left")
}

func TestFieldsThatValidationDoesNotKnow(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	log := table([]string{"click", "hour", "session", "user"}, 4800, func(i int) []string {
		return []string{flag(r.IntN(50) < i/10%24), fmt.Sprintf("1410%02d%02d", 1+i/240, i/10%24), fmt.Sprint(i/20 + r.IntN(2)), fmt.Sprint("u", r.IntN(100_000))}
	})
	wantKinds(t, typed(t, log, Options{}), "session=left user=left hour_hour=category hour_weekday= hour=")
	wantKinds(t, typed(t, log, Options{Types: map[string]string{"hour": "time"}}), "hour_hour=category hour_weekday=category hour_month= hour=number")
	wantKinds(t, typed(t, log, Options{Types: map[string]string{"session": "categorical", "hour": "drop", "user": "categorical"}}), "session=category user=category hour=left")
	log.Train.Estimated *= 30 // of so many records, users recur
	wantKinds(t, typed(t, log, Options{}), "user=category")
}

func TestLabelsAreFoundOrListed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ columns, positive, want string }{
		{"user=a,b,c clicked=0,1 mobile=0,1", "", "label clicked"},
		{"won=0,1 user=a,b,c", "", "label won"},
		{"user=a,b,c late=N,Y", "", `positive is "Y"`},
		{"rating=1,2,3,4,5 is_fraud=0,1", "", "label is_fraud"},
		{"x=1,2,3 y=1,2,3,4,5,6,7,8,9,10,11 hit=0,1", "", "label hit"},
		{"click=0,1 converted=0,1", "", `--label: "click" ("0", "1"), "converted"`},
		{"senior=0,1 age=1,2,3 income=low,high", "", `--label: "income" ("high", "low"), "senior"`},
		{"age=1,2,3 insured=0,1 grade=A,B,C", "", `--label: "grade"`},
		{"is_male=0,1 price=1,2,3", "", `could be "is_male"`},
		{"drug=0,1 readmitted=<30,>30,NO", "", `3 classes ("<30", ">30", "NO"); --positive-label makes it binary`},
		{"drug=0,1 readmitted=<30,>30,NO", "<30", `positive is "= <30" (33.3%`},
		{"drug=0,1 target=10,20,45", "<30", `positive is "<30" (66.7%`},
		{"x=a,b target=0,1,2", "", "3 classes"},
		{"x=a,b target=1,2,3,4,5", "", `positive is ">= 3"`},
		{"drug=0,1 target=no,yes", "Yes", `"Yes" fits 0 of the 18 labels`},
	} {
		var names []string
		var values [][]string
		for column := range strings.FieldsSeq(c.columns) {
			name, list, _ := strings.Cut(column, "=")
			names, values = append(names, name), append(values, strings.Split(list, ","))
		}
		d, err := New(table(names, 18, func(i int) (row []string) {
			for _, v := range values {
				row = append(row, v[i%len(v)])
			}
			return row
		}), Options{Positive: c.positive})
		got := fmt.Sprint(err)
		if err == nil {
			got = d.Summary()[0]
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: no %q in %q", c.columns, c.want, got)
		}
	}
}

func TestTypesThatCannotBe(t *testing.T) {
	t.Parallel()
	for given, want := range map[[2]string]string{
		{"currency", "numeric"}: `"EUR", which is no number`,
		{"currency", "time"}:    `"EUR", which is no date`,
		{"cost", "drop"}:        `names the column "cost", but`,
		{"bought", "drop"}:      "names the label",
		{"bought", "numeric"}:   "which is no number",
	} {
		_, err := New(table(shopColumns, 100, shop), Options{Label: "bought", Types: map[string]string{given[0]: given[1]}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %q", given, err, want)
		}
	}
}

func TestSplitsAreFoundByName(t *testing.T) {
	t.Chdir(t.TempDir())
	for f := range strings.FieldsSeq("a/README.md a/train.csv a/valid.csv a/test.csv b/train/0.csv b/val/0.csv c/1.csv c/latest.csv") {
		if err := os.MkdirAll(filepath.Dir(f), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(f, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const all = "[a/train.csv] [a/valid.csv] [a/test.csv]"
	for args, want := range map[string]string{
		"a": all, "a/train.csv": all, "a/test.csv a/train.csv a/valid.csv": all,
		"b": "[b/train] [b/val] []", "c": "[c] [] []", "c/1.csv a/test.csv": "[c/1.csv a/test.csv] [] []",
	} {
		d := job.Data{Train: strings.Fields(args)}
		FindSplits(&d)
		if got := fmt.Sprint(d.Train, d.Valid, d.Test); got != want {
			t.Errorf("%s gives %s, want %s", args, got, want)
		}
	}
}

func TestJobsAreNamedAfterTheirData(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"s3://data/one/clicks.csv?region=x&endpoint=http://10.99.0.1:9000": "clicks",
		"s3://views?endpoint=http://10.99.0.1:9000":                        "views",
		"days/2026-12-04.csv":            "days",
		"/x/Adult Census/data/train.csv": "adult-census",
		"/x/2026_sales_train.csv.gz":     "job-2026-sales",
		"/data/train.csv":                "predict-churn",
	} {
		d := &Draft{data: job.Data{Train: []string{file}}, label: &label{column: &column{name: "Churn"}}}
		if got := d.Name(); got != want {
			t.Errorf("%s gives the name %s, want %s", file, got, want)
		}
	}
}

// Counts fade out, and ids that are numbered by their frequency end abruptly. That tells them apart also if they say nothing.
func TestCountsAndRankedIDs(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	rank := func(values float64) string { return fmt.Sprint(int(math.Pow(values+1, r.Float64())) - 1) }
	got := typed(t, table(strings.Fields("label a b c d e f"), 30_000, func(int) []string {
		sentinel := []string{rank(3000), "99999"}[max(0, r.IntN(500)-498)]
		return []string{flag(r.IntN(4) == 0), fmt.Sprint(int(math.Exp(3 + 2*r.NormFloat64()))), fmt.Sprint(int(5 * r.ExpFloat64())),
			rank(4), rank(24), rank(100_000), sentinel}
	}), Options{})
	wantKinds(t, got, "a=number b=unsure c=category d=category e=unsure f=unsure")
}

func TestAYoungLogGetsTheWeekdayThatItCannotJudge(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		days          int
		follows, want bool
	}{{1, false, false}, {1, true, true}, {5, false, true}, {20, false, false}, {20, true, false}} {
		log := table([]string{"click", "time", "site"}, 240*c.days, func(i int) []string {
			return []string{flag(i%5 < i%3), fmt.Sprintf("2026-03-%02d %02d:%02d:00", 2+i/240, i/10%24, i%10), fmt.Sprint("s", i%3)}
		})
		d, err := New(log, Options{Data: job.Data{Format: job.FormatCSV}, Follows: c.follows})
		if err != nil {
			t.Fatal(err)
		}
		got := slices.ContainsFunc(d.fields, func(f field) bool { return f.Part == "weekday" && !f.left })
		if got != c.want {
			t.Errorf("%+v: the job has the weekday: %t", c, got)
		}
	}
}
