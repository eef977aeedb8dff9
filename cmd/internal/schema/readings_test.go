package schema

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

// draftOf returns the job for a table whose third column is drawn together with its effect on the label.
func draftOf(t *testing.T, name string, o Options, draw func(r *rand.Rand) (value string, effect float64)) *Draft {
	t.Helper()
	r := rand.New(rand.NewPCG(1, 2))
	o.Data = job.Data{Format: job.FormatCSV, Train: []string{"log.csv"}}
	d, err := New(table([]string{"label", "site", name}, 3000, func(i int) []string {
		value, effect := draw(r)
		return []string{flag(r.Float64() < 1/(1+math.Exp(-effect))), fmt.Sprint("s", i%7), value}
	}), o)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func wantInJob(t *testing.T, d *Draft, want ...string) {
	t.Helper()
	text := d.YAML("log")
	if _, err := job.Parse("job.yaml", text, nil); err != nil {
		t.Error(err)
	}
	for _, one := range want {
		if !strings.Contains(string(text), one) {
			t.Errorf("no %q in\n%s", one, text)
		}
	}
}

// tags draws lists of least to most items, each of which has an effect of some size.
func tags(format, separator string, least, most int, size float64) func(*rand.Rand) (string, float64) {
	return func(r *rand.Rand) (list string, effect float64) {
		var items []string
		for _, tag := range r.Perm(100)[:least+r.IntN(most-least+1)] {
			items = append(items, fmt.Sprintf(format, 100+tag))
			effect += size * math.Sin(float64(tag*tag))
		}
		return strings.Join(items, separator), effect
	}
}

func TestListsAreFoundByTheLabel(t *testing.T) {
	t.Parallel()
	for _, separator := range []string{"|", ",", " ", "\x02", "_", "->", "、"} {
		for _, draw := range []func(*rand.Rand) (string, float64){tags("%d", separator, 1, 4, 1), tags("t%d", separator, 5, 13, 1)} {
			d := draftOf(t, "x", Options{}, draw)
			wantInJob(t, d, "{name: x, separator: "+quote(separator)+", ")
			if err := d.Unanswered(); err != nil {
				t.Error(err)
			}
		}
	}
	wantInJob(t, draftOf(t, "x", Options{}, tags("#sci-fi %d", "|", 5, 13, 1)), `{name: x, separator: "|", `)
	wantInJob(t, draftOf(t, "x", Options{}, tags("%d", "|", 5, 13, 0)), "left out: x")
}

func TestAListThatGivesTheLabelAwayIsAskedAbout(t *testing.T) {
	t.Parallel()
	d := draftOf(t, "file", Options{}, func(r *rand.Rand) (string, float64) {
		class := r.IntN(2)
		return fmt.Sprint([]string{"cat", "dog"}[class], "/", r.Int()), float64(100*class - 50)
	})
	wantInJob(t, d, "open question", "--type file=list")
}

func TestTheUserOverrulesAReading(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]string{"list": `{name: x, separator: "+"}`, "list:-": `{name: x, separator: "-"}`, "categorical": "{name: x}"} {
		wantInJob(t, draftOf(t, "x", Options{Types: map[string]string{"x": kind}}, tags("%d", "+", 5, 13, 0)), want)
	}
}

func TestTimesOfDayAreFeaturesAndNoClock(t *testing.T) {
	t.Parallel()
	for _, spell := range []func(hour, minute int) string{
		func(hour, minute int) string { return fmt.Sprintf("%02d:%02d:17", hour, minute) },
		func(hour, minute int) string { return fmt.Sprintf("%d:%02d", hour, minute) },
		func(hour, minute int) string {
			return fmt.Sprintf("%d:%02d %cM", (hour+11)%12+1, minute, "AP"[hour/12])
		},
	} {
		for _, kind := range []string{"", typeTime} {
			d := draftOf(t, "time", Options{Types: map[string]string{"time": kind}}, func(r *rand.Rand) (string, float64) {
				hour := r.IntN(24)
				return spell(hour, r.IntN(60)), math.Sin(float64(hour) / 4)
			})
			wantInJob(t, d, "column: time, part: hour}", "{name: time, type: numeric", "Held out at random")
		}
	}
}

func TestTheLabelOverrulesANameLikeAnID(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"time_on_site", "user_id_freq", "ip_next_click"} {
		for _, largest := range []int{600, 1_000_000} {
			wantInJob(t, draftOf(t, name, Options{}, func(r *rand.Rand) (string, float64) {
				amount := r.IntN(largest)
				return fmt.Sprint(amount), 4*float64(amount)/float64(largest) - 2
			}), "{name: "+name+", type: numeric")
		}
	}
	wantInJob(t, draftOf(t, "shop_id", Options{}, func(r *rand.Rand) (string, float64) {
		shop := r.IntN(150)
		return fmt.Sprint(shop), float64(shop)/100 + 2*math.Sin(float64(shop*shop))
	}), "{name: shop_id}")
	row := 0
	wantInJob(t, draftOf(t, "id", Options{}, func(*rand.Rand) (string, float64) {
		row++
		return fmt.Sprint(row), float64(row)/1000 - 1.5
	}), "left out: id")
}

func TestTheCountsOfAUserAreNumbers(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	var users [1500][3]float64
	for i := range users {
		users[i] = [3]float64{r.NormFloat64(), math.Exp(4 + 1.5*r.NormFloat64()), 200 * r.ExpFloat64()}
	}
	d, err := New(table(strings.Fields("label user_id fans_user_num orders_per_customer"), 20_000, func(int) []string {
		id := r.IntN(len(users))
		user := users[id]
		return []string{flag(r.Float64() < 1/(1+math.Exp(-user[0]))), fmt.Sprint(id), fmt.Sprint(int(user[1])), fmt.Sprint(int(user[2]))}
	}), Options{Data: job.Data{Format: job.FormatCSV, Train: []string{"log.csv"}}})
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range d.fields {
		if f.of != nil && (f.of.name == "user_id") == (f.Type == typeNumeric) {
			t.Errorf("%s is %q: %s", f.Name, f.Type, f.why)
		}
	}
}
