package report

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/proto/text/show"
)

// What the page shows of a search.

func budgetLines(r *strategy.Report) []string {
	lines := []string{fmt.Sprintf("Strategy %s: %s candidates scored in %d generations, in %s passes over parts of the validation split.",
		r.Strategy, show.Grouped(uint64(r.Scored)), r.Generation, show.Grouped(uint64(r.Passes)))}
	if r.Screened > 0 {
		lines = append(lines, fmt.Sprintf("%s of them were given up after a part of it and are not shown.", show.Grouped(uint64(r.Screened))))
	}
	share := func(n int64) float64 { return 100 * float64(n) / float64(max(1, r.FullParameters)) }
	best := "The winner"
	if !r.Finished {
		best = "The best so far"
	}
	lines = append(lines, fmt.Sprintf(best+" has %s embedding weights (%s), %.1f %% of the supernet's %s.",
		show.Grouped(uint64(r.Best.Parameters)), show.Bytes(r.Bytes(*r.Best)), share(r.Best.Parameters), show.Grouped(uint64(r.FullParameters))))
	if c := r.PlantedCorrelation; c != nil {
		lines = append(lines, fmt.Sprintf("Rank correlation of the dimensions found with those of the data's hidden model, which are marked below: %.3f.", *c))
	}
	if r.LimitBytes > 0 {
		lines = append(lines, fmt.Sprintf("The budget was %s.", show.Bytes(r.LimitBytes)))
	} else if r.LimitParameters > 0 {
		lines = append(lines, fmt.Sprintf("The budget was %s weights (%s), %.1f %%.", show.Grouped(uint64(r.LimitParameters)), show.Bytes(r.WeightBytes*r.LimitParameters), share(r.LimitParameters)))
	}
	return lines
}

// paretoPlot shows all candidates by size and validation score.
func paretoPlot(r *strategy.Report) *plot {
	of := func(t strategy.Trial) point {
		_, value := t.Score.Judged()
		return point{X: float64(r.Bytes(t)), Y: value,
			Title: fmt.Sprintf("%s, %s %.4f, dimensions %v", show.Bytes(r.Bytes(t)), judgedBy(r), value, t.Candidate.Widths())}
	}
	all := series{Name: "candidate", Class: "candidate"}
	uniform := series{Name: "one width for all fields", Class: "uniform"}
	front := series{Name: "front", Class: "front", Line: true}
	for _, t := range r.Trials {
		if t.Partial {
			continue // its score is of a part of the split
		}
		if forAll(r, t.Candidate) {
			uniform.Points = append(uniform.Points, of(t))
		} else {
			all.Points = append(all.Points, of(t))
		}
	}
	for _, t := range r.Front {
		front.Points = append(front.Points, of(t))
	}
	most := r.Bytes(*r.Best)
	for _, t := range r.Trials {
		most = max(most, r.Bytes(t))
	}
	unit := 1.0
	for float64(most) >= 1024*unit {
		unit *= 1024
	}
	winner, best := of(*r.Best), "winner"
	if !r.Finished {
		best = "best so far"
	}
	winner.Mark = true
	size := xAxis{label: "size of the embeddings", unit: unit, text: func(v float64) string { return show.Bytes(int64(v)) }, log: true}
	p := newPlot(size, 1.3*plotHeight, judgedBy(r)+" of the candidates on the validation split",
		all, uniform, front, series{Name: best, Class: "winner", Points: []point{winner}})
	if limit := cmp.Or(r.LimitBytes, r.WeightBytes*r.LimitParameters); limit > 0 {
		p.vertical(float64(limit), "budget")
	}
	return p
}

// forAll reports whether all fields have the same width and precision, and all their rows.
func forAll(r *strategy.Report, c strategy.Candidate) bool {
	n, last := len(r.Fields), 0
	if len(r.Precisions) > 0 {
		last = n
	}
	all, top := c.Widths(), r.Largest.Widths()
	same := func(v []int) bool { return len(v) == 0 || slices.Min(v) == slices.Max(v) }
	precisions := len(all) - last
	return same(all[:n]) && same(all[precisions:]) && slices.Equal(all[n:precisions], top[n:precisions])
}

// keptFields shows the kept rows of every field, where rows were pruned.
func (r *Result) keptFields() []keptField {
	var all []keptField
	for i, f := range r.Search.Fields {
		if f.Kept == f.Rows {
			continue
		}
		k := keptField{Name: f.Name, Kept: fmt.Sprintf("%s of %s", show.Grouped(uint64(f.Kept)), show.Grouped(uint64(f.Rows)))}
		if i < len(r.Kept) {
			for _, g := range r.Kept[i].Groups {
				if g.Values > 0 {
					k.Shares = append(k.Shares, keptShare{Label: g.label(), Percent: 100 * float64(g.Kept) / float64(g.Values),
						Text: fmt.Sprintf("%s of %s", show.Grouped(uint64(g.Kept)), show.Grouped(uint64(g.Values)))})
				}
			}
		}
		all = append(all, k)
	}
	return all
}
