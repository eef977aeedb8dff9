package schema

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func chance(r *rand.Rand, logit float64) bool { return r.Float64() < 1/(1+math.Exp(-logit)) }

func TestAColumnThatDecidesInOneDirectionIsAskedAbout(t *testing.T) {
	t.Parallel()
	const asked, quiet = `question: "x" decides "y" in one direction.*--type x=drop`, "!question"
	for name, c := range map[string]struct {
		want string
		cell func(r *rand.Rand, y bool) any
	}{
		"a step of a funnel":       {asked, func(r *rand.Rand, y bool) any { return flag(y || r.IntN(3) == 0) }},
		"a count of visited pages": {asked, func(r *rand.Rand, y bool) any { return either(y || r.IntN(3) == 0, 1+r.IntN(90), 0) }},
		"a coupon of some buyers":  {asked, func(r *rand.Rand, y bool) any { return either(y && r.IntN(4) == 0, fmt.Sprint("c", r.IntN(50)), "") }},
		"a state of some buyers": {asked, func(r *rand.Rand, y bool) any {
			return either(y && r.IntN(4) == 0, "refunded", fmt.Sprint("s", r.IntN(3)))
		}},
		"a strong flag": {quiet, func(r *rand.Rand, y bool) any { return flag(y && r.IntN(20) > 0 || r.IntN(3) == 0) }},
		"a rare value": {quiet, func(r *rand.Rand, y bool) any {
			return either(!y && r.IntN(80) == 0, "test", fmt.Sprint("s", r.IntN(3)))
		}},
		"a robot among many people": {quiet, func(r *rand.Rand, y bool) any {
			return either(!y && r.IntN(8) == 0, "robot", fmt.Sprint("u", r.IntN(50)))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			tables := func() Tables {
				return drawn("y site x", 4000, func(r *rand.Rand, i int) []any {
					y := r.IntN(5) == 0
					return []any{flag(y), fmt.Sprint("s", i%7), c.cell(r, y)}
				})
			}
			expect(t, jobFor(t, tables(), Options{}), c.want)
			expect(t, jobFor(t, tables(), Options{Types: map[string]string{"x": typeCategorical}}), quiet)
		})
	}
}

// impressions returns a log of 1,500 items, and the views and the clicks that each has in it.
func impressions(seed uint64) (log string, views, clicks []int) {
	const items = 1500
	r := rand.New(rand.NewPCG(seed, 0))
	views, clicks = make([]int, items), make([]int, items)
	log = rowsOf("item_id,site,page,clicked", 7000, func(int) string {
		item := r.IntN(items)
		y := int(indicator(chance(r, 1.5*math.Sin(float64(item))-0.5)))
		views[item]++
		clicks[item] += y
		return fmt.Sprintf("i%d,s%d,p%d,%d", item, r.IntN(9), r.IntN(9), y)
	})
	return log, views, clicks
}

func TestTotalsThatIncludeTheLabelsAreAskedAbout(t *testing.T) {
	t.Parallel()
	log, views, clicks := impressions(1)
	_, viewsBefore, clicksBefore := impressions(2)
	rate := func(clicks, views int) float64 { return (float64(clicks) + 0.4) / float64(views+1) }
	const asked = `"x" explains more of "clicked" than "item_id" can`
	for name, c := range map[string]struct {
		want string
		cell func(item int) any
	}{
		"today's clicks":        {asked, func(i int) any { return clicks[i] }},
		"today's smoothed rate": {asked, func(i int) any { return rate(clicks[i], views[i]) }},
		"a tier by that rate":   {asked, func(i int) any { return fmt.Sprint("t", int(4*rate(clicks[i], views[i]))) }},
		"last month's rate":     {"!question", func(i int) any { return rate(clicksBefore[i], viewsBefore[i]) }},
		"today's views":         {"!question", func(i int) any { return views[i] }},
		"the true quality":      {"!question", func(i int) any { return math.Sin(float64(i)) }},
	} {
		items := rowsOf("item_id,x", len(views), func(i int) string { return fmt.Sprintf("i%d,%v", i, c.cell(i)) })
		said := proposed(t, Options{Data: job.Data{Train: []string{"log.csv", "items.csv"}}}, map[string]string{"log.csv": log, "items.csv": items})
		checkSaid(t, name, said, c.want)
	}

	lines := strings.Fields(log)
	joined := rowsOf(lines[0]+",x", len(lines)-1, func(r int) string {
		item, _, _ := strings.Cut(lines[r+1][1:], ",")
		i := int(number(item))
		return fmt.Sprint(lines[r+1], ",", rate(clicks[i], views[i]))
	})
	checkSaid(t, "joined beforehand", proposed(t, Options{Data: job.Data{Train: []string{"log.csv"}}}, map[string]string{"log.csv": joined}), asked)
}

func TestTodaysStateInASideTableIsAskedAbout(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	upgraded := make([]bool, 2000)
	offers := rowsOf("user_id,site,page,converted", len(upgraded), func(i int) string {
		upgraded[i] = r.IntN(4) == 0
		return fmt.Sprintf("u%d,s%d,p%d,%v", i, r.IntN(9), r.IntN(9), flag(upgraded[i]))
	})
	users := rowsOf("user_id,plan", len(upgraded), func(i int) string {
		return fmt.Sprintf("u%d,%v", i, either(upgraded[i] != (r.IntN(10) == 0), "premium", "free"))
	})
	said := proposed(t, Options{Data: job.Data{Train: []string{"offers.csv", "users.csv"}}}, map[string]string{"offers.csv": offers, "users.csv": users})
	checkSaid(t, "today's plan", said, `"plan" comes from a side table`, "--type plan=drop")
}
