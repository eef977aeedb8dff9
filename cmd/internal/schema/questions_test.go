package schema

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
)

func TestWhatInferenceAsksAndWhatItDecides(t *testing.T) {
	t.Parallel()
	clicksWith := func(cell func(r *rand.Rand, y bool) any) generator {
		return func(r *rand.Rand, i int) []any {
			y := r.IntN(3) == 0
			return []any{flag(y), fmt.Sprint("s", i%7), cell(r, y)}
		}
	}
	weights := clicksWith(func(_ *rand.Rand, y bool) any { return either(y, 1, 10) })
	places := func(falling bool) generator {
		return func(r *rand.Rand, i int) []any {
			place := 1 + r.IntN(10)
			return []any{flag(r.IntN(either(falling, 1+place, 3).(int)) == 0), fmt.Sprint("s", i%7), place}
		}
	}
	for _, c := range []struct {
		column, want string // want has patterns, separated by semicolons
		row          generator
	}{
		{"sample_weight", "weight: sample_weight;!question;!name: sample_weight", weights},
		{"weight", `question: "weight" .*--weight weight`, weights},
		{"position", `position, scoring_value: "1";!question`, places(true)},
		{"position", "!scoring_value;!question", places(false)},
		{"grid_position", `question: "grid_position" may be where;!scoring_value`, places(true)},
		{"rank", `question: "rank" may be where`, places(true)},
		{"sales_rank", "!question;name: sales_rank", places(true)},
		{"seconds", `question: "seconds" predicts`, clicksWith(func(r *rand.Rand, y bool) any { return r.Float64() + 2*indicator(y) })},
		{"is_like", `question: "is_like" is named like another outcome`, clicksWith(func(r *rand.Rand, y bool) any { return flag(y && r.IntN(9) == 0) })},
		{"watch_time", `question: "watch_time" is named`, clicksWith(func(r *rand.Rand, y bool) any { return 3*r.Float64() + indicator(y) })},
		{"purchased", "!question;left out: purchased", clicksWith(func(r *rand.Rand, _ bool) any { return r.IntN(2) })},
		{"price", `question: "price" has amounts in several`, clicksWith(func(r *rand.Rand, y bool) any { return fmt.Sprint(either(r.IntN(2) == 0, "$", "€"), r.IntN(90)) })},
	} {
		tables := func() Tables { return drawn("y site "+c.column, 2000, c.row) }
		expect(t, jobFor(t, tables(), Options{}), strings.Split(c.want, ";")...)
		for _, kind := range []string{typeDrop, typeCategorical} {
			expect(t, jobFor(t, tables(), Options{Types: map[string]string{c.column: kind}}), "!question|warning|scoring_value|weight: sample")
		}
	}
}

func TestAShortJobAnswersQuestions(t *testing.T) {
	t.Parallel()
	dir, r := t.TempDir(), rand.New(rand.NewPCG(1, 2))
	records := "amount,shop,weight,my copy\n"
	for i := range 2000 {
		amount := 50 + 10*r.NormFloat64()
		records += fmt.Sprintf("%.2f,s%d,%d,%.2f\n", either(i%400 == 7, 999999.0, amount), i%7, 1+r.IntN(5), 2*amount)
	}
	if err := os.WriteFile(filepath.Join(dir, "orders.csv"), []byte(records), 0o600); err != nil {
		t.Fatal(err)
	}
	propose := func(data job.Data, flags Options) error {
		data.Root, data.Train, data.Label = dir, []string{"orders.csv"}, "amount"
		_, _, err := Propose(t.Context(), &job.Job{Spec: job.Spec{Data: data}}, flags)
		return err
	}
	err := propose(job.Data{Missing: []string{"0"}}, Options{})
	if !fault.IsInput(err) {
		t.Errorf("open questions are no fault of the input: %v", err)
	}
	expect(t, fmt.Sprint(err), `(?m)^- "amount" has outliers such as 999999 in 5 of`, `(?m)^- "weight" .*--type weight=numeric$`)
	expect(t, fmt.Sprint(propose(job.Data{Missing: []string{"999999"}}, Options{})), "!outliers", "--type 'my copy'=drop")
	if err := propose(job.Data{Missing: []string{"999999"}, Fields: []job.Field{{Name: "shop"}}}, Options{}); err != nil {
		t.Errorf("with its own fields and missing values: %v", err)
	}
	if err := propose(job.Data{Weight: "weight"}, Options{Types: map[string]string{"amount": typeNumeric, "my copy": typeDrop}}); err != nil {
		t.Errorf("with flags: %v", err)
	}
}
