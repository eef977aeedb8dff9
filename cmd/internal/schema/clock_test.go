package schema

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto/job"
)

func TestTheClockIsFoundByItsValues(t *testing.T) {
	t.Parallel()
	// The records are shuffled, and the names give nothing away.
	tables := drawn("y member joined seen booked", 4000, func(r *rand.Rand, _ int) []any {
		member, seen := r.IntN(200), 400+r.IntN(100)
		return []any{flag(r.IntN(200) < member), fmt.Sprint("m", member), day(member * 7 % 300), day(seen), day(seen - 1 - r.IntN(30))}
	})
	expect(t, jobFor(t, tables, Options{}), `holdout: \{column: seen,`, `\{name: member\}`,
		`booked would also do`, `not joined, because each member has only one`, `name: seen.*clock: true`, `final_stage: \{\}`)
	expect(t, jobFor(t, tables, Options{Columns: map[string]string{"time": "booked"}}), `holdout: \{column: booked,`)
	expect(t, jobFor(t, tables, Options{Columns: map[string]string{"time": ""}}), `holdout: \{valid: 0.1`, `!clock: true`)
}

func TestTheTimeOfASessionIsAClock(t *testing.T) {
	t.Parallel()
	expect(t, jobFor(t, drawn("y session item began", 4000, func(r *rand.Rand, i int) []any {
		item := r.IntN(40)
		return []any{flag(r.IntN(50) < item), fmt.Sprint("s", i/10), fmt.Sprint("i", item), day(i / 10)}
	}), Options{}), `holdout: \{column: began,`)
}

func TestAnAmbiguousTimeIsNamed(t *testing.T) {
	t.Parallel()
	expect(t, jobFor(t, drawn("y item time", 2000, func(r *rand.Rand, i int) []any {
		item := r.IntN(40)
		return []any{flag(r.IntN(50) < item), fmt.Sprint("i", item), day(i/20) + " 09:05:00 CST"}
	}), Options{}), `question: "time" is not read as times.*write the offset`, `holdout: \{valid: 0.1`)
}

func TestACrossMustBeatTheEmbeddingsOnLaterRecords(t *testing.T) {
	t.Parallel()
	jobOf := func(users, cities int, effect func(user, city int) float64) string {
		return jobFor(t, drawn("y time user city", 40_000, func(r *rand.Rand, i int) []any {
			user, city := r.IntN(users), r.IntN(cities)
			return []any{flag(r.Float64() < 1/(1+math.Exp(-2*effect(user, city)))), day(i / 1000), fmt.Sprint("u", user), fmt.Sprint("c", city)}
		}), Options{})
	}
	rankTwo := func(user, city int) float64 { return math.Sin(float64(user + 2*city)) }
	expect(t, jobOf(400, 6, rankTwo), `left out: user_city\w*: this cross of user and city was tried, but their embeddings predict later records better`)
	arbitrary := func(user, city int) float64 { return math.Sin(float64(user*user*city*city + user + city)) }
	expect(t, jobOf(30, 30, arbitrary), `cross: \[user, city\]`)
}

func TestOnlyAFollowerExpectsItsCrossesToDrift(t *testing.T) {
	t.Parallel()
	tables := func() Tables {
		return drawn("y time topic site", 12_000, func(r *rand.Rand, i int) []any {
			topic, site := r.IntN(10), r.IntN(10)
			effect := math.Sin(float64(topic*topic*site*site + topic + site))
			return []any{flag(r.Float64() < 0.5+0.3*effect), day(i / 1000), fmt.Sprint("t", topic), fmt.Sprint("s", site)}
		})
	}
	expect(t, jobFor(t, tables(), Options{Follows: true}), `cross: \[topic, site, time\], bins: 6`, `fold_span: 86400`, `!unused`)
	expect(t, jobFor(t, tables(), Options{}), `!_recent`, `!fold_span`)
}

// The bins of the time explain the quiet weekends of 18 days, and the nights of one day, but not those that are to come.
func TestAFollowerKeepsTheCyclesThatItsLabelDependsOn(t *testing.T) {
	t.Parallel()
	for part, c := range map[string]struct {
		days  int
		quiet func(time.Time) bool
	}{
		"weekday": {18, func(at time.Time) bool { return at.Weekday() == time.Saturday || at.Weekday() == time.Sunday }},
		"hour":    {1, func(at time.Time) bool { return at.Hour() < 6 }},
	} {
		const records = 27_000
		r := rand.New(rand.NewPCG(1, 2))
		log := table([]string{"click", "time", "site"}, records, func(i int) []string {
			at := time.Date(2026, 3, 2, 0, 0, i*c.days*daySeconds/records, 0, time.UTC)
			site := r.IntN(4)
			rate := 0.3 + 0.05*float64(site)
			if c.quiet(at) {
				rate *= 0.8
			}
			return []string{flag(r.Float64() < rate), at.Format(time.DateTime), fmt.Sprint("s", site)}
		})
		for _, follows := range []bool{false, true} {
			d, err := New(log, Options{Data: job.Data{Format: job.FormatCSV}, Follows: follows})
			if err != nil {
				t.Fatal(err)
			}
			if got := slices.ContainsFunc(d.fields, func(f field) bool { return f.Part == part && !f.left }); got != follows {
				t.Errorf("follows %t: the job has the %s: %t", follows, part, got)
			}
		}
	}
}
