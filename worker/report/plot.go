package report

import (
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/proto/text/show"
)

// plot is a diagram in the coordinates of its SVG: what the template draws.
type plot struct {
	ID                       string // by which the page links to it
	Width, Height            float64
	Left, Right, Top, Bottom float64 // of the frame
	XLabel, YLabel           string
	XTicks, YTicks           []tick
	Series                   []series
	Lines                    []tick // vertical ones
	Epochs                   []tick // where they end
	Hidden                   int    // points below the frame
	Note                     string // ends the legend

	toX, toY func(float64) float64
}

// tick is a place on an axis.
type tick struct {
	At    float64
	Label string
}

// series is a set of points that look alike.
type series struct {
	Name, Class string
	Points      []point
	Line        bool   // they are joined
	Path        string // of the line
}

// point is one value; newPlot replaces what it stands for by where it is drawn.
type point struct {
	X, Y  float64
	Mark  bool
	Bare  bool // only its line is seen, until somebody points at it
	Title string
}

// plotWidth is that of a diagram: there are two in a row, and one on a telephone.
const plotWidth, plotHeight = 480, 260

// xAxis is the horizontal axis: its ticks are round numbers of units.
type xAxis struct {
	label string
	unit  float64
	text  func(float64) string
	log   bool // it begins at the least value above 0, where those of 0 are drawn, too
}

// steps is the axis of a training.
var steps = xAxis{label: "step", unit: 1, text: func(v float64) string { return show.Grouped(uint64(v)) }}

// place is where a value is between lo and hi, from 0 to 1.
func (a xAxis) place(v, lo, hi float64) float64 {
	if a.log && lo > 0 {
		v, lo, hi = math.Log(max(v, lo)), math.Log(lo), math.Log(hi)
	}
	return (v - lo) / (hi - lo)
}

// scale is the axis for some values, in units.
func (a xAxis) scale(xs []float64, most int) axisScale {
	above := slices.DeleteFunc(slices.Clone(xs), func(x float64) bool { return x <= 0 })
	if !a.log || len(above) == 0 {
		return axis(0, slices.Max(xs)/a.unit, most)
	}
	s := axisScale{lo: slices.Min(above) / a.unit, hi: slices.Max(above) / a.unit}
	s.lo, s.hi = s.lo/1.1, s.hi*1.1
	outside := func(v float64) bool { return v < s.lo || v > s.hi }
	for _, of := range [][]float64{{1, 2, 5}, {1}} { // a wide range has room for powers of ten only
		s.ticks = nil
		for decade := math.Pow(10, math.Floor(math.Log10(s.lo))); decade < s.hi; decade *= 10 {
			for _, m := range of {
				s.ticks = append(s.ticks, m*decade)
			}
		}
		if s.ticks = slices.DeleteFunc(s.ticks, outside); len(s.ticks) <= most+2 {
			break
		}
	}
	if len(s.ticks) < 2 { // and a narrow one may have none of them
		s.ticks = slices.DeleteFunc(axis(s.lo, s.hi, most).ticks, outside)
	}
	return s
}

