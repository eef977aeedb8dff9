package schema

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// withColumn is a table of clicks with a column x that has no bearing on them.
func withColumn(cell func(r *rand.Rand) string) Tables {
	r := rand.New(rand.NewPCG(1, 2))
	return table([]string{"y", "shop", "x"}, 2000, func(int) []string {
		return []string{flag(r.IntN(3) == 0), fmt.Sprint("s", r.IntN(9)), cell(r)}
	})
}

func TestAValueIsReadByWhatItHolds(t *testing.T) {
	for want, cell := range map[string]func(r *rand.Rand) string{
		`\{name: x\} +#`: func(r *rand.Rand) string { return fmt.Sprint(1000+r.IntN(20), "_", 88000+r.IntN(9)) },
		`name: x, .*pair: \[tag_id, score\]`: func(r *rand.Rand) string {
			return fmt.Sprintf(`[{"score": 0.%d, "tag_id": %d}]`, 5+r.IntN(4), r.IntN(40))
		},
		`name: x\.os\}`: func(r *rand.Rand) string {
			return fmt.Sprintf(`{"os": "v%d", "width": %d}`, r.IntN(4), r.IntN(900))
		},
		`name: x, forms: list`: func(r *rand.Rand) string { return fmt.Sprintf(`{a%d,b%d}`, r.IntN(20), r.IntN(20)) },
	} {
		expect(t, jobFor(t, withColumn(cell), Options{}), want)
	}
}

func TestVectorsGetTheLengthOne(t *testing.T) {
	for _, unit := range []float64{0.25, 2.5} {
		vectors := withColumn(func(r *rand.Rand) string {
			numbers := make([]float64, 16)
			for i := range numbers {
				numbers[i] = unit * float64(2*r.IntN(2)-1)
			}
			return fmt.Sprint(numbers)
		})
		expect(t, jobFor(t, vectors, Options{}), fmt.Sprintf(`name: x, size: 16, .*deviation: %g\}`, 4*unit))
	}
}

func TestZerosWithCentsChooseTheTweedieLoss(t *testing.T) {
	spent := withColumn(func(r *rand.Rand) string { return fmt.Sprintf("%.2f", max(0, 100*r.Float64()-80)) })
	expect(t, jobFor(t, spent, Options{MoreLabels: []string{"x"}}), `name: x, .*loss: tweedie, weight: 0\.\d`)
}

func TestLongListsGetRoom(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		format, separator string
		length            int
		want              string
	}{
		{`["%s"]`, `", "`, 100, "name: x, .*max_values: 200"},
		{"['%s']", "' '", 100, "name: x, .*max_values: 200"},
		{"%s", "|", 100, "name: x, .*max_values: 200"},
		{"%s", "|", 20, "!max_values"},
	} {
		lists := withColumn(func(r *rand.Rand) string {
			var tags []string
			for first := r.IntN(300); len(tags) < c.length; {
				tags = append(tags, fmt.Sprint("t", (first+len(tags))%120))
			}
			return fmt.Sprintf(c.format, strings.Join(append(tags[1:], fmt.Sprint("t", r.IntN(4))), c.separator))
		})
		expect(t, jobFor(t, lists, Options{}), c.want)
	}
}
