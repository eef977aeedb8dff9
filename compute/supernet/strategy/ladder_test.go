package strategy

import (
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
)

// The winner spends the budget, and a field never gets more bytes than one that tells four times as much.
func TestLadderSpendsByWorth(t *testing.T) {
	t.Parallel()
	for _, fraction := range []float64{0.03, 0.05, 0.1, 0.2} {
		cfg := bitConfig(Ladder, 1)
		cfg.Budget.Fraction = fraction
		s := begin(t, cfg, bitSpace())
		best, _ := searchBits(t, s)
		if n := len(s.Trials()); n > 26 || best.Bytes > s.limit || float64(best.Bytes) < 0.98*float64(s.limit) {
			t.Errorf("%v: %d candidates, the winner has %d bytes of %d", fraction, n, best.Bytes, s.limit)
		}
		r := s.Report(nil)
		for i, a := range r.Fields {
			for j, b := range r.Fields {
				if importance(i) > 4*importance(j) && a.Bytes < b.Bytes {
					t.Errorf("%v: %+v has less than %+v", fraction, a, b)
				}
			}
		}
		if !r.ByRule || r.OneWidth.Score != nil || fraction == 0.05 && *r.OneWidth != (OneWidth{Width: 8, Precision: embedding.Int2}) {
			t.Errorf("%v: by rule %v, one width %+v", fraction, r.ByRule, r.OneWidth)
		}
	}
}

// Rows that tell nothing go, those that tell stay; and the winner is named, however badly the frozen supernet scores it.
func TestLadderDropsTheRowsThatTellNothing(t *testing.T) {
	t.Parallel()
	s := begin(t, bitConfig(Ladder, 1), bitSpace())
	for c := s.Ask(); len(c) > 0; c = s.Ask() {
		var scores []Score
		for _, one := range c {
			auc := 0.9
			for f := range 12 {
				if one.Width(f) < 16 {
					auc -= 0.02
				}
				if f%2 == 0 && s.Space().Level(one, f).Kept < 1000 {
					auc -= 0.01
				}
			}
			scores = append(scores, Score{AUC: auc})
		}
		if err := s.Tell(scores); err != nil {
			t.Fatal(err)
		}
	}
	for f, field := range s.Report(nil).Fields {
		if (field.Kept == 1000) != (f%2 == 0) {
			t.Errorf("field %d keeps %d rows", f, field.Kept)
		}
	}
}
