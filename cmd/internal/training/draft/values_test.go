package draft

import (
	"fmt"
	"math/rand/v2"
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
