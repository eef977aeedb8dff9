package diagnose

import (
	"cmp"
	"context"
	"math"
	"runtime"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/analysis/probe"
)

const (
	// paired is how many fields, those that tell most by themselves, are tried in pairs.
	paired = 16
	// crossedMost is how many pairs of values two fields may have in a record to be tried together, on average: the
	// lengths of lists multiply.
	crossedMost = 16
	// leastShare is the smallest share of what there is to know that is worth a word.
	leastShare = 0.001
	// leastPair is that for two fields together: there are many pairs, and models learn most of them.
	leastPair = 0.005
	// sure is how many standard errors a gain must be above 0.
	sure = 3
)

// Information is what the fields tell about the label, before any training. All shares are of the label's entropy:
// 1 means that the label is known.
type Information struct {
	Records int64 `json:"records"`
	Total   int64 `json:"total_records"`
	// Entropy is the label's, in bits.
	Entropy float64 `json:"entropy_bits"`
	// Fields begin with the one that tells most; then comes the one that adds most to it, and so on.
	Fields []FieldInformation `json:"fields"`
	// Together is what all fields tell when every value has a weight of its own.
	Together float64 `json:"together"`
	// Pairs tell more than that when their values are taken together.
	Pairs []PairInformation `json:"pairs,omitempty"`
}

// FieldInformation is what one field tells.
type FieldInformation struct {
	Name   string `json:"name"`
	Values int    `json:"values"`
	// Alone is its mutual information with the label, Adds that given the fields before it.
	Alone float64 `json:"alone"`
	Adds  float64 `json:"adds"`
	// Error is the standard error of Adds.
	Error  float64 `json:"standard_error"`
	Advice string  `json:"advice,omitempty"`
}

// PairInformation is what the values of two fields add when they are taken together.
type PairInformation struct {
	Fields [2]string `json:"fields"`
	Adds   float64   `json:"adds"`
	Error  float64   `json:"standard_error"`
}

// candidate is a field on its way into the order.
type candidate struct {
	FieldInformation
	column  *column
	tied    bool
	prior   float64
	weights []float64 // nil until it is chosen
}

// Inform measures what the fields of some records tell about the label. Mutual information is estimated by how well
// records are predicted from others with the same value, so that fields of many values gain nothing by chance. What a
// field adds is measured against a logistic regression on those before it.
func Inform(ctx context.Context, r *probe.Records, fields []job.Field) (*Information, error) {
	labels, err := r.Labels()
	if err != nil {
		return nil, err
	}
	known := newEvidence(labels)
	whole := entropy(known.share)
	left := make([]*candidate, 0, len(fields))
	for i, f := range fields {
		left = append(left, &candidate{FieldInformation: FieldInformation{Name: f.Name}, column: columnOf(r, i, f), tied: tied(fields, f)})
	}
	each(left, func(c *candidate) {
		var gain, err float64
		c.prior, gain, err = known.best(c.column)
		c.Values, c.Alone, c.Adds, c.Error = c.column.values, max(0, gain/whole), gain/whole, err/whole
	})
	info := &Information{Records: r.N, Total: r.Total, Entropy: whole / math.Ln2}
	alone := slices.Clone(left)
	slices.SortStableFunc(alone, func(a, b *candidate) int { return cmp.Compare(b.Alone, a.Alone) })

	var chosen []*candidate
	for len(left) > 0 {
		if ctx.Err() != nil { // with hundreds of fields it takes minutes
			return nil, context.Cause(ctx)
		}
		next := slices.MaxFunc(left, func(a, b *candidate) int { return cmp.Compare(a.Adds, b.Adds) })
		if !next.tells() {
			break
		}
		left = slices.DeleteFunc(left, func(c *candidate) bool { return c == next })
		chosen = append(chosen, next)
		known.refit(chosen)
		each(left, func(c *candidate) {
			gain, err := known.gain(c.column, known.weights(c.column, c.prior))
			c.Adds, c.Error = gain/whole, err/whole
		})
	}
	info.Pairs = pairs(known, alone[:min(paired, len(alone))], whole)
	slices.SortStableFunc(left, func(a, b *candidate) int { return cmp.Compare(b.Alone, a.Alone) })
	listed := append(chosen, left...)
	for i, c := range listed {
		if !slices.ContainsFunc(info.Pairs, func(p PairInformation) bool { return slices.Contains(p.Fields[:], c.Name) }) {
			c.Advice = c.advise(r, listed[:i])
		}
		c.Adds = max(0, c.Adds)
		info.Fields = append(info.Fields, c.FieldInformation)
	}
	together := 0.0
	for _, l := range known.losses {
		together += l
	}
	info.Together = max(0, 1-together/float64(len(labels))/whole)
	return info, nil
}

// refit fits the chosen fields once more, each against what the others know: they may say the same.
func (e *evidence) refit(chosen []*candidate) {
	for _, c := range slices.Backward(chosen) { // the new one first
		if c.weights != nil {
			e.move(c.column, c.weights, -1)
		}
		c.weights = e.weights(c.column, c.prior)
		e.move(c.column, c.weights, 1)
	}
}

// pairs returns the pairs of fields that tell most beyond what is known, the best first.
func pairs(known *evidence, of []*candidate, whole float64) []PairInformation {
	type pair struct {
		a, b *candidate
		PairInformation
	}
	var all []*pair
	for i, a := range of {
		for _, b := range of[:i] {
			if crossed(a.column, b.column) <= crossedMost*len(known.labels) {
				all = append(all, &pair{a: b, b: a})
			}
		}
	}
	each(all, func(p *pair) {
		both := cross(p.a.column, p.b.column)
		gain, err := known.gain(both, known.weights(both, max(p.a.prior, p.b.prior)))
		p.PairInformation = PairInformation{[2]string{p.a.Name, p.b.Name}, gain / whole, err / whole}
	})
	var told []PairInformation
	for _, p := range all {
		if p.Adds > max(leastPair, sure*p.Error) {
			told = append(told, p.PairInformation)
		}
	}
	slices.SortStableFunc(told, func(a, b PairInformation) int { return cmp.Compare(b.Adds, a.Adds) })
	return told[:min(5, len(told))]
}

// tells reports whether the field adds more than chance would.
func (c *candidate) tells() bool { return c.Adds > max(leastShare, sure*c.Error) }

// each calls f for all, as many at a time as there are processors.
func each[T any](all []T, f func(T)) {
	next := make(chan T)
	var wg sync.WaitGroup
	for range min(len(all), runtime.GOMAXPROCS(0)) {
		wg.Go(func() {
			for one := range next {
				f(one)
			}
		})
	}
	for _, one := range all {
		next <- one
	}
	close(next)
	wg.Wait()
}
