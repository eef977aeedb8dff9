package schema

import (
	"fmt"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestFormattedAmountsAreNumbers(t *testing.T) {
	t.Parallel()
	for format, form := range map[string]string{
		"$%d.%02d": `"amount:\$"`, "$%d,%03d": `"amount:\$"`, "%d.%02d%%": `"amount:%"`, "EUR -%d.%d": `"amount:EUR"`, "%d,%03d.50": `"amount:"`,
		"€%d.%03d": "", "%d,%02d €": "", "%d,%03d": "", "$%d-$%d": "", "1%02d,2%02d,300": "",
	} {
		tables := withColumn(func(r *rand.Rand) string { return fmt.Sprintf(format, 1+r.IntN(90), r.IntN(100)) })
		want := "name: x, type: numeric, .*forms: " + form
		if form == "" {
			want = "!amount:"
		}
		expect(t, jobFor(t, tables, Options{}), want)
		expect(t, jobFor(t, tables, Options{Types: map[string]string{"x": typeCategorical}}), "!amount:")
	}
}

func TestAnotherCurrencyIsRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, sign := range map[string]string{"train.csv": "$", "plain.csv": "", "euros.csv": "€"} {
		records := lines("label,price\n", func(i int) string { return fmt.Sprintf(",%s%d.%02d", sign, i%53, len(name)+len(sign)) })
		if err := os.WriteFile(name, []byte(records), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for valid, want := range map[string]string{"plain.csv": "<nil>", "euros.csv": `euros.csv:2.*"price" is neither a plain number nor an amount such as \$1`} {
		_, err := draftAndOpen(t, job.Data{Rules: job.RulesDefault, Root: ".", Train: []string{"train.csv"}, Valid: []string{valid}})
		expect(t, fmt.Sprint(err), want)
	}
}
