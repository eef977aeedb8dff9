package events

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
)

// Update is what the publishing gate needs to know of the log's own events, without those of an earlier model.
type Update struct {
	// Events counts them, and Outside those with wrong times, such as Example.
	Events  int64 `json:"events"`
	Outside int64 `json:"outside,omitempty"`
	Example int64 `json:"example,omitempty"`
	// Choices counts the newest ones.
	Choices int64 `json:"choices"`
	// Pause is the longest time without a choice since the earlier model's last one.
	Pause Span `json:"pause"`
}

func timesOf(sample []moment) []int64 {
	times := make([]int64, len(sample))
	for i, m := range sample {
		times[i] = m.Time
	}
	slices.Sort(times)
	return times
}

// divide decides the ranges of the users, the span, which choices count, and which are the newest. live is that of liveSpan.
func (at *plan) divide(s *survey, e *job.Events, live *Span) error {
	if s.Tally.Events == s.Tally.Earlier && len(s.Removed) == 0 || s.Tally.Events == 0 {
		return inputError("the log has no event with both a user and an item: check the columns %q and %q", e.User, e.Item)
	}
	if s.Choices == 0 {
		return inputError("no action of the log has a weight above 0, so there is nothing to predict: check spec.data.events.actions")
	}
	at.Ranges = int((s.Tally.Events-1)/rangeEvents) + 1
	at.Queries = min(max(2000, 400_000_000/int64(len(s.Items))), 8000) // each is compared with all items
	at.Folder.Update = &Update{Events: s.Tally.Events - s.Tally.Earlier}
	each := float64(s.Choices) / float64(len(s.Sample))
	drawn := at.drawTimes(s, e)
	s.dropOverlap()
	at.Quotas = quotasOf(s.Sample)
	all, newest := at.Quotas.counted(s.Sample), s.Own
	at.Span, at.Cut = spanOf(all), math.MinInt64
	if drawn {
		at.Span = untimed
	}
	if !e.Continues {
		times := at.Span.inside(all)
		at.Cut = max(times[int(float64(len(times))*(1-e.Holdout))], times[0]+1)
		if at.Cut > times[len(times)-1] {
			return at.tooShort(e)
		}
		newest = slices.DeleteFunc(slices.Clone(s.Sample), func(m moment) bool { return at.Span.at(m.Time) < at.Cut })
	}
	at.NewestQuotas = quotasOf(newest)
	if text := at.Quotas.notice(s.Sample, s.Lines, heavyShare, "the events"); text != "" {
		at.tell("%s", text)
	} else if text := at.NewestQuotas.notice(newest, s.Lines, 0.1, "the newest events"); text != "" {
		at.tell("%s", text)
	}
	newest = at.NewestQuotas.counted(at.Quotas.counted(newest))
	early := slices.DeleteFunc(slices.Clone(all), func(m moment) bool { return !m.Earlier && at.Span.at(m.Time) >= at.Cut })
	if e.Continues {
		at.Span = at.Span.continued(newest)
	}
	if live != nil {
		at.Span.To = live.bound(at.Span.To, newest)
	}
	at.findSteps(at.Span.inside(early), at.Span.inside(all), at.Span.inside(newest), each)
	return nil
}

// tooShort is the error of a log that cannot be divided into events to train on and events to hold out.
func (at *plan) tooShort(e *job.Events) error {
	if !at.Span.Timed() {
		return inputError("the log has too few positive interactions to hold some of them out: give it more events")
	}
	return inputError("the log is too short to hold out its newest positive interactions: check column %q, or raise spec.data.events.holdout", e.Time)
}

// dropOverlap takes out of the samples what an update has from the time of the earlier model, because that may have it too.
func (s *survey) dropOverlap() {
	earlier := slices.DeleteFunc(slices.Clone(s.Sample), func(m moment) bool { return !m.Earlier })
	if len(earlier) == 0 {
		return
	}
	end := denseSpan(timesOf(earlier)).To
	overlaps := func(m moment) bool { return !m.Earlier && m.Time <= end }
	s.Sample, s.Own = slices.DeleteFunc(s.Sample, overlaps), slices.DeleteFunc(s.Own, overlaps)
}

// findSteps takes the sorted times of three samples. One of early or all stands for so many choices each.
func (at *plan) findSteps(early, all, newest []int64, each float64) {
	end := at.Span.From
	if len(early) > 0 {
		end = min(early[len(early)-1], at.Span.To)
	}
	at.Periods = []period{at.periodTo(end, all, each)}
	steps := min(stepsMax, int(math.Round(float64(len(all)-len(early))/float64(len(all))/stepShare)))
	for i := 1; i < steps && len(newest) > 0; i++ {
		begins := newest[len(newest)*i/steps]
		if first, _ := slices.BinarySearch(newest, begins); first > 0 && !slices.Contains(at.Folder.Steps, begins) {
			at.Folder.Steps = append(at.Folder.Steps, begins)
			at.Periods = append(at.Periods, at.periodTo(max(end, min(newest[first-1], at.Span.To)), all, each))
		}
	}
	at.Periods = append(at.Periods, at.periodTo(at.Span.To, all, each))
	pause := &at.Folder.Update.Pause
	for _, next := range newest {
		if next-end > pause.To-pause.From {
			*pause = Span{end, next}
		}
		end = max(end, next)
	}
}

// periodTo returns the period of the counts up to a time.
func (at *plan) periodTo(end int64, all []int64, each float64) period {
	p := period{Span: Span{at.Span.From, end}, NeighborsFrom: beforeAll + 1}
	n, _ := slices.BinarySearch(all, end+1)
	if kept := int(neighborEvents / each); kept < n {
		p.NeighborsFrom = all[n-1-kept]
	}
	return p
}
