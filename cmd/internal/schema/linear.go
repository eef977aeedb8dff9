package schema

import "slices"

// In some logs nearly all that can be learned is one lasting effect for each value of a sparse id: how hard an exercise is, or how
// good a product. The default model then loses to a plain logistic regression, for three reasons:
//
//   - Its penalty suits ids that differ little, and shrinks these effects too far.
//   - Its embeddings and hidden layers memorize the rare values before their first-order weights have grown.
//   - The target encodings of frequent ids repeat what their weights know, so later records count it twice.
//
// The same holds for words and tags that each add their own effect (bags.go).

// settleModel decides what the first-order weights are left to learn alone. encodings are those of single fields, and crossed says
// that a cross has helped, even if it was left to the network.
func (c *chooser) settleModel(encodings []field, singles []candidate, sparse []sparseID, crossed bool) {
	if !c.seesAll() {
		return
	}
	bags := c.fitBags()
	hasStrongID := slices.ContainsFunc(sparse, func(id sparseID) bool { return id.added > c.gainMin && id.penalty == penalties[0] })
	if !hasStrongID && !slices.ContainsFunc(bags, c.matters) {
		return
	}
	ids := c.strongestIDs(singles)
	needsNetwork := crossed || slices.ContainsFunc(sparse, c.drifts) || c.model.needsPairs(ids, c.gainMin)
	c.findInteractions(bags, c.membersOf(singles))
	if !needsNetwork && !slices.ContainsFunc(bags, func(b bag) bool { return b.interacts }) {
		c.linearPrior = penalties[0]
		if !hasStrongID {
			c.linearPrior = c.priorOf(ids, bags)
		}
		c.settleLinear(encodings, singles, sparse)
	}
	c.weighBags(bags)
}

// settleLinear gives the job a model that trusts its first-order weights.
func (c *chooser) settleLinear(encodings []field, singles []candidate, sparse []sparseID) {
	for k, f := range encodings {
		if !slices.ContainsFunc(sparse, func(id sparseID) bool { return id.name == f.Cross[0] }) {
			encodings[k] = f.leave("the values of %s have enough records for a weight of their own", f.Cross[0])
		}
	}
	c.unpaired = true
	// No cross of two numbers or flags was tried, so they keep the hidden layers.
	plain := count(singles, func(one candidate) bool { return !c.needsCrosses(one.of[0]) && c.fields[one.of[0]].of != c.s.clock })
	c.shallow = plain < 2
}

// seesAll reports whether the linear model of the sample can see all that the job will. A follower's first days do not show which
// values stay rare, a large table shows interactions that its sample does not, and a history is more than its values.
func (c *chooser) seesAll() bool {
	unseen := func(f field) bool { return !f.left && (f.several() && !f.isBag() || f.ScoringValue != "") }
	return !c.follows && !c.hasTasks() && c.data.Group == "" && c.s.records < enoughRecords && !slices.ContainsFunc(c.fields, unseen)
}

// priorOf returns the penalty that suits the first of some ids. Alone, its effects would be blurred by those of the bags.
func (c *chooser) priorOf(ids []coded, bags []bag) float32 {
	if len(ids) == 0 {
		return penalties[1]
	}
	m := newAdditive(c.s.targets, c.model.fold)
	for _, b := range bags {
		m.shift(b.logits)
	}
	penalty, _ := m.bestPenalty(ids[0].asLists())
	return penalty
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
