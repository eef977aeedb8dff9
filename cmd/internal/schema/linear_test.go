package schema

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

// sparseLog has 300 users, and 3,000 items of 12 brands. logit gets a user, an item and the share of the log that has passed.
func sparseLog(logit func(user, item int, when float64) float64) Tables {
	const records = 16_000
	r := rand.New(rand.NewPCG(5, 6))
	return table(strings.Fields("label time user item brand"), records, func(i int) []string {
		user, item := r.IntN(300), r.IntN(3000)
		z := logit(user, item, float64(i)/records)
		return []string{flag(r.Float64() < 1/(1+math.Exp(-z))), fmt.Sprint(1_770_000_000 + 200*i), fmt.Sprint("u", user), fmt.Sprint("i", item), fmt.Sprint("b", item%12)}
	})
}

func TestWhatASparseIDAddsDecidesTheModel(t *testing.T) {
	t.Parallel()
	wave := func(a, b int) float64 { return math.Sin(float64(a*a*31 + b*b*17 + a*b*7)) }
	lasting := func(user, item int, _ float64) float64 { return wave(user, 0) + 2*wave(0, item) }
	for name, c := range map[string]struct {
		logit            func(user, item int, when float64) float64
		follows          bool
		model, encodings string
	}{
		"items differ":      {lasting, false, "lr", "item"},
		"a follower's days": {lasting, true, "deepfm", "user item"},
		"items change": {func(user, item int, when float64) float64 {
			return 3*wave(user, 0) + 6*math.Sin(float64(item)+4*when)
		}, false, "deepfm", "user item"},
		"only brands differ": {func(user, item int, _ float64) float64 { return wave(user, 0) + 2*wave(1, item%12) }, true, "deepfm", "user"},
	} {
		d, err := New(sparseLog(c.logit), Options{Label: "label", Follows: c.follows})
		if err != nil {
			t.Fatal(err)
		}
		var encoded []string
		for _, f := range d.fields {
			if !f.left && f.Statistic != "" && len(f.Cross) == 1 {
				encoded = append(encoded, f.Cross[0])
			}
		}
		text, linear := string(d.YAML("log")), c.model == "lr"
		trusts := strings.Contains(text, "linear_prior: 1") && strings.Contains(text, "metric: auc")
		if d.modelName() != c.model || strings.Join(encoded, " ") != c.encodings || trusts != linear {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}
