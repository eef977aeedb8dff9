package dataset

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// Repeated visits may explain why many histories end with their record's own item. They do not if at least leakRecords do, and
// if the share among the positives exceeds the share among the negatives by leakCertain.
const leakRecords, leakCertain = 100, 0.9

// leakNotices judges the positives whose history ends with their own item. If the negatives' histories end so too, as with the
// page that a user is looking at, that says nothing about the label.
func (s *Set) leakNotices(t *fault.Tally) []Notice {
	var positives, negatives float64
	for _, name := range schema.SplitNames {
		p := s.splits[name]
		if p == nil {
			continue
		}
		own := cmp.Or(p.positives, p.Rows())
		others := float64(p.Rows() - own)
		if name == "train" && s.schema.Negatives > 0 {
			others /= float64(s.schema.Negatives) // the tallies are from before they were sampled
		}
		positives += float64(own)
		negatives += others
	}
	lead := float64(t.Count) / positives
	if i := slices.IndexFunc(s.found.Tallies, func(o fault.Tally) bool { return o.Kind == fault.OddEcho && o.Field == t.Field }); i >= 0 && negatives > 0 {
		lead -= float64(s.found.Tallies[i].Count) / negatives
	}
	if t.Count < 10 || lead <= 0.5 {
		return nil
	}
	n := Notice{Field: s.schema.Named(t.Field).Name, File: t.First.File, Line: t.First.Line, Count: t.Count}
	n.Text = fmt.Sprintf("in %d records the history ends with the record's own item, which leaks the answer: keep only the events before the record", t.Count)
	if t.Count >= leakRecords && lead >= leakCertain && (negatives > 0 || s.schema.Retrieval) { // a regression has no negatives to compare with
		n.Refuses = everyJob
	}
	return []Notice{n}
}
