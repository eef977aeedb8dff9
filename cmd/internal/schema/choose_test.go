package schema

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

// chosen lets the data decide, as if the training files had so many records, and returns the fields by their names.
func chosen(t *testing.T, tables Tables, records int64) map[string]job.Field {
	t.Helper()
	columns := columnsOf(tables.Train, job.FormatCSV)
	d := &Draft{taken: map[string]bool{}}
	if err := d.findLabel(columns, tables, Options{}); err != nil {
		t.Fatal(err)
	}
	s, _ := d.divide(columns, tables, Options{})
	if err := d.findFields(columns, tables.Train, Options{}, s); err != nil {
		t.Fatal(err)
	}
	s.records = records
	d.choose(s)
	fields := map[string]job.Field{}
	for _, f := range d.fields {
		fields[f.Name] = f.Field
	}
	return fields
}

func TestTheDataChooseCrossesAndStatistics(t *testing.T) {
	t.Parallel()
	const records, byChance = 12_000, 1
	effect := func(a, b int) float64 { return math.Sin(float64(a*a*31 + b*b*17 + a*b*7)) }
	draw := func(signal float64) Tables {
		r := rand.New(rand.NewPCG(3, 4))
		return table(strings.Fields("label month day shop noise price"), records, func(int) []string {
			month, day, shop, price := r.IntN(12), r.IntN(7), r.IntN(300), r.IntN(200)
			z := signal * (1.5*effect(month, day) + effect(shop, 0) + 1.5*effect(0, price))
			return []string{flag(r.Float64() < 1/(1+math.Exp(-z))), fmt.Sprint("m", month), fmt.Sprint("d", day), fmt.Sprint("s", shop),
				fmt.Sprint("n", r.IntN(300)), fmt.Sprint(price, ".99")}
		})
	}
	crosses := func(fields map[string]job.Field) (all []string) {
		for name, f := range fields {
			if f.Crossed() {
				all = append(all, name)
			}
		}
		slices.Sort(all)
		return all
	}
	small := chosen(t, draw(1), records)
	if got := crosses(small); !slices.Contains(got, "month_day_rate") || !slices.Contains(got, "shop_rate") || len(got) > 2+byChance {
		t.Errorf("chosen: %v", got)
	}
	if small["price"].Transform != job.TransformQuantile || small["price_id"].Column != "price" {
		t.Errorf("the exact prices matter, and the fields are %+v and %+v", small["price"], small["price_id"])
	}
	large := chosen(t, draw(1), 100_000_000)
	if got := crosses(large); !slices.Equal(got, []string{"month_day"}) || large["month_day"].Statistic != "" {
		t.Errorf("large data learn embeddings instead of rates, and got %v", got)
	}
	if noise := crosses(chosen(t, draw(0), records)); len(noise) > byChance {
		t.Errorf("random labels got the fields %v", noise)
	}
}

func TestALeanJobHasEachColumnOnce(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(5, 6))
	var row []string
	d, err := New(table(strings.Fields("label user title item_id b size width"), 20_000, func(i int) []string {
		if i%100 != 99 { // which is logged twice
			user, item, code, size := r.IntN(500), r.IntN(500), r.IntN(80), r.Float64()
			z := math.Sin(float64(user*user)) + math.Sin(float64(item*item)) + math.Sin(float64(code*code)) + size
			row = strings.Fields(fmt.Sprintf("%s u%d t%d %d %d %f %[6]f", flag(r.Float64() < 1/(1+math.Exp(-z))), user, 7*item, item, code, size))
		}
		return row
	}), Options{})
	if err != nil {
		t.Fatal(err)
	}
	got := strings.Join(d.Summary(), "\n")
	for _, want := range []string{"numbers: size\n", "categories: user, item_id, b\n", "statistics: user_rate, item_id_rate, b_rate\n", "title: it is a copy of item_id", "width: it is a copy of size"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

func TestOnlyJaggedNumbersAreSmoothedLess(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(7, 8))
	fields := chosen(t, table(strings.Fields("label jagged_count smooth_count"), 20_000, func(int) []string {
		jagged, smooth := int(math.Exp(8*r.Float64()))-1, int(math.Exp(8*r.Float64()))-1
		step := math.Floor(3 * math.Log(float64(1+jagged)))
		z := math.Sin(step*step) + 1.5*math.Log(float64(1+smooth)) - 6
		return []string{flag(r.Float64() < 1/(1+math.Exp(-z))), fmt.Sprint(jagged), fmt.Sprint(smooth)}
	}), 20_000)
	if fields["jagged_count"].EdgeWeight != 1 || fields["smooth_count"].EdgeWeight != 0 {
		t.Errorf("the fields are %+v", fields)
	}
}
