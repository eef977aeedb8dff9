package dataset

import "github.com/fathom-train/fathom/proto/job"

// PlantedWidth is the width of one field's latent vectors in the teacher.
type PlantedWidth struct {
	Field string `json:"field"`
	Width int    `json:"width"`
}

// PlantedWidths returns the widths that the teacher of synthetic data gives to
// the set's fields, in their order; nil for other data.
func (s *Set) PlantedWidths() []PlantedWidth {
	if s.teacher == nil {
		return nil
	}
	var widths []PlantedWidth
	for _, f := range s.schema.Fields {
		widths = append(widths, PlantedWidth{f.Name, s.teacher.Width(f.Column)})
	}
	return widths
}

// TeacherAUC returns the AUC of the teacher's own probabilities on the test
// split, which no model can be expected to pass; false when the data is not
// synthetic or has no test rows. It generates the split again.
func (s *Set) TeacherAUC() (float64, bool) {
	if s.teacher == nil || s.splits["test"] == nil {
		return 0, false
	}
	return s.teacher.AUC(), true
}

// SyntheticFields returns the fields of generated data.
func SyntheticFields(s job.Synthetic) []job.Field { return s.Fields() }
