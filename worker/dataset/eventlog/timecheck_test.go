package eventlog

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/random"
)

func TestACounterOfLinesIsNoTime(t *testing.T) {
	const lines, each, second = 60_000, 10, 1_000_000
	r := rand.New(rand.NewPCG(1, 1))
	for name, c := range map[string]struct {
		line func(i int) (user, item, seconds int)
		want string
	}{
		"sorted by user":        {func(i int) (int, int, int) { return i / each, r.IntN(500), i }, "sorted by user"},
		"a third of the lines":  {func(i int) (int, int, int) { return i / each, r.IntN(500), 3*i + r.IntN(3) }, "sorted by user"},
		"sorted by item":        {func(i int) (int, int, int) { return r.IntN(500), i / each, i }, "sorted by item"},
		"one value":             {func(i int) (int, int, int) { return i / each, i % 500, 1_700_000_000 }, "one value"},
		"in the order of time":  {func(i int) (int, int, int) { return r.IntN(5000), r.IntN(500), i }, ""},
		"overlapping sessions":  {func(i int) (int, int, int) { return i/each + r.IntN(3), r.IntN(500), i }, ""},
		"positions of a user":   {func(i int) (int, int, int) { return i / each, r.IntN(500), i % each }, ""},
		"numbers of baskets":    {func(i int) (int, int, int) { return i / each, r.IntN(500), i / each }, ""},
		"one session at a time": {func(i int) (int, int, int) { return i / each, r.IntN(500), 30*i + r.IntN(30) }, ""},
		"dates":                 {func(i int) (int, int, int) { return i / each, r.IntN(500), 1_700_000_000 + i }, ""},
	} {
		var whole, merged TimeCheck
		var shares [3]TimeCheck
		for i := range lines {
			user, item, at := c.line(i)
			e := Event{User: random.Word(1, uint64(user)), Item: random.Word(2, uint64(item)), Time: int64(at) * second}
			whole.Add(e)
			shares[i%len(shares)].Add(e)
		}
		for _, share := range shares {
			merged.Merge(share)
		}
		got := whole.Objection()
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") || merged.Objection() != got {
			t.Errorf("%s: the objection is %q, and %q in shares; want %q", name, got, merged.Objection(), c.want)
		}
	}
}
