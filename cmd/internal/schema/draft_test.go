package schema

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/preview"
)

// table makes a look at n records; row returns a record.
func table(columns []string, n int, row func(i int) []string) Tables {
	t := &preview.Table{Columns: columns, Total: int64(n), Estimated: int64(n)}
	for range columns {
		t.Stored = append(t.Stored, "binary")
	}
	for i := range n {
		t.Rows = append(t.Rows, row(i))
	}
	return Tables{Train: t}
}

// shop is an export with most kinds of columns; the label follows the item and the price.
func shop(i int) []string {
	item := i * i % 97
	bought := "no"
	if item%3 == 0 && i%5 != 0 {
		bought = "yes"
	}
	shipped := ""
	if bought == "yes" {
		shipped = "2026-11-30"
	}
	return []string{
		fmt.Sprintf("o-%d", i), fmt.Sprintf("2026-%02d-%02d %02d:00:00", 1+i/200%12, 1+i%28, i%24), fmt.Sprintf("%05d", item*11),
		fmt.Sprintf("%d.%02d", i*7%300, i%100), fmt.Sprint(i * i % 7 * (i % 11)), []string{"red|blue", "green", "blue|green", "red", "red|green|blue"}[i%5] + []string{"", "|new", "|sale", "|new|sale"}[i%4],
		"EUR", shipped, fmt.Sprint(float64(i*i%89) / 89), bought,
	}
}

var shopColumns = []string{"order id", "ordered_at", "zip", "price", "quantity", "tags", "currency", "shipped", "fathom_score", "bought"}

func TestDraftOfAShop(t *testing.T) {
	d, err := New(table(shopColumns, 4000, shop), Options{Data: job.Data{Format: "csv", Train: []string{"orders.csv"}}})
	if err != nil {
		t.Fatal(err)
	}
	j, err := job.Parse("job.yaml", d.YAML("orders"), nil)
	if err != nil {
		t.Fatal(err)
	}
	data := j.Spec.Data
	if data.Label != "bought" || data.PositiveLabel != "yes" || data.Holdout == nil || data.Holdout.Column != "ordered_at" || data.Holdout.ValidFrom >= data.Holdout.TestFrom {
		t.Errorf("label %q, positive %q, holdout %+v", data.Label, data.PositiveLabel, data.Holdout)
	}
	got := map[string]string{}
	for _, f := range data.Fields {
		if !f.Crossed() {
			got[f.Name] = strings.TrimSpace(f.Type + " " + f.Transform + f.Separator)
		}
	}
	want := map[string]string{"zip": "categorical", "price": "numeric quantile", "quantity": "numeric quantile", "tags": "categorical |"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("fields (-want +got):\n%s\n%s", diff, d.YAML("orders"))
	}
	for _, why := range []string{`"order id": a different value`, "currency: it is always EUR", "shipped: it gives the label away", "ordered_at: a time on which", "fathom_score: written by fathom serve"} {
		if !strings.Contains(string(d.YAML("orders")), why) {
			t.Errorf("the job does not say %q:\n%s", why, d.YAML("orders"))
		}
	}
}

func TestRatingsHaveABound(t *testing.T) {
	d, err := New(table([]string{"userId", "movieId", "rating", "timestamp"}, 3000, func(i int) []string {
		return []string{fmt.Sprint(i % 50), fmt.Sprint(i * 31 % 400), []string{"5.0", "4.0", "3.5", "3.0", "4.0", "2.0"}[i%6], fmt.Sprint(1_100_000_000 + i*50)}
	}), Options{Data: job.Data{Format: "csv", Train: []string{"ratings.csv"}}})
	if err != nil {
		t.Fatal(err)
	}
	if d.data.Label != "rating" || d.data.PositiveLabel != ">= 4.0" || d.data.Holdout.Column != "timestamp" {
		t.Errorf("%s", d.YAML("ratings"))
	}
}

func TestLabelThatIsNotClear(t *testing.T) {
	for _, c := range []struct{ label, want string }{{"", "several columns could be the label"}, {"c", `there is no column "c"`}} {
		_, err := New(table([]string{"a", "b"}, 10, func(i int) []string { return []string{fmt.Sprint(i % 2), fmt.Sprint(i / 5)} }), Options{Label: c.label})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("label %q: %v", c.label, err)
		}
	}
}

// TestEveryDraftIsAValidJob draws tables with any text in names and values.
func TestEveryDraftIsAValidJob(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := rapid.SliceOfNDistinct(rapid.String(), 2, 6, rapid.ID[string]).Draw(t, "names")
		values := rapid.SliceOfN(rapid.OneOf(rapid.String(), rapid.SampledFrom([]string{"1", "0", "2.5", "NULL", "2026-01-02", "a|b", "NA"})), 1, 5).Draw(t, "values")
		look := table(names, 60, func(i int) []string {
			row := []string{fmt.Sprint(i % 2)}
			for c := range names[1:] {
				row = append(row, values[(i*i+c*i+c)%len(values)])
			}
			return row
		})
		d, err := New(look, Options{Label: names[0], Data: job.Data{Format: "csv", Train: []string{"a.csv"}}})
		if err != nil || names[0] == "" {
			t.Skip(err)
		}
		if _, err := job.Parse("job.yaml", d.YAML("drawn"), nil); err != nil {
			t.Fatalf("%v\n%s", err, d.YAML("drawn"))
		}
	})
}

// A column that is called a time is one also before 1998; others need a likely number.
func TestTimesInSeconds(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name  string
		first int
		want  bool
	}{{"timestamp", 789_652_009, true}, {"timestamp", 1_600_000_000, true}, {"timestamp", 5, false}, {"visits", 789_652_009, false}, {"visits", 1_600_000_000, true}} {
		d, err := New(table([]string{"user", c.name, "label"}, 3000, func(i int) []string {
			return []string{fmt.Sprint(i * i % 97), fmt.Sprint(c.first + 60*i), fmt.Sprint(i * i % 7 % 2)}
		}), Options{Data: job.Data{Format: "csv", Train: []string{"a.csv"}}})
		if err != nil {
			t.Fatal(err)
		}
		if got := d.data.Holdout.Column == c.name; got != c.want {
			t.Errorf("%s from %d on: a time %v, want %v", c.name, c.first, got, c.want)
		}
	}
}
