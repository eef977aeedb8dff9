package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/proto/text/show"
)

// stageNames are the trainings of a search for people.
var stageNames = map[string]string{"supernet": "supernet", "retrain": "winner"}

// curves are the diagrams of a training by its steps: of every stage of a search its own lines.
func curves(scores []Score, moments []Moment) []*plot {
	var loss, auc, calibration, speed lines
	for _, m := range moments {
		title := fmt.Sprintf("step %s, %s: training loss %.4f, %s samples/s", show.Grouped(m.Step), show.Seconds(m.Seconds), m.Loss, show.Rate(m.SamplesPerSecond))
		loss.add(m.Stage, "training", point{X: float64(m.Step), Y: m.Loss, Title: title, Bare: true})
		if m.SamplesPerSecond > 0 {
			speed.add(m.Stage, "samples/s", point{X: float64(m.Step), Y: m.SamplesPerSecond, Title: title, Bare: true})
		}
	}
	for _, s := range scores {
		if s.Split != "valid" {
			continue
		}
		c := s.Quality.ratio()
		title := fmt.Sprintf("step %s, epoch %d: %s, calibration %.3f", show.Grouped(s.Version), s.Epoch, s.Title(), c)
		if len(s.Tasks) > 0 {
			title = fmt.Sprintf("step %s, epoch %d: %s", show.Grouped(s.Version), s.Epoch, s.Brief())
		}
		at := func(y float64) point { return point{X: float64(s.Version), Y: y, Title: title, Mark: s.Best} }
		if s.Calibrated {
			calibration.add(s.Stage, "after calibration", at(c))
			continue
		}
		loss.add(s.Stage, "validation", at(s.LogLoss))
		if s.AUC.Defined() && len(s.Tasks) == 0 {
			auc.add(s.Stage, "validation", at(float64(s.AUC)))
		}
		if c > 0 {
			calibration.add(s.Stage, "validation", at(c))
		}
	}
	plots, lossLabel := taskCurves(scores), "Log loss"
	if len(scores) > 0 && len(scores[0].Tasks) > 0 {
		lossLabel = "Loss: the weighted mean over the tasks"
	}
	for _, of := range []struct {
		id, label string
		lines     lines
	}{{"loss", lossLabel, loss}, {"auc", "AUC on the validation split", auc}, {"calibration", "Calibration: mean prediction / mean label", calibration}, {"speed", "Samples a second", speed}} {
		if p := of.lines.plot(of.id, of.label); p != nil {
			p.endEpochs(scores)
			plots = append(plots, p)
		}
	}
	return plots
}

// epochsMarked is how many epochs a diagram can mark.
const epochsMarked = 20

// epochNameWidth is the room for a label such as "epoch 12" on a phone, and epochNumberWidth the room for its number alone.
const epochNameWidth, epochNumberWidth = 68, 26

// endEpochs marks where epochs end: at the last validation of each.
func (p *plot) endEpochs(scores []Score) {
	scores = slices.DeleteFunc(slices.Clone(scores), func(s Score) bool { return s.Calibrated })
	for i, s := range scores {
		if s.Split != "valid" || s.Epoch == 0 || slices.ContainsFunc(scores[i+1:], func(o Score) bool { return o.Split == s.Split && o.Epoch == s.Epoch && o.Stage == s.Stage }) {
			continue
		}
		if at := p.toX(float64(s.Version)); at <= p.Right {
			p.Epochs = append(p.Epochs, tick{at, fmt.Sprint(s.Epoch)})
		}
	}
	if len(p.Epochs) > epochsMarked {
		p.Epochs = nil
	}
	slices.SortStableFunc(p.Epochs, func(a, b tick) int { return cmp.Compare(a.At, b.At) }) // the stages of a search overlap
	labelled := math.Inf(-1)
	for i, e := range p.Epochs {
		switch room := e.At - labelled; {
		case room < epochNumberWidth:
			p.Epochs[i].Label = ""
			continue
		case room >= epochNameWidth:
			p.Epochs[i].Label = "epoch " + e.Label
		}
		labelled = e.At
	}
}

// lineColors is how many colours the page has for lines (page.html.tmpl).
const lineColors = 6

// lines are series in the order in which their first points came.
type lines []series

// add appends a point to the line of a stage.
func (l *lines) add(stage, what string, at point) {
	if name, ok := stageNames[stage]; ok {
		what = name + ", " + what
	}
	i := slices.IndexFunc(*l, func(s series) bool { return s.Name == what })
	if i < 0 {
		i = len(*l)
		*l = append(*l, series{Name: what, Class: lineClass(i), Line: true})
	}
	(*l)[i].Points = append((*l)[i].Points, at)
}

// lineClass is how line i looks: with all colours in use they come again, broken.
func lineClass(i int) string {
	class := fmt.Sprintf("line%d", i%lineColors)
	if i/lineColors%2 == 1 {
		class += " dash"
	}
	return class
}

// plot is nil where no line has two points.
func (l lines) plot(id, yLabel string) *plot {
	if !slices.ContainsFunc(l, func(s series) bool { return len(s.Points) > 1 }) {
		return nil
	}
	for i := range l {
		l[i].Points = thin(l[i].Points)
		for j := range l[i].Points {
			p := &l[i].Points[j]
			p.Bare = p.Bare || len(l[i].Points) > dotsMax && !p.Mark
		}
	}
	p := newPlot(steps, plotHeight, yLabel, l...)
	p.ID = id
	if slices.ContainsFunc(l, func(s series) bool { return slices.ContainsFunc(s.Points, func(p point) bool { return p.Mark }) }) {
		p.Note = "A large dot is a validation that was better than all before."
	}
	return p
}

// dotsMax is how many points of a line can be seen apart.
const dotsMax = 40

// pointsMax is how many points a line has: more cannot be told apart.
const pointsMax = 200

// thin keeps about so many points, the last one among them.
func thin(all []point) []point {
	every := (len(all) + pointsMax - 1) / pointsMax
	if every < 2 {
		return all
	}
	var kept []point
	for i := (len(all) - 1) % every; i < len(all); i += every {
		kept = append(kept, all[i])
	}
	return kept
}
