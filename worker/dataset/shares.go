package dataset

import "fmt"

const (
	// A held-out split is far from its share if it is off by this factor. With fewer records than shareRecords, that may be chance.
	shareOff, shareRecords = 1.5, 200
	// mostHeldOut is the share of the records above which the bounds of a holdout look outdated.
	mostHeldOut = 0.6
)

// shareNotices names the splits of a holdout that have far more or fewer records than the job has asked for.
func (s *Set) shareNotices() (all []Notice) {
	h, train := s.schema.Held, s.splits["train"]
	if h == nil {
		return nil
	}
	total := float64(train.positives) + float64(train.Rows()-train.positives)/float64(s.schema.Negatives) // before they were sampled
	held := map[string]float64{}
	for _, name := range []string{"valid", "test"} {
		if p := s.splits[name]; p != nil && s.schema.HeldOut(name) {
			held[name] = float64(p.Rows())
			total += held[name]
		}
	}
	if share := (held["valid"] + held["test"]) / total; !h.Random() && share > mostHeldOut {
		return []Notice{{Text: fmt.Sprintf("data.holdout takes %.0f %% of the records: if newer ones have been added, move valid_from and test_from", 100*share)}}
	}
	why := "equal records stay together, and some seem to be very frequent: name an id of the records in data.identity.columns"
	if h.Group != "" {
		why = fmt.Sprintf("a single group of column %q may have many of them, such as one id for all guests: leave the column empty for such records", h.Group)
	}
	for i, name := range []string{"valid", "test"} {
		wanted := []float64{h.Valid, h.Test}[i] * total
		if got := held[name]; wanted > 0 && max(got, wanted) >= shareRecords && (got > shareOff*wanted || wanted > shareOff*got) {
			all = append(all, Notice{Split: name, Text: fmt.Sprintf("it has %.0f %% of the records instead of %.0f %%; %s", 100*got/total, 100*wanted/total, why)})
		}
	}
	return all
}
