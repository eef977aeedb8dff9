package job

// AsSubmitted returns the job with what a coordinator adds when it takes a job, as the stored one has it:
// where checkpoints go, and what follows from the model of spec.from. Any difference that remains between
// the two is the user's.
func (j *Job) AsSubmitted(stored *Job) *Job {
	s := j.Like(stored)
	s.Spec.Checkpoint.AtEnd = s.Spec.Checkpoint.AtEnd || stored.Spec.Checkpoint.AtEnd
	if s.Spec.Checkpoint.Dir == "" {
		s.Spec.Checkpoint.Dir = stored.Spec.Checkpoint.Dir
	}
	from := stored.Spec.From
	if s.Spec.From == nil || from == nil {
		return s
	}
	next, err := s.GoOn(stored, uint64(stored.Spec.Train.Optimizer.Since), from.StateHash)
	if err != nil {
		return s // it is another job, and the comparison shows in what
	}
	next.Spec.From.KeepFindings(from)
	if s.Spec.Data.Identity.By == "" && stored.Spec.Data.Identity.By == "" { // it was not inherited
		next.Spec.Data.Identity.By, next.Spec.Data.Identity.Chosen = "", stored.Spec.Data.Identity.Chosen
	}
	return next
}
