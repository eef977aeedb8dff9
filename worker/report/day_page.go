package report

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/fathom-train/fathom/proto/text/show"
)

// daysSection is a follower's history on a page.
type daysSection struct {
	Plots []*plot
	Heads []string
	// Rows begin with the newest day.
	Rows   []dayRow
	Legend string
}

type dayRow struct {
	Name, Outcome, Remarks string
	Figures                []string
	// Odd marks a day that is in no model, or that has a note.
	Odd bool
}

// newDaysSection returns nil without days.
func newDaysSection(days []Day) *daysSection {
	if len(days) == 0 {
		return nil
	}
	days = withNotesOnce(days)
	rows := dayRows(days)
	last := len(rows[0]) - 1
	// The outcome follows the name, where a phone has it in view.
	heads := slices.Concat([]string{rows[0][0], rows[0][last-1]}, rows[0][1:last-1])
	s := &daysSection{Plots: dayPlots(days), Heads: heads, Legend: dayLegend(days)}
	shown := days[len(days)-len(rows[1:]):]
	gaps := missingDates(shown)
	for i, row := range slices.Backward(rows[1:]) {
		odd := shown[i].Outcome != DayPublished || shown[i].Note != ""
		s.Rows = append(s.Rows, dayRow{Name: row[0], Figures: row[1 : last-1], Outcome: row[last-1], Remarks: row[last], Odd: odd})
		if dates := gaps[i]; dates != "" {
			s.Rows = append(s.Rows, dayRow{Name: dates, Outcome: "no data", Figures: slices.Repeat([]string{"-"}, last-2),
				Remarks: "No update has had a file of this date. A follower ignores files of 0 bytes.", Odd: true})
		}
	}
	return s
}

// missingDates has the dates between a day and the day before, by its index. It is empty unless most days follow each other daily.
func missingDates(days []Day) map[int]string {
	const day = 24 * time.Hour
	gaps := map[int]string{}
	for i := 1; i < len(days); i++ {
		before, after := days[i-1].Time, days[i].Time
		if before.IsZero() || after.Sub(before).Round(day) <= day {
			continue
		}
		gaps[i] = before.Add(day).Format(time.DateOnly)
		if after.Sub(before).Round(day) > 2*day {
			gaps[i] += " to " + after.Add(-day).Format(time.DateOnly)
		}
	}
	if 2*len(gaps) >= len(days) {
		return nil
	}
	return gaps
}

// withNotesOnce leaves the note on a training only to the newest of its days.
func withNotesOnce(days []Day) []Day {
	days = slices.Clone(days)
	told := map[uint64]string{}
	for i, d := range slices.Backward(days) {
		if d.Note == told[d.Link] {
			days[i].Note = ""
		} else if d.Note != "" {
			told[d.Link] = d.Note
		}
	}
	return days
}

// dayPlots has a diagram for each figure that varies between the days. A figure is NaN where a day lacks it.
func dayPlots(days []Day) (plots []*plot) {
	metric := mainMetric(days)
	figures := []struct {
		id, title string
		of        func(Day) float64
	}{
		{"score", MetricTitle(metric) + " of the served model", func(d Day) float64 {
			if !d.Served() {
				return math.NaN()
			}
			if own, value := d.Headline(); own == metric {
				return float64(value)
			}
			return math.NaN()
		}},
		{"level", "Calibration ratio: mean prediction / label rate", func(d Day) float64 { return ifPositive(d.Calibration) }},
		{"rate", "Label rate", func(d Day) float64 {
			if d.LabelRate != nil {
				return *d.LabelRate
			}
			return math.NaN()
		}},
		{"records", "Records", func(d Day) float64 { return ifPositive(float64(d.Records)) }},
	}
	for _, figure := range figures {
		published := series{Name: "published", Class: "front", Line: true}
		others := series{Name: "in no model", Class: "winner"}
		for i, d := range days {
			at := point{X: float64(i), Y: figure.of(d), Title: fmt.Sprintf("%s: %s; %s", d.Label(), d.Figures(), d.outcome())}
			switch {
			case math.IsNaN(at.Y):
			case d.Outcome == DayPublished:
				published.Points = append(published.Points, at)
			default:
				at.Mark = true
				others.Points = append(others.Points, at)
			}
		}
		all := slices.Concat(published.Points, others.Points)
		if slices.ContainsFunc(all, func(p point) bool { return p.Y != all[0].Y }) {
			p := newPlot(dayAxis(days), plotHeight, figure.title, published, others)
			p.ID = "days/" + figure.id
			plots = append(plots, p)
		}
	}
	return plots
}

func ifPositive(v float64) float64 {
	if v > 0 {
		return v
	}
	return math.NaN()
}

// dayAxis has the days at equal distances, because not all of them have a time.
func dayAxis(days []Day) xAxis {
	return xAxis{label: "day", unit: 1, text: func(v float64) string {
		i := int(v)
		switch {
		case float64(i) != v || i >= len(days):
			return ""
		case days[i].Time.IsZero():
			return show.Grouped(i + 1)
		}
		return days[i].Time.Format(time.DateOnly)[len("2006-"):]
	}}
}
