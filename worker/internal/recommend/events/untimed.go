package events

import (
	"errors"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
)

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
