package gate

import (
	"cmp"
	"context"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/report"
)

// A recommender from scratch is compared with the current one by the recall that each had on its own held-out events. On the
// new events, a sound current model may fail too, because it lacks the newest items.

// recall is the share of held-out events that a recommender's lists have found, and that the most popular items have.
type recall struct {
	Events     int     `json:"events"`
	Model      float64 `json:"model"`
	Popularity float64 `json:"popularity"`
}

// recallOf returns nil if the report, which may be nil, has measured no events.
func recallOf(r *report.Recommender) *recall {
	if r == nil || r.Events == 0 || len(r.Methods) == 0 {
		return nil
	}
	found := &recall{Events: r.Events, Model: r.Methods[0].Recall}
	for _, m := range r.Methods {
		if m.Method == report.RecentPopularity {
			found.Popularity = m.Recall
		}
	}
	return found
}

// referenceRecall returns what a later recommender is compared with. An update with few events passes on the earlier model's.
func (c Candidate) referenceRecall(earlier *recall) *recall {
	own := recallOf(c.Recommender)
	if own == nil || own.Events < leastRecords {
		return cmp.Or(earlier, own)
	}
	return own
}

// compareRecommenders checks a recommender from scratch against the model that it replaces, whose record is before.
func (e *examination) compareRecommenders(ctx context.Context, before *record) error {
	was := before.Recall
	if was == nil { // the records of release 0.9 have none
		result, err := ResultOf(ctx, e.Replaces)
		if err != nil {
			return err
		}
		was = recallOf(result.Recommender)
	}
	now := recallOf(e.Recommender)
	if was == nil || now == nil {
		e.failIncomparable("they are not both recommenders with a recall on held-out events")
		return nil
	}
	e.recalls(*was, *now)
	return nil
}

// recalls fails a recommender that has lost most of the current one's recall, or most of its lead over the popular items.
func (c checks) recalls(was, now recall) {
	if now.Model >= was.Model || !differ(now.Model, float64(now.Events), was.Model, float64(was.Events)) {
		return
	}
	kept, lead := 1-c.FileAUCDrop, was.Model-was.Popularity
	failure := report.GateFailure{Check: job.CheckLists}
	switch {
	case now.Model < kept*was.Model:
		c.fail(failure, "the new model's lists find %s of its held-out events, and those of the current model found %s", show.Percent(now.Model), show.Percent(was.Model))
	case lead > 0 && now.Model-now.Popularity < kept*lead:
		c.fail(failure, "the new model's lists find %s of its held-out events and the popular items %s, while the current model had %s against %s: check that the events have the right users",
			show.Percent(now.Model), show.Percent(now.Popularity), show.Percent(was.Model), show.Percent(was.Popularity))
	}
}
