package leak

import (
	"math"

	"github.com/fathom-train/fathom/worker/internal/numbering"
)

// Label has the outcome of every record of a sample: its class, or its number in a regression. A record without a label has the code -1.
type Label struct {
	name string
	Coded
	// texts has the text of each outcome, and numbers has the number of each. It is nil unless the task is a regression.
	texts   []string
	numbers []float64
	// counts has the records of each outcome, and present is their sum.
	counts  []int
	present int
	// classes are the outcomes, or the lower and the upper half of a regression's numbers.
	classes Coded
	// weights has the weight of each record, and alike the summed weight of the records with its inputs and its class. Both may be empty.
	weights, alike []float64
}

// NewLabel takes the text of each outcome, and for a regression also its number.
func NewLabel(name string, outcomes Coded, texts []string, numbers []float64) *Label {
	l := &Label{name: name, Coded: outcomes, texts: texts, numbers: numbers, counts: outcomes.sizes(), classes: outcomes}
	for _, n := range l.counts {
		l.present += n
	}
	if numbers == nil {
		return l
	}
	all := make([]float64, len(l.Codes))
	for r, y := range l.Codes {
		all[r] = math.NaN()
		if y >= 0 {
			all[r] = numbers[y]
		}
	}
	l.classes = Coded{binned(all, ascending(all), 2).Codes, 2}
	for r, y := range l.Codes {
		if y < 0 {
			l.classes.Codes[r] = -1
		}
	}
	return l
}

func (l *Label) regression() bool { return l.numbers != nil }
func (l *Label) binary() bool     { return !l.regression() && l.Values == 2 }

// weight returns that of a record, and that of all records like it.
func (l *Label) weight(record int) (own, alike float64) {
	if len(l.weights) == 0 {
		return 1, 1
	}
	return l.weights[record], l.alike[record]
}

// weigh sets the weights, given a hash of each record's inputs. Equal records are as much evidence as one: if a group of a hundred
// guests cancels, every column that they share seems to explain that day's labels.
func (l *Label) weigh(weights []float64, hashes []uint64) {
	equal := codedBy(new(numbering.Keys), len(hashes), func(r int) uint64 { return hashes[r] + uint64(l.classes.Codes[r]) })
	sums := make([]float64, equal.Values)
	for r, v := range equal.Codes {
		sums[v] += weights[r]
	}
	l.weights = weights
	l.alike = make([]float64, len(weights))
	for r, v := range equal.Codes {
		l.alike[r] = sums[v]
	}
}
