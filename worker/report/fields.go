package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/internal/numbering"
)

// Field is what the data have of a field, and how its embedding does.
type Field struct {
	Name string `json:"name"`
	// Values counts the different ones in training, with those of fields that share rows.
	Values uint64 `json:"values"`
	// Unknown is the share of another split's values that training does not have.
	Unknown *float64 `json:"unknown,omitempty"`
	// Norm is the mean norm of the embeddings that samples read, Gradient the root mean square of
	// the gradients of their losses by them, both at Step; 0: not measured.
	Step     uint64  `json:"step,omitempty"`
	Norm     float64 `json:"norm,omitempty"`
	Gradient float64 `json:"gradient,omitempty"`
}

func fieldsOf(s *proto.JobStatus) (all []Field) {
	for _, f := range s.GetFields() {
		one := Field{Name: f.GetName(), Values: f.GetValues(), Step: f.GetStep(), Norm: show.Finite(float64(f.GetNorm())), Gradient: show.Finite(float64(f.GetGradient()))}
		if f.GetCompared() {
			one.Unknown = new(show.Finite(f.GetUnknown()))
		}
		all = append(all, one)
	}
	return all
}

// From these on a field is told of.
const (
	unknownHigh  = 0.5 // the notices about the data have the words
	normFar      = 20  // times the median of all fields
	gradientFar  = 50
	growthFar    = 4  // times that of the median field, in the second half of the steps
	fieldsJudged = 4  // of fewer none is far from the others
	stepsJudged  = 64 // before, embeddings have hardly left their first values
)

// fieldFaults says which fields cause trouble, and what to do; by field.
func fieldFaults(fields []Field, course []FieldNorms) map[string]string {
	faults := map[string]string{}
	if len(fields) < fieldsJudged || len(course) == 0 || course[len(course)-1].Step < stepsJudged {
		return faults
	}
	growths := growth(fields, course)
	norm := median(fields, func(i int) float64 { return fields[i].Norm })
	gradient := median(fields, func(i int) float64 { return fields[i].Gradient })
	grown := median(fields, func(i int) float64 { return growths[i] })
	for i, f := range fields {
		switch {
		case norm > 0 && f.Norm > normFar*norm:
			faults[f.Name] = fmt.Sprintf("its embeddings are %.0f times as large as those of other fields", f.Norm/norm)
		case gradient > 0 && f.Gradient > gradientFar*gradient:
			faults[f.Name] = fmt.Sprintf("its gradients are %.0f times as large as those of other fields", f.Gradient/gradient)
		case grown > 0 && growths[i] > growthFar*grown:
			faults[f.Name] = fmt.Sprintf("its embeddings have become %.0f times as large in the second half of the steps, and keep growing", growths[i])
		}
	}
	return faults
}

// growth is how many times as large every field's norm is as in the middle of the steps; 1 where that is not known.
func growth(fields []Field, course []FieldNorms) []float64 {
	all := slices.Repeat([]float64{1}, len(fields))
	at := slices.IndexFunc(course, func(m FieldNorms) bool { return 2*m.Step >= course[len(course)-1].Step })
	if at == len(course)-1 || course[at].Step < stepsJudged || len(course[at].Norms) != len(fields) {
		return all
	}
	for i, f := range fields {
		if before := float64(course[at].Norms[i]); before > 0 {
			all[i] = f.Norm / before
		}
	}
	return all
}

func median(fields []Field, of func(int) float64) float64 {
	all := make([]float64, len(fields))
	for i := range all {
		all[i] = of(i)
	}
	slices.Sort(all)
	return all[len(all)/2]
}

// fieldsBelow is how many fields are below each other before a second table is begun.
const fieldsBelow = 8

// columns reports which the table of fields has.
type columns struct{ Unknown, Width, Norm bool }

