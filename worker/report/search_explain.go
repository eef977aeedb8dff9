package report

import (
	"fmt"
	"math"
	"strings"

	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/proto/text/show"
)

// explainField says in words what a field got and why, as far as the search has measured it.
func (r *Result) explainField(i int) string {
	s := r.Search
	f := s.Fields[i]
	text := fmt.Sprintf("%s: %d of %d dimensions", f.Name, f.Width, f.Full)
	if f.Precision != "" && f.Width > 0 {
		text += " as " + f.Precision
	}
	if f.Kept < f.Rows {
		text += fmt.Sprintf(", %s of %s rows", show.Grouped(uint64(f.Kept)), show.Grouped(uint64(f.Rows)))
	}
	if all := s.Bytes(*s.Best); f.Bytes > 0 {
		text += fmt.Sprintf(", %.0f %% of the bytes", 100*float64(f.Bytes)/float64(max(1, all)))
	}
	var notes []string
	if f.Planted != nil {
		notes = append(notes, fmt.Sprintf("its true dimension is %d", *f.Planted))
	}
	if f.EffectiveRank > 0 {
		notes = append(notes, fmt.Sprintf("in the supernet its rows use %.1f", f.EffectiveRank))
	}
	if len(notes) > 0 {
		text += " (" + strings.Join(notes, ", ") + ")"
	}
	if s.ByRule {
		return text + ". " + r.probes(i)
	}
	return text + ". " + r.neighbours(i)
}

// probes tells what the supernet loses with the least of a field, and without the rows that the winner lacks.
func (r *Result) probes(i int) string {
	s := r.Search
	full, _ := trialOf(s, s.Largest)
	text := "Its dimension is fixed"
	for width := range s.Largest.Width(i) {
		if t, ok := trialOf(s, s.Largest.With(i, width)); ok {
			with := "Without its embedding"
			if width > 0 {
				with = "With " + choiceName(s, 0, width, -1)
			}
			text = with + " the supernet loses " + r.tell(strategy.Lost(full, t))
		}
	}
	if f, at := s.Fields[i], len(s.Fields)+i; f.Kept < f.Rows && at < s.Largest.Fields() {
		if t, ok := trialOf(s, s.Largest.With(at, s.Best.Candidate.Width(at))); ok {
			text += ", without the dropped rows " + r.tell(strategy.Lost(full, t))
		}
	}
	return text + "."
}

// tell writes a difference between two candidates.
func (r *Result) tell(merit float64) string {
	if merit < r.resolution() {
		return "nothing that the validation split can tell"
	}
	return fmt.Sprintf("%.4f %s", merit, meritUnit(r.Search))
}

// neighbours tells what the winner would lose with less of a field, and gain with more of it.
func (r *Result) neighbours(i int) string {
	less, more := r.neighbour(i, -1), r.neighbour(i, 1)
	var all []string
	if less != nil {
		all = append(all, fmt.Sprintf("With %s it loses %s", less.what, r.tell(-less.gain)))
	}
	if more != nil {
		verb := "with"
		if less == nil {
			verb = "With"
		}
		price := "no more bytes"
		if more.bytes > 0 {
			price = show.Bytes(more.bytes) + " more"
		}
		all = append(all, fmt.Sprintf("%s %s it gains %s, for %s", verb, more.what, r.tell(more.gain), price))
	}
	if all == nil {
		return "Less or more of it was not measured."
	}
	return strings.Join(all, "; ") + "."
}

// neighbour is the winner with another choice for one field.
type neighbour struct {
	what  string
	gain  float64
	bytes int64
}

// neighbour returns the next one in a direction that was scored: of widths, rows and precisions the
// one with the best score.
func (r *Result) neighbour(field, direction int) (best *neighbour) {
	s := r.Search
	base, n := s.Best.Candidate, len(s.Fields)
	for at := field; at < base.Fields(); at += n {
		var next *strategy.Trial
		distance := math.MaxInt
		for k, t := range s.Trials {
			d := direction * (t.Candidate.Width(at) - base.Width(at))
			if d > 0 && d < distance && t.Candidate == base.With(at, t.Candidate.Width(at)) {
				next, distance = &s.Trials[k], d
			}
		}
		if next == nil {
			continue
		}
		found := &neighbour{what: choiceName(s, at/n, next.Candidate.Width(at), direction), gain: -strategy.Lost(*s.Best, *next), bytes: s.Bytes(*next) - s.Bytes(*s.Best)}
		if best == nil || found.gain > best.gain {
			best = found
		}
	}
	return best
}

// choiceName is what a number of a candidate means, in the block of the widths, or of the rows or
// precisions behind it.
func choiceName(s *strategy.Report, block, choice, direction int) string {
	switch {
	case block == 0 && choice == 1:
		return "1 dimension"
	case block == 0:
		return fmt.Sprintf("%d dimensions", choice)
	case len(s.Precisions) > 0 && block == s.Largest.Fields()/len(s.Fields)-1:
		return s.Precisions[choice-1]
	case direction < 0:
		return "fewer rows"
	}
	return "more rows"
}
