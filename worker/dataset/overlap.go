package dataset

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// overlap says that the files of the split Later have records of the split Earlier.
type overlap struct {
	Earlier, Later string
	Text           string
}

// overlaps returns the repeated files, and the splits that share more records with an earlier one than that has duplicates.
// A split that fathom holds out is none of the user's making, so it is never the later one.
func (s *Set) overlaps() []overlap {
	if s.told != nil {
		return s.told.Overlaps
	}
	all := slices.Clone(s.repeatedFiles)
	for i, later := range schema.SplitNames {
		for k, earlier := range schema.SplitNames[:i] {
			if share := s.found.Survey.copied(i, k); share > 0 && !s.schema.HeldOut(later) {
				text := fmt.Sprintf("%s of the records of data.%s are in the %s split, too", show.Percent(share), later, earlier)
				all = append(all, overlap{Earlier: earlier, Later: later, Text: text})
			}
		}
	}
	return all
}

// CheckOverlap refuses validation or test files with records that the job trains on. A warm start may train on the validation
// files of its job, which is how it learns the records that the earlier model has held out. They then give no score.
func (s *Set) CheckOverlap(j *job.Job) error {
	trained := append(j.FinalSplits(), "train")
	for _, o := range s.overlaps() {
		if slices.Contains(trained, o.Earlier) && (o.Later == "test" || j.Spec.From == nil) {
			return &InputError{Msg: fmt.Sprintf("%s, so the model would be scored on records that it has trained on: "+
				"give each split its own records, or leave out data.%s, so that fathom holds out records itself", o.Text, o.Later)}
		}
	}
	return nil
}

// learnedMost is the share of the validation records from which an earlier model's sample of its records is too clear to be chance.
const learnedMost = 0.5

// ValidationIsLearned reports whether a job trains on records of its validation files, or an earlier model has trained on most of them.
func (s *Set) ValidationIsLearned(j *job.Job) bool {
	if s.schema.HeldOut("valid") {
		return false
	}
	trains := slices.ContainsFunc(s.overlaps(), func(o overlap) bool { return o.Earlier == "train" && o.Later == "valid" })
	return trains || s.LearnedShare("valid", j.Spec.Data.Learned) >= learnedMost
}
