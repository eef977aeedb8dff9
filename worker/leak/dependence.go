package leak

import (
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Explained is the share of a label's variation that a column explains: the adjusted R² for one class against the others, with both
// sides weighted equally, so that the rate of the class does not matter. Of several classes it is the highest.
// The zero value means that nothing was measured, because the column is constant or all classes but one are too rare.
type Explained struct {
	Share float64
	// size is how many records with equally frequent classes would be as certain.
	size float64
}

// weights sums the weights of some records, and the squared weights of their sets of equal records.
type weights struct{ sum, squares float64 }

func (w *weights) add(own, alike float64) {
	w.sum += own
	w.squares += float64(own * alike)
}

// size is the effective number of the records.
func (w weights) size() float64 { return w.sum * w.sum / w.squares }

// explainedBy measures what some groups of the records explain. They are at most groupsMax.
func (l *Label) explainedBy(groups Coded) (most Explained) {
	var all weights
	var inGroup [groupsMax]float64
	classes, inCell := make([]weights, l.classes.Values), make([][groupsMax]float64, l.classes.Values)
	for r, y := range l.classes.Codes {
		if y >= 0 {
			w, alike := l.weight(r)
			all.add(w, alike)
			classes[y].add(w, alike)
			inGroup[groups.Codes[r]] += w
			inCell[y][groups.Codes[r]] += w
		}
	}
	for y, class := range classes {
		others := weights{all.sum - class.sum, all.squares - class.squares}
		if !(class.size() >= often && others.sum > 0 && others.size() >= often) {
			continue
		}
		var unexplained, used float64
		for g, w := range inGroup {
			if w > 0 {
				a, b := inCell[y][g]/class.sum, (w-inCell[y][g])/others.sum
				unexplained += 2 * a * b / (a + b)
				used++
			}
		}
		size := 4 / (1/class.size() + 1/others.size())
		if share := max(0, 1-unexplained*size/(size-used+1)); used > 1 && share >= most.Share {
			most = Explained{share, size}
		}
	}
	return most
}

const (
	// leastRise is by how much Fisher's z of the correlation must rise: from a share of 0 to 0.44, or from 0.3 to 0.79. True changes
	// reach half to three quarters of that: a sale that begins, or a counter that has had time to fill.
	leastRise = 0.8
	// riseSigmas is how many standard errors it must rise by. With groupsMax groups, chance does that less than once in 100,000 times.
	riseSigmas = 6
	// doubtRecords are counted as unexplained, because a strong feature can be perfect on a small day.
	doubtRecords = 10
)

// FarAbove reports whether the column explains far more than some share, and beyond chance.
func (e Explained) FarAbove(share float64) bool {
	fisher := func(share float64) float64 {
		r := math.Sqrt(min(share, 1-doubtRecords/e.size))
		return float64(kernel.Ln((1+r)/(1-r)) / 2)
	}
	return e.size > 0 && fisher(e.Share)-fisher(share) > max(leastRise, riseSigmas/math.Sqrt(e.size))
}

// dependence returns by how many standard errors the records of a group have more similar labels than chance gives. It is Pearson's
// chi-squared test without the term that each record adds by itself, so it holds for rare ids too. A hit is a class above the mean one.
func (l *Label) dependence(groups Coded) float64 {
	var classes float64
	for _, y := range l.classes.Codes {
		classes += float64(max(0, y))
	}
	var all tally
	tallies := make([]tally, groups.Values)
	mean := classes / float64(l.present)
	for r, y := range l.classes.Codes {
		if y >= 0 {
			one := tally{1, indicator(float64(y) > mean)}
			tallies[groups.Codes[r]].add(one)
			all.add(one)
		}
	}
	variance := float64(all.rate() * (1 - all.rate()))
	// Two rare labels in one small group would outweigh all others, so a group counts as if it expected at least one.
	var excess, freedom float64
	for _, t := range tallies {
		scale := max(1, t.records*variance)
		excess += t.products(all.rate()) / scale
		freedom += t.records * (t.records - 1) * variance * variance / (scale * scale)
	}
	if !(freedom >= 1) {
		return 0
	}
	// Wilson and Hilferty's approximation turns the skewed distribution into a normal one.
	spread := 2 / (9 * freedom)
	return (kernel.Exp64(kernel.Ln(max(1e-9, 1+excess/freedom))/3) - 1 + spread) / math.Sqrt(spread)
}
