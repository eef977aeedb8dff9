package strategy

import (
	"slices"

	"github.com/fathom-train/fathom/compute/random"
)

// draws is a sequence of random numbers, each used once.
type draws struct {
	stream, next uint64
}

func (d *draws) below(n int) int {
	d.next++
	return int(random.Below(d.stream, d.next, uint64(n)))
}

func (d *draws) unit() float64 {
	d.next++
	return random.Unit64(random.Word(d.stream, d.next))
}

// random draws a candidate within the limit: uniform widths, drawn again until
// they fit; after rejectionsMax they are narrowed until they do.
func (s Space) random(d *draws, limit int64) Candidate {
	var c Candidate
	for range rejectionsMax {
		c = s.pick(func(f Field) int { return f.Choices[d.below(len(f.Choices))] })
		if s.Size(c) <= limit {
			return c
		}
	}
	return s.fit(c, d, limit)
}

// rejectionsMax bounds the uniform draws of one candidate. It is small, because
// narrowing costs little and a tight budget rejects nearly all of them.
const rejectionsMax = 4

// fit narrows random fields, one choice at a time, until the candidate is within
// the limit. Fields with many rows are no more likely than others.
func (s Space) fit(c Candidate, d *draws, limit int64) Candidate {
	for s.Size(c) > limit {
		f := d.below(len(s.Fields))
		field := s.Fields[f]
		at := slices.Index(field.Choices, c.Width(f))
		if at == 0 || field.Kept == 0 {
			continue // there is another one: the smallest candidate fits
		}
		c = c.With(f, field.Choices[at-1])
	}
	return c
}
