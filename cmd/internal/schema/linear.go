package schema

import "slices"

// In some logs nearly all that can be learned is one lasting effect for each value of a sparse id: how hard an exercise is, or how
// good a product. The default model then loses to a plain logistic regression, for three reasons:
//
//   - Its penalty suits ids that differ little, and shrinks these effects too far.
//   - Its embeddings and hidden layers memorize the rare values before their first-order weights have grown.
//   - The target encodings of frequent ids repeat what their weights know, so later records count it twice.

// settleLinear gives such a log a model that trusts its first-order weights. encodings are those of single fields.
func (c *chooser) settleLinear(encodings []field, singles []candidate, sparse []sparseID) {
	strong := func(id sparseID) bool { return id.added > c.gainMin && id.penalty == penalties[0] }
	if !slices.ContainsFunc(sparse, strong) || !c.mayBeLinear() {
		return
	}
	if slices.ContainsFunc(sparse, c.drifts) || c.model.needsPairs(c.strongestIDs(singles), c.gainMin) {
		return
	}
	for k, f := range encodings {
		if !slices.ContainsFunc(sparse, func(id sparseID) bool { return id.name == f.Cross[0] }) {
			encodings[k] = f.leave("the values of %s have enough records for a weight of their own", f.Cross[0])
		}
	}
	c.linearPrior, c.unpaired = penalties[0], true
	// No cross of two numbers or flags was tried, so they keep the hidden layers.
	plain := count(singles, func(one candidate) bool { return !c.needsCrosses(one.of[0]) && c.fields[one.of[0]].of != c.s.clock })
	c.shallow = plain < 2
}

// mayBeLinear reports whether the linear model of the sample has seen all that the job will. A follower's first days do not show
// which ids stay rare, and lists and texts are more than one value.
func (c *chooser) mayBeLinear() bool {
	unseen := func(f field) bool { return !f.left && (f.several() || f.Type == typeText || f.ScoringValue != "") }
	return !c.follows && !c.hasTasks() && c.data.Group == "" && !slices.ContainsFunc(c.fields, unseen)
}

// strongestIDs returns the values of the ids that say most alone.
func (c *chooser) strongestIDs(singles []candidate) (ids []coded) {
	for _, one := range c.membersOf(singles) {
		if one.values > rateValues && len(ids) < pairedIDs {
			ids = append(ids, one.coded)
		}
	}
	return ids
}