// addFields adds the fields, and warnings about those that cause trouble.
func (s *section) addFields(r *Run) {
	faults := fieldFaults(r.Result.Fields, r.Fields)
	var told []string
	for _, f := range r.Result.Fields {
		if fault := faults[f.Name]; fault != "" {
			told = append(told, "Field "+f.Name+": "+fault+". ")
		}
	}
	if len(told) > 0 {
		s.Warnings = append(s.Warnings, strings.Join(told, "")+"Lower the learning rate or raise the regularization; for numbers, transform: quantile keeps large ones small.")
	}
	lines, more := r.fieldLines(faults)
	if more > 0 {
		s.FieldNote = fmt.Sprintf("%s more fields have smaller gradients.", show.Grouped(more))
	}
	if beside := len(lines); beside > fieldsBelow {
		s.Fields = slices.Collect(slices.Chunk(lines, (beside+1)/2))
	} else if beside > 0 {
		s.Fields = [][]fieldLine{lines}
	}
	for _, f := range lines {
		s.Has.Unknown, s.Has.Width, s.Has.Norm = s.Has.Unknown || f.Unknown != "", s.Has.Width || f.Width != "", s.Has.Norm || f.Norm.Text != ""
	}
}

// fieldLine is a field on the page.
type fieldLine struct {
	Name, Values, Unknown, Width string
	Norm, Gradient               trend
	Odd                          bool
}

// trend is a number with its course so far.
type trend struct {
	Text string
	Path string // of a line in a frame of trendWidth by trendHeight; empty: there is no course
}

const trendWidth, trendHeight = 90, 18

// fieldsShown is how many fields have a row: of more, those with trouble and those with the largest gradients.
const fieldsShown = 60

// fieldLines are the fields as the page shows them, and how many it leaves out.
func (r *Run) fieldLines(faults map[string]string) (rows []fieldLine, more int) {
	shown := numbering.UpTo(len(r.Result.Fields))
	if more = len(shown) - fieldsShown; more > 0 {
		slices.SortStableFunc(shown, func(a, b int) int {
			x, y := r.Result.Fields[a], r.Result.Fields[b]
			return cmp.Or(cmp.Compare(len(faults[y.Name]), len(faults[x.Name])), cmp.Compare(y.Gradient, x.Gradient))
		})
		shown = shown[:fieldsShown]
	}
	for _, i := range shown {
		f := r.Result.Fields[i]
		row := fieldLine{Name: f.Name, Values: show.Grouped(f.Values), Width: r.Result.widthOf(f.Name), Odd: faults[f.Name] != "" || f.Unknown != nil && *f.Unknown >= unknownHigh}
		if f.Unknown != nil {
			row.Unknown = fmt.Sprintf("%.1f %%", 100**f.Unknown)
		}
		if f.Step > 0 {
			row.Norm = r.trend(f.Norm, func(m FieldNorms) []float32 { return m.Norms }, i)
			row.Gradient = r.trend(f.Gradient, func(m FieldNorms) []float32 { return m.Gradients }, i)
		}
		rows = append(rows, row)
	}
	return rows, max(0, more)
}

// widthOf is the width that a search has found for a field.
func (r *Result) widthOf(field string) string {
	if r.Search == nil || r.Search.Best == nil {
		return ""
	}
	for _, f := range r.Search.Fields {
		if f.Name == field {
			return fmt.Sprintf("%d of %d", f.Width, f.Full)
		}
	}
	return ""
}

// trend draws the course of a field's measure: its steps by their logarithm, so that the beginning is seen.
func (r *Run) trend(now float64, of func(FieldNorms) []float32, field int) trend {
	t := trend{Text: threeDigits(now)}
	var at []point
	most := 0.0
	for _, m := range r.Fields {
		if values := of(m); field < len(values) {
			at = append(at, point{X: math.Log(float64(m.Step)), Y: float64(values[field])})
			most = max(most, float64(values[field]))
		}
	}
	if len(at) < 2 || most == 0 {
		return t
	}
	first, last := at[0].X, at[len(at)-1].X
	for _, p := range at {
		t.Path += fmt.Sprintf("%.1f,%.1f ", trendWidth*(p.X-first)/(last-first), 1+(trendHeight-2)*(1-p.Y/most))
	}
	return t
}

// threeDigits writes a number with three digits that count.
func threeDigits(v float64) string {
	if v <= 0 {
		return "0"
	}
	return fmt.Sprintf("%.*f", max(0, 2-int(math.Floor(math.Log10(v)))), v)
}
