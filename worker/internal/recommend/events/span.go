package events

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

const (
	// The newest and the oldest twentieth of the times are examined. They belong to the span as far as they are at least
	// endDensity or startDensity times as dense as the others. Many services begin slowly.
	examinedShare, endDensity, startDensity = 0.05, 0.25, 0.05
	// fewTimes is how many events a density is measured on at least.
	fewTimes = 20
	// loneUsers is how many users may go on after the end of the span.
	loneUsers = 3

	// Times are in microseconds.
	second = 1_000_000
	day    = 86_400 * second
	// beforeAll stands for the time of an event outside the span.
	beforeAll = -1 << 61
)

// Span is the time in which a log is dense.
type Span struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// denseSpan returns that of sorted times, of which there is at least one.
func denseSpan(times []int64) Span {
	examined, mirrored := int(examinedShare*float64(len(times))), make([]int64, len(times))
	for i, at := range times {
		mirrored[len(times)-1-i] = -at
	}
	s := Span{-denseEnd(mirrored, examined, startDensity), denseEnd(times, examined, endDensity)}
	if s.From == s.To { // nearly all events were imported with one time
		return Span{times[0], times[len(times)-1]}
	}
	return s
}

// denseEnd returns the time up to which the last so many of sorted times continue the others. It maximizes the number of
// events minus what a share of the usual rate would give, so a night does not end the span, and scattered times do not extend it.
func denseEnd(times []int64, examined int, density float64) int64 {
	core := len(times) - 1 - examined
	first := min(examined, core/4) // the oldest times may be wrong too
	if times[core] == times[first] {
		return times[core]
	}
	// The lower rate counts, so that neither a recent peak nor a decline makes the rest look sparse.
	rate := float64(core-first) / float64(times[core]-times[first])
	if from := max(first, core-max(len(times)/10, fewTimes)); times[from] < times[core] {
		rate = min(rate, float64(core-from)/float64(times[core]-times[from]))
	}
	end, best := times[core], 0.0
	for i, at := range times[core+1:] {
		if gain := float64(i+1) - float64(density*rate*float64(at-times[core])); gain > best {
			end, best = at, gain
		}
	}
	return end
}

// spanOf returns that of a sample which is not empty.
func spanOf(sample []moment) Span {
	s := denseSpan(timesOf(sample))
	if end := sharedEnd(sample, s.To); end > s.From {
		s.To = end
	}
	return s
}

// continued extends the span to the sample of an update, which may be too small to count among all events.
func (s Span) continued(sample []moment) Span {
	if times := timesOf(sample); len(times) > 0 {
		examined := max(int(examinedShare*float64(len(times))), min(fewTimes, len(times)/2))
		s.To = max(s.To, sharedEnd(sample, denseEnd(times, examined, endDensity)))
	}
	return s
}

// liveSpan returns the time from the end of the earlier model to when the last file of an update was written. It is nil unless
// servers have written all of them.
func liveSpan(files []string, earlier *Span) *Span {
	if earlier == nil || !earlier.Clock() {
		return nil
	}
	live := &Span{earlier.To, earlier.To}
	for _, name := range files {
		file, served := job.ParseServed(name)
		if !served {
			return nil
		}
		live.To = max(live.To, file.Written.UnixMicro())
	}
	return live
}

// bound moves the end of a log into a liveSpan. It may lie later only if many users do, as with local times without a zone.
func (s Span) bound(end int64, sample []moment) int64 {
	ahead := map[uint64]bool{}
	for _, m := range sample {
		if m.Time > s.To {
			ahead[m.User] = true
		}
	}
	if len(ahead) <= loneUsers {
		end = min(end, s.To)
	}
	return max(end, s.From)
}

// sharedEnd moves an end back to a time that several users have reached, so that a robot cannot carry the log on alone.
func sharedEnd(sample []moment, end int64) int64 {
	last := map[uint64]int64{}
	for _, m := range sample {
		if was, has := last[m.User]; m.Time <= end && (!has || m.Time > was) {
			last[m.User] = m.Time
		}
	}
	times := slices.Sorted(maps.Values(last))
	return times[len(times)-1-min(loneUsers, len(times)/10)]
}

// Clock reports whether the times are dates, and not just numbers that grow.
func (s Span) Clock() bool { return dataset.IsClock(s.To) }

// Duration is at least 1.
func (s Span) Duration() int64 { return max(1, s.To-s.From) }

// HalfLife is that of recent popularity.
func (s Span) HalfLife() int64 { return int64(recentLife * float64(s.Duration())) }

// Outside reports whether a time is so far from the span that its clock must be wrong.
func (s Span) Outside(at int64) bool {
	slack := s.HalfLife()
	if s.Clock() {
		slack = max(slack, day)
	}
	return at > s.To+slack || at < s.From-max(slack, s.Duration()/4)
}

// at is the time by which an event is ordered and weighed. Those outside the span count as the oldest.
func (s Span) at(time int64) int64 {
	if s.Outside(time) {
		return beforeAll
	}
	return time
}

// inside returns the sorted times of the moments that are not outside.
func (s Span) inside(sample []moment) []int64 { return slices.DeleteFunc(timesOf(sample), s.Outside) }

// Show writes a time for people.
func (s Span) Show(at int64) string {
	if s.Clock() {
		return time.UnixMicro(at).UTC().Format("2006-01-02 15:04")
	}
	return fmt.Sprintf("%.12g", float64(at)/second)
}

// ShowLength writes a length of time for people.
func (s Span) ShowLength(length int64) string {
	switch seconds := float64(length) / second; {
	case !s.Clock():
		return fmt.Sprintf("%.3g", seconds)
	case length >= 2*day:
		return fmt.Sprintf("%.0f days", float64(length)/day)
	case seconds >= 7200:
		return fmt.Sprintf("%.0f hours", seconds/3600)
	default:
		return fmt.Sprintf("%.0f minutes", seconds/60)
	}
}

// The events of a log without a time get one from a hash of their user and item. So each user's items are in a random order that
// does not depend on the files, and the newest events are a random share.

// untimed is the span of such a log. It lies before all real times, and is so short that no count with a fixed half-life fades.
var untimed = Span{From: -1 << 60, To: -1<<60 + 1<<untimedBits}

const untimedBits = 20

// ErrUntimed is the error of what needs the order of the events.
var ErrUntimed = errors.New("the model's log has no time, so new events cannot be put after its own")

// Timed reports whether the log has times of its own. A span that is nil is that of an old model, which has.
func (s *Span) Timed() bool { return s == nil || s.From != untimed.From }

func drawnTime(user, item uint64) int64 {
	return untimed.From + int64(random.Word(user, item)>>(64-untimedBits))
}

// drawTimes gives the sample drawn times unless the log has real ones, and reports whether it has done so.
func (at *plan) drawTimes(s *survey, e *job.Events) bool {
	if e.Time != "" {
		objection := s.Times.Objection()
		if e.Continues || objection == "" {
			return false
		}
		at.tell("column %q counts as no time, because %s: leave out spec.data.events.time, or name a real time", e.Time, objection)
	}
	for i, m := range s.Sample {
		s.Sample[i].Time = drawnTime(m.User, m.Item)
	}
	return true
}
