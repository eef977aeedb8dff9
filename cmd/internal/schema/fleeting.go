package schema

import (
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
)

// Without a clock, both the cross-validation here and the target encodings of a training have random folds. A record then sees
// the labels of its own session or lesson, which a later record never does. Only the user's validation files can show that.

const (
	// The effect of a cross is fleeting if the validation records keep less than lastingShare of it, by fleetingSigmas standard errors.
	lastingShare, fleetingSigmas = 0.75, 3
)

// validation is a linear model that is fitted to the sample, and predicts the validation files.
type validation struct {
	*additive
	// values has the codes of some fields by their number, for the sample's records and then for those of the files.
	values map[int]coded
	// ratio is how many records the files have for each one of the sample, and is lower if their labels vary less.
	ratio float64
}

// newValidation fits some fields. It returns nil if the folds are periods, or there are no validation files.
func (c *chooser) newValidation(members []candidate) *validation {
	if c.s.clock != nil || c.s.valid[c.label.name] == nil {
		return nil
	}
	label := *c.label
	label.column = c.s.withValidation(label.column)
	all, n := &sample{rows: upTo(len(label.codes))}, len(c.s.rows)
	ones := slices.Repeat([]float64{1}, len(all.rows))
	targets, held := label.targets(all.rows, ones), label.targets(all.rows[n:], ones)
	if len(targets) == 0 || len(held) == 0 {
		return nil
	}
	fold := slices.Concat(slices.Repeat([]uint8{folds}, n), make([]uint8, len(all.rows)-n))
	v := &validation{additive: newAdditive(targets, fold), values: map[int]coded{}}
	v.ratio = held[0].mass / c.s.targets[0].mass * min(1, held[0].variance/targets[0].variance)
	values := make([]coded, len(members))
	each(len(members), func(k int) {
		f := c.fields[members[k].of[0]]
		if valid := c.s.valid[f.of.name]; valid != nil && (valid.numeric() || !f.of.numeric()) { // else the files spell it otherwise
			f.of = c.s.withValidation(f.of)
			values[k] = all.inCross(f)
		}
	})
	for k, one := range values {
		if one.codes != nil {
			v.values[members[k].of[0]] = one
			v.add(one, penalties[1])
		}
	}
	v.fitAll()
	return v
}

// withValidation returns a column with the records of the sample, and then those of the validation files.
func (s *sample) withValidation(c *column) *column {
	joined := *c
	texts := append(c.textsOf(s.rows), s.valid[c.name].textsOf(nil)...)
	joined.setTexts(len(texts), func(r int) string { return texts[r] })
	return &joined
}

// inCross codes the values with which a field takes part in a cross.
func (s *sample) inCross(f field) coded {
	if f.Type != typeNumeric {
		return s.categories(f)
	}
	numbers := s.codedNumbers(f)
	return numbers.binned(numbers.edges(job.DefaultBins), crossBins)
}

// effect has the slope of the validation records' log likelihood along the step of a cross, its variance, and the slope that the
// cross-validation has promised.
type effect struct{ slope, variance, promised float64 }

func (e effect) fleeting() bool {
	return e.slope+float64(fleetingSigmas*math.Sqrt(e.variance)) < lastingShare*e.promised
}

// try measures a cross, and then fits it as the cross-validation has. whole says that the sample has all training records.
func (v *validation) try(cross candidate, whole bool) effect {
	if slices.ContainsFunc(cross.of, func(field int) bool { return v.values[field].codes == nil }) {
		return effect{}
	}
	both := v.values[cross.of[0]]
	for _, field := range cross.of[1:] {
		both = both.with(v.values[field])
	}
	found := v.along(both)[cross.step.penalty]
	v.keep(both, penalties[cross.step.penalty])
	promised := found.bend * min(1, cross.step.slope/cross.step.bend)
	if whole { // validation records whose combination is new then count against the cross
		promised = max(promised, cross.step.slope*v.ratio)
	}
	return effect{found.slope, found.bend, promised}
}

// dropFleeting leaves out the target encodings of crosses that the validation files refute. made ends with the fields of crosses.
//
// If no encoded cross remains, the encodings of single fields go too. They have the same random folds, and make the network overfit
// before it has learned what lasts. A factorization machine would memorize the fleeting effects, so it must prove its use.
func (c *chooser) dropFleeting(made []field, crosses, members []candidate) {
	if !slices.ContainsFunc(crosses, func(cross candidate) bool { return cross.rated }) {
		return
	}
	v := c.newValidation(members)
	if v == nil {
		return
	}
	effects, total := make([]effect, len(crosses)), effect{}
	for k, cross := range crosses {
		if e := v.try(cross, c.label.records <= int64(len(c.label.codes))); cross.rated {
			effects[k], total = e, effect{total.slope + e.slope, total.variance + e.variance, total.promised + e.promised}
		}
	}
	if !total.fleeting() { // beside strong crosses that last, the network still gains from the weak ones
		return
	}
	singles, crossed := made[:len(made)-len(crosses)], made[len(made)-len(crosses):]
	lasting := false
	for k, f := range crossed {
		if effects[k].fleeting() {
			crossed[k] = f.leave("this cross of %s helps within the training files, but not on the validation files", strings.Join(f.Cross, ", "))
		} else {
			lasting = lasting || crosses[k].rated
		}
	}
	if lasting {
		return
	}
	for k, f := range singles {
		singles[k] = f.leave("the validation files show that target encodings mislead here")
	}
	var ids []coded
	for _, m := range members {
		if one := v.values[m.of[0]]; one.codes != nil && c.needsCrosses(m.of[0]) && len(ids) < pairedIDs {
			ids = append(ids, one)
		}
	}
	c.unpaired = !c.newValidation(members).needsPairs(ids, gainMin) // without the crosses
}