// newPlot lays out the series. The frame goes as low as the lowest point of a
// series that is joined, or of the last one: a search scores candidates that are
// so bad that nothing else could be told apart beside them.
func newPlot(along xAxis, height float64, yLabel string, all ...series) *plot {
	p := &plot{Width: plotWidth, Height: height, Left: 62, Right: plotWidth - 22, Top: 20, Bottom: height - 44, XLabel: along.label, YLabel: yLabel}
	var xs, ys []float64
	for i, s := range all {
		for _, at := range s.Points {
			xs = append(xs, at.X)
			if s.Line || i == len(all)-1 {
				ys = append(ys, at.Y)
			}
		}
	}
	x, y := along.scale(xs, 4), axis(slices.Min(ys), slices.Max(ys), 6)
	p.toX = func(v float64) float64 { return p.Left + along.place(v/along.unit, x.lo, x.hi)*(p.Right-p.Left) }
	p.toY = func(v float64) float64 { return p.Bottom - (v-y.lo)/(y.hi-y.lo)*(p.Bottom-p.Top) }
	for _, v := range x.ticks {
		p.XTicks = append(p.XTicks, tick{p.toX(v * along.unit), along.text(v * along.unit)})
	}
	for _, v := range y.ticks {
		text := fmt.Sprintf("%.*f", y.digits, v)
		if v >= 1000 {
			text = show.Grouped(uint64(v))
		}
		p.YTicks = append(p.YTicks, tick{p.toY(v), text})
	}
	for _, s := range all {
		drawn := series{Name: s.Name, Class: s.Class, Line: s.Line}
		for _, at := range s.Points {
			if at.Y < y.lo {
				p.Hidden++
				continue
			}
			at.X, at.Y = p.toX(at.X), p.toY(at.Y)
			drawn.Points = append(drawn.Points, at)
			if s.Line {
				drawn.Path += fmt.Sprintf("%.1f,%.1f ", at.X, at.Y)
			}
		}
		if len(drawn.Points) > 0 {
			p.Series = append(p.Series, drawn)
		}
	}
	return p
}

// vertical adds a line with a label.
func (p *plot) vertical(x float64, label string) {
	if at := p.toX(x); at <= p.Right {
		p.Lines = append(p.Lines, tick{at, label})
	}
}

// axisScale is an axis with about a number of round ticks.
type axisScale struct {
	lo, hi float64
	ticks  []float64
	digits int // behind the point
}

func axis(lo, hi float64, most int) axisScale {
	if hi-lo < 1e-9*max(1, math.Abs(hi)) {
		lo, hi = lo-0.5e-3*max(1, math.Abs(lo)), hi+0.5e-3*max(1, math.Abs(hi))
	}
	step := math.Pow(10, math.Floor(math.Log10((hi-lo)/float64(most))))
	for _, m := range []float64{2, 2.5, 2} { // 2, 5, 10 times as much
		if (hi-lo)/step <= float64(most) {
			break
		}
		step *= m
	}
	first, last := math.Floor(lo/step+1e-9), math.Ceil(hi/step-1e-9)
	s := axisScale{lo: min(lo, first*step), hi: max(hi, last*step), digits: max(0, int(math.Ceil(-math.Log10(step)-1e-9)))}
	for i := first; i <= last; i++ {
		s.ticks = append(s.ticks, i*step)
	}
	return s
}

// bars are the fields' widths.
type bars struct {
	Width, Height float64
	Rows          []widthBar
}

// widthBar is one field: Full is the length of the frame, Found that of the bar, Mark
// where the width of the data's hidden model is, if it is known.
type widthBar struct {
	Name, Text           string
	Y, Full, Found, Mark float64
	HasMark              bool
}

// Places in the bars' SVG, and how much of a name fits.
const (
	barLeft, barLength, barHeight = 110, 240, 22
	barName                       = 16
)

func widthBars(r *strategy.Report) *bars {
	b := &bars{Width: plotWidth}
	widest := 1
	for _, f := range r.Fields {
		widest = max(widest, f.Full)
	}
	unit := float64(barLength) / float64(widest)
	for i, f := range r.Fields {
		row := widthBar{Name: show.Clip(f.Name, barName), Text: fmt.Sprintf("%d of %d", f.Width, f.Full), Y: float64(i * barHeight),
			Full: unit * float64(f.Full), Found: unit * float64(f.Width)}
		if f.Precision != "" && f.Width > 0 {
			row.Text += ", " + f.Precision
		}
		if f.EffectiveRank > 0 {
			row.Text += fmt.Sprintf(", rank %.1f", f.EffectiveRank)
		}
		if f.Planted != nil {
			row.Mark, row.HasMark = barLeft+unit*float64(*f.Planted), true
		}
		b.Rows = append(b.Rows, row)
	}
	b.Height = float64(len(b.Rows)*barHeight + 8)
	return b
}
