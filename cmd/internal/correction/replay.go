package correction

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"
)

// settleShare is by which share the labels of a replay grow between two fits at least, as a server's do that has no time for more.
const settleShare = 32

// Never is the Seen of a record for Replay that has no label.
const Never = math.MaxInt64

// Replay scores records in the order of their times, and learns each label once a delay has passed. It returns the corrected scores, in
// the given order. It sets the IDs of the labels, and what a server would store with them.
func (c *Learner) Replay(ctx context.Context, records []*Label, delay time.Duration) ([]float32, error) {
	for i, r := range records {
		r.ID, r.Seen = uint64(i), max(r.Seen, r.At+delay.Microseconds())
	}
	sorted := slices.SortedFunc(slices.Values(records), func(a, b *Label) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.ID, b.ID)) })
	labels := slices.DeleteFunc(slices.Clone(sorted), func(r *Label) bool { return r.Seen == Never })
	scores := make([]float32, len(records))
	var shifts []float32
	learned, settled := 0, 0
	for _, r := range sorted {
		from := learned
		for learned < len(labels) && labels[learned].Seen < r.At {
			learned++
		}
		c.Add(labels[from:learned])
		if !c.Settled() && learned-settled >= c.Held()/settleShare {
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			c.Settle()
			settled = learned
		}
		shifts = c.Shifts(shifts[:0], r.Keys, []int64{r.At})
		scores[r.ID] = r.Score
		Shift(scores[r.ID:][:1], shifts)
	}
	return scores, nil
}
