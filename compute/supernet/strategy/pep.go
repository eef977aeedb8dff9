package strategy

// PEP is the strategy of soft thresholds.
const PEP = "pep"

var pepDefinition = Definition{
	Name: PEP, About: "prunes weights with learned soft thresholds, then keeps the dimensions with the highest variance",
	Learns: SoftThresholds, variance: true, begin: once(pep),
}

// pep keeps of what soft thresholds have left what ard does, and where single dimensions
// have thresholds of their own also the largest ones, as the paper keeps the largest
// weights: which of the two is better, their scores tell.
func pep(s Space, limit int64, shares []float64) []Candidate {
	made := ard(s, limit, shares)
	if s.Fields[0].Worth != nil {
		for _, c := range dimensions(s, limit, shares) {
			made = add(made, c)
		}
	}
	return made
}
