package schema

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// feed has clicks that fall with the distance between two times, which spell writes. The other time is up to a day earlier, or
// later if the direction is 1.
func feed(direction int, spell func(time.Time) any) Tables {
	return drawn("y event_time other_at city", 4000, func(r *rand.Rand, i int) []any {
		now, minutes := time.Date(2026, 3, 1, 0, 7*i, 0, 0, time.UTC), 1+r.IntN(1440)
		other := spell(now.Add(time.Duration(direction*minutes) * time.Minute))
		return []any{flag(r.IntN(2400) > 900+minutes), spell(now), other, fmt.Sprint("c", r.IntN(5))}
	})
}

func TestASecondTimeIsAnAge(t *testing.T) {
	t.Parallel()
	const age = "name: other_at_age, column: other_at, until: event_time, type: numeric, transform: quantile"
	text := func(at time.Time) any { return at.Format(time.DateTime) }
	expect(t, jobFor(t, feed(-1, text), Options{}), age, "!name: other_at,", "!warning")
	expect(t, jobFor(t, feed(-1, func(at time.Time) any { return at.UnixMilli() }), Options{}), age, "!time_format")
	expect(t, jobFor(t, feed(-1, func(at time.Time) any { return at.Format("200601021504") }), Options{}), age+", time_format: yyyymmddhhmm")
	expect(t, jobFor(t, feed(1, text), Options{}), age, `question: "other_at" is mostly later than "event_time".*--type other_at=time`)
	for _, types := range []map[string]string{{"event_time": "drop"}, {"other_at": "numeric"}} {
		expect(t, jobFor(t, feed(-1, text), Options{Types: types}), "!until")
	}
}
