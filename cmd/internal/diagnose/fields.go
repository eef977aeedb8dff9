package diagnose

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/trained/probe"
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
	column *column
	tied   bool
	unused bool // the model does not read it
	term   term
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
	left := make([]*candidate, 0, len(fields))
	for i, f := range fields {
		left = append(left, &candidate{Name: f.Name, column: columnOf(r, i, f), tied: tied(fields, f), unused: f.Unused})
	}
	each(left, func(c *candidate) {
		c.term, c.Adds, c.Error = known.best(c.column)
		c.Values, c.Alone = c.column.values, max(0, c.Adds)
	})
	info := &Information{Records: r.N, Total: r.Total, Entropy: known.whole / math.Ln2}
	alone := slices.Clone(left)
	slices.SortStableFunc(alone, func(a, b *candidate) int { return cmp.Compare(b.Alone, a.Alone) })

	var chosen []*candidate
	var terms []term
	for len(left) > 0 {
		if ctx.Err() != nil { // with hundreds of fields it takes minutes
			return nil, context.Cause(ctx)
		}
		next := slices.MaxFunc(left, func(a, b *candidate) int { return cmp.Compare(a.Adds, b.Adds) })
		if !next.tells() {
			break
		}
		left = slices.DeleteFunc(left, func(c *candidate) bool { return c == next })
		chosen, terms = append(chosen, next), append(terms, next.term)
		known.fit(terms...)
		each(left, func(c *candidate) { c.Adds, c.Error = known.gain(c.term) })
	}
	info.Pairs = pairs(known, alone[:min(paired, len(alone))])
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
	info.Together = max(0, 1-together/float64(len(labels))/known.whole)
	return info, nil
}

// pairs returns the pairs of fields that tell most beyond what is known, the best first.
func pairs(known *evidence, of []*candidate) []PairInformation {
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
		p.Fields = [2]string{p.a.Name, p.b.Name}
		p.Adds, p.Error = known.gain(newTerm(cross(p.a.column, p.b.column), max(p.a.term.penalty, p.b.term.penalty)))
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
	parallel.For(len(all), parallel.Cores(len(all)), func(_, i int) { f(all[i]) })
}
