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

// A split's score says too little about new records if this share of it is learned. Smaller shares also come from logs whose
// records repeat by nature. The share is lower for a split that is held out, because it is half on the second day of a growing export.
const learnedOfFiles, learnedOfHoldout = 0.5, 0.25

// SplitIsLearned reports whether the model will have trained on records of a validation or test split: in this job, or in an earlier one.
func (s *Set) SplitIsLearned(j *job.Job, split string) bool {
	trains := slices.ContainsFunc(s.overlaps(), func(o overlap) bool { return o.Earlier == "train" && o.Later == split })
	if delay := s.settings.LabelDelay; s.schema.HeldOut(split) && delay != nil && delay.Window.From > 0 {
		return false // its records are later than the learned ones, so they match by chance, or have labels that were late
	}
	least := learnedOfFiles
	if s.schema.HeldOut(split) {
		least = learnedOfHoldout
	}
	return trains || s.LearnedShare(split, j.Spec.Data.Learned) >= least
}

// CheckLearned refuses training files that mix learned and new records, if the job draws a split from both. Neither the job nor
// the publishing gate could then tell what the new records have done to the model.
func (s *Set) CheckLearned(j *job.Job, split string) error {
	learned := j.Spec.Data.Learned
	drawn := s.schema.HeldOut(split) && s.settings.Holdout.Random()
	if !drawn || !s.SplitIsLearned(j, split) || s.AllLearned(learned) {
		return nil
	}
	return &InputError{Msg: fmt.Sprintf("the earlier model has trained on about %s of the records that this update holds out for its %s split, "+
		"and no times tell the learned records from the new ones: give the update only the new records, or train from scratch without --from",
		show.Percent(s.LearnedShare(split, learned)), split)}
}
