package optim

// Growth is the schedule of a batch that starts small. It doubles whenever the records trained on have doubled: after
// 2*Steps steps, and then after every Steps more. So it has its full size after the records of Steps full batches.
// The zero value is a constant batch.
type Growth struct {
	Doublings int64 `json:"doublings"`
	Steps     int64 `json:"steps"`
}

// Halvings returns how often the full batch is halved at a step, counted from 1.
func (g Growth) Halvings(step int64) int64 {
	if g.Steps <= 0 {
		return 0
	}
	return max(0, min(g.Doublings, g.Doublings+1-(step-1)/g.Steps))
}

// ExtraSteps returns how many more steps a training takes than with a constant batch.
func (g Growth) ExtraSteps() int64 { return g.Doublings * g.Steps }

// Piece returns the full batch that a step, counted from 1, trains on, and which of how many pieces of it. Batches and
// pieces count from 0.
func (g Growth) Piece(step int64) (batch, piece, pieces int64) {
	halvings := g.Halvings(step)
	before, pieces := step-1-(g.Doublings-halvings)*g.Steps, int64(1)<<halvings
	return before / pieces, before % pieces, pieces
}

// StepsOf returns how many steps the records of the first full batches take.
func (g Growth) StepsOf(batches int64) int64 {
	halvings := int64(0)
	for halvings < g.Doublings && batches<<halvings < g.Steps {
		halvings++
	}
	return batches<<halvings + (g.Doublings-halvings)*g.Steps
}
