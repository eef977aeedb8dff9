package network

import (
	"context"
	"math/bits"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

const (
	// BackgroundMax is the most records that a prediction is compared with.
	BackgroundMax = 32
	// A record costs about so many predictions, unless its columns and the background need more.
	explainingCost = 2048
	// mixedValues is about how many values are scored at once.
	mixedValues = 1 << 16
)

// Explainer finds the Shapley values of the columns of a record: what each adds to the prediction, on average over the orders
// in which they can replace those of a background record. It tries all orders if that is cheap, and otherwise a fixed sample.
// It is for one goroutine.
type Explainer struct {
	*request.Mixer
	head       *model.Head
	background *request.Raw
	// trials has the mixtures to score, which are the same for every record.
	trials []trial
	orders [][]int // empty if trials has all subsets for each background record
	mixed  request.Records
	logits []float64
}

// trial is the columns of the explained record that replace those of a background record: the first n of an order, or without
// orders the bits of n.
type trial struct{ background, order, n int }

// Explanation is that of one prediction. Base and Contributions add up to its logit, or to the prediction itself in a
// regression and in retrieval.
type Explanation struct {
	Base float32
	// Contributions has one for each of the Explainer's Columns.
	Contributions []float32
}

// NewExplainer prepares the explanations of a model. The background has from 1 to BackgroundMax records.
func NewExplainer(head *model.Head, background *request.Raw) *Explainer {
	e := &Explainer{Mixer: background.Mixer(), head: head, background: background}
	columns, records := len(e.Columns), background.Len()
	// Every background record gets the same number of orders, so that the sum is exact, and each order is also walked backwards.
	pairs := max(1, explainingCost/(2*(columns+1)*records)) * records
	if columns < 30 && records<<columns <= max(explainingCost, 2*pairs*(columns+1)) {
		for i := range records << columns {
			e.trials = append(e.trials, trial{background: i >> columns, n: i & (1<<columns - 1)})
		}
		return e
	}
	for pair := range pairs {
		order := make([]int, columns)
		for i := range order { // Fisher and Yates
			k := random.Below(random.Word(0, uint64(pair)), uint64(i), uint64(i+1))
			order[i], order[k] = order[k], i
		}
		backwards := slices.Clone(order)
		slices.Reverse(backwards)
		e.orders = append(e.orders, order, backwards)
	}
	for order := range e.orders {
		for n := range columns + 1 {
			e.trials = append(e.trials, trial{order / 2 % records, order, n})
		}
	}
	return e
}

// Cost returns how many predictions the explanation of a record takes.
func (e *Explainer) Cost() int { return len(e.trials) }

// Explain returns an explanation for each of the predictions of a record. score is Scorer.Score.
func (e *Explainer) Explain(ctx context.Context, score func(context.Context, *request.Records) ([]float32, error), records *request.Raw, row int) ([]Explanation, error) {
	e.logits = e.logits[:0]
	own := make([]bool, len(e.Columns))
	e.mixed.Reset()
	for i, t := range e.trials {
		e.mark(own, t)
		e.Append(&e.mixed, records, row, e.background, t.background, own)
		if len(e.mixed.Keys)+len(e.mixed.Dense) < mixedValues && e.mixed.N < PieceRows && i+1 < len(e.trials) {
			continue
		}
		records.Finish(&e.mixed)
		predictions, err := score(ctx, &e.mixed)
		if err != nil {
			return nil, err
		}
		e.addLogits(predictions)
		e.mixed.Reset()
	}
	all := make([]Explanation, e.head.Width)
	for output := range all {
		all[output] = e.explanation(func(trial int) float64 { return e.logits[trial*e.head.Width+output] })
	}
	return all, ctx.Err()
}

// mark says which columns a trial takes from the explained record.
func (e *Explainer) mark(own []bool, t trial) {
	for i := range own {
		if len(e.orders) == 0 {
			own[i] = t.n>>i&1 == 1
		} else {
			own[e.orders[t.order][i]] = i < t.n
		}
	}
}

// addLogits takes them from the predictions, so that they include the calibration, and the mean of an ensemble.
func (e *Explainer) addLogits(predictions []float32) {
	for record := range slices.Chunk(predictions, e.head.Width) {
		for _, o := range e.head.Outputs {
			for _, prediction := range o.Of(record) {
				x := float64(prediction)
				if o.Type == model.Binary || o.Type == model.Multiclass {
					x = min(max(x, 1e-30), 1-0x1p-24)
					x = kernel.Ln(x / (1 - x))
				}
				e.logits = append(e.logits, x)
			}
		}
	}
}

// explanation sums up the logits of the trials.
func (e *Explainer) explanation(logit func(trial int) float64) Explanation {
	sums, shares := make([]float64, len(e.Columns)), e.subsetShares()
	var base, starts float64
	for i, t := range e.trials {
		switch {
		case t.n == 0:
			base += logit(i)
			starts++
		case len(e.orders) > 0:
			sums[e.orders[t.order][t.n-1]] += logit(i) - logit(i-1)
		default:
			for column := range sums {
				if bit := 1 << column; t.n&bit != 0 {
					sums[column] += float64(shares[bits.OnesCount(uint(t.n))-1] * (logit(i) - logit(i-bit)))
				}
			}
		}
	}
	x := Explanation{Base: float32(base / starts)}
	for _, sum := range sums {
		x.Contributions = append(x.Contributions, float32(sum/starts))
	}
	return x
}

// subsetShares has, for each k, the share of all orders in which a column comes right after k particular others.
func (e *Explainer) subsetShares() []float64 {
	n := len(e.Columns)
	shares := []float64{1 / float64(n)}
	for k := 1; k < n; k++ {
		shares = append(shares, shares[k-1]*float64(k)/float64(n-k))
	}
	return shares
}

// JSON returns the explanations of a record as they are encoded: by the names of the predictions if there are several.
func (e *Explainer) JSON(all []Explanation) any {
	named, names := map[string]any{}, e.head.Columns()
	for i, x := range all {
		contributions := map[string]float32{}
		for c, column := range e.Columns {
			contributions[column] = x.Contributions[c]
		}
		named[names[i]] = map[string]any{"base": x.Base, "contributions": contributions}
	}
	if len(all) == 1 {
		return named[names[0]]
	}
	return named
}
