package frontier

import "github.com/fathom-train/fathom/proto/job"

// One day has too few labels to prove that a small model is as good as the full one, so a daily search would give another
// size every day. A warm start therefore keeps the choice of the earlier model until its own records refute it.

// keep returns the frontier of a warm start that can stay with the earlier choice, and otherwise nil. In a search for a
// ceiling, the earlier shape still competes.
func (s *search) keep() *Frontier {
	earlier := s.shapes[0].Earlier
	if earlier == nil {
		return nil
	}
	sameBudget := earlier.Budget == s.budget.Serving
	if sameBudget && earlier.Cuts != earlier.Trainable() && s.score(*earlier)[0].Refused != "" { // the model has become too large to fold
		earlier = &Candidate{Cuts: earlier.Trainable(), Method: earlier.Method, Budget: earlier.Budget, TableLoss: earlier.TableLoss}
	}
	p := Point{Refused: "the budget has changed"}
	if sameBudget {
		p = s.encode(s.score(*earlier)[0])
	}
	if !s.fits(p) && s.budget.Serving != job.AutoBudget {
		p = s.encode(s.score(Candidate{Cuts: earlier.Cuts, Method: earlier.Method, Budget: s.budget.Serving})[0])
	}
	if !sameBudget || !s.fits(p) || p.Refuted {
		return nil
	}
	return &Frontier{Points: []Point{s.points[0], p}, Chosen: 2, Candidates: len(s.scored)}
}
