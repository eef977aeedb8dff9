// Package linear fits sparse logistic regressions with an L2 penalty, by coordinate descent. That needs no learning rate, and so
// suits any scale of the values and any share of positives. The results have the same bits on every processor.
package linear

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Features has, for each feature, the records in which it occurs.
type Features struct {
	entries [][]entry
	largest []float32 // absolute value
}

type entry struct {
	record int32
	value  float32
}

// NewFeatures takes n features by record: record r has the features codes[starts[r]:starts[r+1]], with the values at the same
// places. Without starts every record has one feature, and without values all are 1.
func NewFeatures(n int, codes, starts []int32, values []float32) Features {
	// A cursor has where the next entry of a feature goes, and the record of the last one.
	type cursor struct{ next, record int32 }
	x, cursors, all := Features{make([][]entry, n), make([]float32, n)}, make([]cursor, n), make([]entry, len(codes))
	for _, f := range codes {
		cursors[f].next++
	}
	var first int32
	for f, c := range cursors {
		x.entries[f], cursors[f] = all[first:], cursor{first, -1}
		first += c.next
	}
	var record int32
	for i, f := range codes {
		if starts == nil {
			record = int32(i)
		}
		for starts != nil && starts[record+1] <= int32(i) {
			record++
		}
		c, value := &cursors[f], float32(1)
		if values != nil {
			value = values[i]
		}
		if c.record == record { // a list may repeat a value
			c.next--
			value += all[c.next].value
		}
		all[c.next] = entry{record, value}
		*c = cursor{c.next + 1, record}
		if size := math.Float32frombits(math.Float32bits(value) &^ (1 << 31)); size > x.largest[f] {
			x.largest[f] = size
		}
	}
	for f, c := range cursors {
		before := len(all) - len(x.entries[f])
		x.entries[f] = all[before:c.next]
	}
	return x
}

// Target is what a regression predicts, with the weight of each record.
type Target struct {
	Labels, Weights []float32
	// Squares selects least squares. The prediction is then the logit over 4, which has the slope of the sigmoid at 0.
	Squares bool
}

// Regression is the state of a fit. The caller keeps the weights, so it can add features at any time.
type Regression struct {
	Records []Record
	target  Target
}

// Record has the logit of a record, and the weighted slope and curvature of its log likelihood.
type Record struct {
	Logit, Residual, Curvature float32
	trains                     float32 // 0 if it is held out, and otherwise 1
}

// New starts from the same logit for all records. Those for which heldOut is true are predicted, but not trained on; it may be nil.
func New(t Target, logit float32, heldOut func(record int) bool) *Regression {
	r := &Regression{slices.Repeat([]Record{{Logit: logit, trains: 1}}, len(t.Labels)), t}
	for i := range r.Records {
		if heldOut != nil && heldOut(i) {
			r.Records[i].trains = 0
		}
	}
	r.derive()
	return r
}

// StartFrom gives each record a logit of its own.
func (r *Regression) StartFrom(logits []float32) {
	for i, logit := range logits {
		r.Records[i].Logit = logit
	}
	r.derive()
}

// Step makes one Newton step for the weight of each feature in turn. The objective is the summed loss plus penalty times half the
// squared weights, and Step returns about how much it has fallen.
func (r *Regression) Step(x Features, weights []float32, penalty float32) (gain float64) {
	gain, _ = r.Move(x, weights, penalty)
	r.derive()
	return gain
}

// Move is Step, but leaves the residuals as the quadratic approximation has them. A Step must follow. It also returns the
// degrees of freedom: each weight counts by the share in which the records determine it, and not the penalty.
func (r *Regression) Move(x Features, weights []float32, penalty float32) (gain, freedom float64) {
	gain, freedom, _ = r.move(x, weights, penalty, float32(math.Inf(1)))
	return gain, freedom
}

// StepCentered is Step for features of which most records have several, such as words. A frequent one acts much like the bias, so
// alone it could hardly move. Each step therefore moves the bias too, which keeps the mean prediction. shift is the sum of these moves.
func (r *Regression) StepCentered(x Features, weights []float32, penalty float32) (gain, freedom float64, shift float32) {
	var total float64
	for _, of := range r.Records {
		total += float64(of.trains * of.Curvature)
	}
	gain, freedom, shift = r.move(x, weights, penalty, float32(total))
	for i := range r.Records {
		r.Records[i].Logit += shift
	}
	r.derive()
	return gain, freedom, shift
}

// move takes the curvature of the bias, which stays as it is if that is infinite. The records do not get its shift.
func (r *Regression) move(x Features, weights []float32, penalty, biasCurvature float32) (gain, freedom float64, shift float32) {
	records := r.Records
	for f, entries := range x.entries {
		var slope, curvature, overlap float32
		for _, e := range entries {
			of := &records[e.record]
			value := e.value * of.trains
			bent := float32(value * of.Curvature)
			slope += float32(value * of.Residual)
			curvature += float32(bent * value)
			overlap += bent
		}
		mean := overlap / biasCurvature
		slope -= float32(penalty*weights[f]) + float32(shift*overlap)
		curvature = max(0, curvature-float32(mean*overlap))
		most := 1 / max(x.largest[f]-mean, mean) // the quadratic approximation holds only while no logit moves far
		step := min(max(slope/(curvature+penalty), -most), most)
		if step == 0 || step != step { // the sums of huge values overflow
			continue
		}
		weights[f], gain = weights[f]+step, gain+float64(step*slope/2)
		freedom += float64(curvature / (curvature + penalty))
		shift -= float32(step * mean)
		for _, e := range entries {
			of, move := &records[e.record], float32(step*e.value)
			of.Logit, of.Residual = of.Logit+move, of.Residual-float32(move*of.Curvature)
		}
	}
	return gain, freedom, shift
}

// derive computes the residuals and curvatures from the logits.
func (r *Regression) derive() {
	var predictions [1024]float32
	labels, weights := r.target.Labels, r.target.Weights
	for records := range slices.Chunk(r.Records, len(predictions)) {
		for i := range records {
			predictions[i] = records[i].Logit
		}
		kernel.SigmoidSlice(predictions[:], predictions[:])
		for i := range records {
			of, p, y, w := &records[i], predictions[i], labels[i], weights[i]
			if r.target.Squares {
				of.Residual, of.Curvature = w*(y-float32(of.Logit/4)), w/4
			} else {
				of.Residual, of.Curvature = w*(y-p), w*p*(1-p)
			}
		}
		labels, weights = labels[len(records):], weights[len(records):]
	}
}
