package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
)

// FieldsInSummary is how many fields of the exported model a summary lists.
const FieldsInSummary = 8

// frontierLines show a frontier, which may be nil, and its largest fields in a terminal, after an empty line.
func frontierLines(f *frontier.Frontier, fields int) (lines []string) {
	if f == nil {
		return nil
	}
	nameWidth := 24
	if fields > FieldsInSummary { // the names are to be copied
		nameWidth = math.MaxInt
	}
	if rows := keptRows(f, nameWidth); len(rows) > 1 {
		lines = append([]string{""}, show.Columns("lrrrr", rows[:1+min(len(rows)-1, fields)])...)
	}
	lines = slices.Concat(lines, []string{""}, show.Columns("lrrrrrr", frontierRows(f)))
	return append(lines, show.Wrap(frontierNote(f), 80)...)
}

func frontierRows(f *frontier.Frontier) [][]string {
	full := f.Points[0]
	rows := [][]string{{"frontier", MetricTitle(full.Score.Metric), "change", "+-", "artifact", "servers", "cost"}}
	// Five significant digits tell the scores apart.
	digits := min(4, max(0, 5-len(fmt.Sprintf("%.0f", full.Score.Value))))
	for i, p := range f.Points {
		row := []string{fmt.Sprint(i+1, "  ", p.Method), fmt.Sprintf("%.*f", digits, p.Score.Value), fmt.Sprintf("%+.*f", digits, p.Score.Difference),
			fmt.Sprintf("%.*f", digits, p.Score.Margin), show.Bytes(p.Bytes), show.Bytes(p.ServerBytes), fmt.Sprintf("%.0f %%", 100*float64(p.Cost)/float64(full.Cost))}
		if i+1 == f.Chosen {
			row[0] = fmt.Sprint(i+1, "* ", p.Method)
		}
		if i == 0 {
			row[2], row[3] = "", ""
		}
		rows = append(rows, row)
	}
	return rows
}

func frontierNote(f *frontier.Frontier) string {
	full, exported := f.Points[0], "No point fits the budget."
	if f.Chosen > 0 {
		p := f.Points[f.Chosen-1]
		if exported = fmt.Sprintf("Point %d is the exported model. It uses %d of %d fields", f.Chosen, p.FieldCount, full.FieldCount); len(p.Hidden) > 0 {
			exported += ", and hidden layers of " + strings.ReplaceAll(fmt.Sprint(p.Hidden), " ", ", ")
		}
		exported += "."
		if p.FieldCount < full.FieldCount {
			exported += " A cross may still read the column of a removed field."
		}
	}
	scored := "the " + full.Score.Split + " split"
	if full.Score.Task != "" {
		scored = "task " + text.Line(full.Score.Task) + " on " + scored
	}
	return fmt.Sprintf("%s Scores are those of %s, with 95 %% intervals. The servers' memory and the cost of a prediction are estimates. "+
		"To get another point, run fathom export --model RUN --point N --out DIR.", exported, scored)
}

// ChosenField is what a search has left of a field. With the dimension 0 it has only a first-order weight, unless it is removed.
type ChosenField struct {
	Name          string `json:"name"`
	Dimension     int    `json:"dimension"`
	FullDimension int    `json:"full_dimension"`
	Removed       bool   `json:"removed"`
	Rows          int64  `json:"rows"`
	Kept          int64  `json:"kept"`
	Bytes         int64  `json:"bytes,omitempty"`
}

// ChosenFields returns every field of a job with a serving budget or a search, in the order of the job.
func (r *Result) ChosenFields() []ChosenField {
	all := chosenFields(r.Frontier)
	if r.Search == nil || r.Search.Best == nil || len(all) > 0 {
		return all
	}
	for _, f := range r.Search.Fields {
		all = append(all, ChosenField{Name: f.Name, Dimension: f.Width, FullDimension: f.Full, Rows: f.Rows, Kept: f.Kept, Bytes: f.Bytes})
	}
	return all
}

// chosenFields compares the chosen point of a frontier, which may be nil, with the full model.
func chosenFields(f *frontier.Frontier) (all []ChosenField) {
	if f == nil || f.Chosen == 0 {
		return nil
	}
	kept := map[string]frontier.Field{}
	for _, field := range f.Points[f.Chosen-1].Fields {
		kept[field.Name] = field
	}
	for _, was := range f.Points[0].Fields {
		is, used := kept[was.Name]
		all = append(all, ChosenField{Name: was.Name, Dimension: is.Dimension, FullDimension: was.Dimension, Removed: !used, Rows: was.Rows, Kept: is.Rows, Bytes: is.Bytes})
	}
	return all
}

// keptRows lists what each field has in the chosen point, the largest first.
func keptRows(f *frontier.Frontier, nameWidth int) [][]string {
	rows := [][]string{{"fields by size", "dimension", "rows", "kept", "size"}}
	for _, is := range slices.SortedStableFunc(slices.Values(chosenFields(f)), func(a, b ChosenField) int { return cmp.Compare(b.Bytes, a.Bytes) }) {
		row := []string{show.Clip(text.Line(is.Name), nameWidth), fmt.Sprint(is.Dimension), show.Grouped(is.Rows), show.Grouped(is.Kept), show.Bytes(is.Bytes)}
		if is.Removed {
			row[1] = "removed"
		}
		rows = append(rows, row)
	}
	return rows
}

// addFrontier puts its chart and tables before those of the budget.
func (s *section) addFrontier(f *frontier.Frontier) {
	front, plain := series{Name: "full model and supernet", Class: "front", Line: true}, series{Name: "simpler methods", Class: "uniform"}
	chosen := series{Name: "exported", Class: "winner"}
	for i, p := range f.Points {
		at := point{X: float64(p.Bytes), Y: p.Score.Value, Title: fmt.Sprintf("%d: %s, %s, %.5g +- %.2g", i+1, p.Method, show.Bytes(p.Bytes), p.Score.Value, p.Score.Margin)}
		if p.Method == frontier.Full || p.Method == frontier.Supernet {
			front.Points = append(front.Points, at)
		} else {
			plain.Points = append(plain.Points, at)
		}
		if at.Mark = true; i+1 == f.Chosen {
			chosen.Points = append(chosen.Points, at)
		}
	}
	score := f.Points[0].Score
	size := xAxis{label: "size of the artifact, KiB", unit: 1024, text: func(v float64) string { return show.Grouped(uint64(v / 1024)) }, log: true}
	s.Frontier = newPlot(size, plotHeight, MetricTitle(score.Metric)+" on the "+score.Split+" split", front, chosen, plain)
	s.Frontier.ID = s.ID + "/frontier"
	s.Small, s.SmallNotes = slices.Insert(s.Small, 0, frontierRows(f)), slices.Insert(s.SmallNotes, 0, frontierNote(f))
	if rows := keptRows(f, 60); len(rows) > 1 {
		s.Small = append(s.Small, rows)
	}
}
