package dataset

import "github.com/fathom-train/fathom/proto/job"

// refusal says which jobs a Notice ends. The zero value ends none.
type refusal int

const (
	// firstJob is for what only a whole data set shows. The few records of a warm start may look like it by chance.
	firstJob refusal = iota + 1
	everyJob
)

// CheckNotices refuses data that would certainly give the job a wrong model. Scoring and inspection only report such data.
func (s *Set) CheckNotices(j *job.Job) error {
	for _, n := range s.Notices() {
		if n.Refuses == everyJob || n.Refuses == firstJob && j.Spec.From == nil {
			return &InputError{Msg: n.String()}
		}
	}
	return nil
}
