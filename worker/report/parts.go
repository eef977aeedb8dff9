package report

import (
	"fmt"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Part is a training file of a job in the order of time, with the score that the model had on
// it before it was trained on.
type Part struct {
	Name    string `json:"name"`
	Records uint64 `json:"records"`
	// Quality is nil until the part is scored.
	*Quality
	Calibration float64 `json:"calibration,omitempty"`
}

// PartsOf are the parts of a job as the coordinator reports them; none without an order of time.
func PartsOf(s *proto.JobStatus) []Part {
	var parts []Part
	for _, p := range s.GetParts() {
		parts = append(parts, Part{Name: p.GetName(), Records: p.GetRows()})
	}
	for _, score := range s.GetScores() {
		if i := int(score.GetPart()) - 1; i >= 0 && i < len(parts) {
			q := QualityOf(score)
			parts[i].Quality, parts[i].Calibration = &q, Calibration(score)
		}
	}
	return parts
}

// Calibration is the mean prediction over the mean label; 0 without a positive one.
func Calibration(s *proto.Score) float64 {
	if s.GetMeanLabel() <= 0 {
		return 0
	}
	return show.Finite(s.GetMeanPrediction() / s.GetMeanLabel())
}

// partsShown is how many parts a table has: the last ones that are scored.
const partsShown = 20

// partRows is a table with a head, empty before the first score; earlier is how many scored parts
// it leaves out.
func partRows(parts []Part, most int) (rows [][]string, earlier int) {
	var scored []Part
	grouped := false
	for _, p := range parts {
		if p.Quality != nil {
			scored, grouped = append(scored, p), grouped || p.GAUC > 0
		}
	}
	if len(scored) == 0 {
		return nil, 0
	}
	earlier = max(0, len(scored)-most)
	metric, _ := scored[0].Headline()
	rows = [][]string{{"part", "records", metric, "log loss", "calibration"}}
	if grouped {
		rows[0] = append(rows[0], "gauc")
	}
	for _, p := range scored[earlier:] {
		calibration := "-"
		if p.Calibration > 0 {
			calibration = fmt.Sprintf("%.3f", p.Calibration)
		}
		row := []string{p.Name, show.Grouped(p.Records), p.Cell(metric), fmt.Sprintf("%.4f", p.LogLoss), calibration}
		if grouped {
			row = append(row, fmt.Sprintf("%.4f", p.GAUC))
		}
		rows = append(rows, row)
	}
	return rows, earlier
}

// PartLines is the table for people, with at most so many parts.
func PartLines(parts []Part, most int) []string {
	rows, earlier := partRows(parts, most)
	if len(rows) == 0 {
		return nil
	}
	for _, r := range rows {
		if n := len([]rune(r[0])); n > partNameRunes {
			r[0] = "…" + string([]rune(r[0])[n-partNameRunes+1:])
		}
	}
	lines := show.Columns("lrrrrr"[:len(rows[0])], rows)
	if earlier > 0 {
		lines = append(lines, fmt.Sprintf("and %s earlier parts", show.Grouped(uint64(earlier))))
	}
	return lines
}

// partNameRunes leaves room for the numbers in a line of 80.
const partNameRunes = 32

// partPlots are the headline and the log loss of the parts; none with fewer than two.
func partPlots(parts []Part) []*plot {
	var headline, loss []point
	var metric string
	for i, p := range parts {
		if p.Quality == nil {
			continue
		}
		title := p.Name + ": " + p.Title()
		if own, v := p.Headline(); v.Defined() {
			metric, headline = own, append(headline, point{X: float64(i + 1), Y: float64(v), Title: title})
		}
		loss = append(loss, point{X: float64(i + 1), Y: p.LogLoss, Title: title})
	}
	var plots []*plot
	for _, of := range []struct {
		label  string
		points []point
	}{{MetricTitle(metric) + " of every part before it was trained on", headline}, {"Log loss of every part before it was trained on", loss}} {
		if len(of.points) > 1 {
			plots = append(plots, newPlot(xAxis{label: "part", unit: 1, text: steps.text}, plotHeight, of.label,
				series{Name: "part", Class: "front", Points: of.points, Line: true}))
		}
	}
	return plots
}
