package schema

import "slices"

// InputColumns returns the columns that decide a score, each once. The first column of a sequence stands for all of them.
func (s *Schema) InputColumns() (all []string) {
	seen := map[string]bool{}
	for i, f := range s.Fields {
		if column := s.LeadColumn(i); !seen[column] && f.ScoringValue == "" {
			all, seen[column] = append(all, column), true
		}
	}
	for _, in := range s.Dense {
		if !seen[in.Column] {
			all, seen[in.Column] = append(all, in.Column), true
		}
	}
	return all
}

// LeadColumn returns the column of a field, or of the first field of its sequence.
func (s *Schema) LeadColumn(field int) string {
	for _, fields := range s.Sequences {
		if slices.Contains(fields, field) {
			return s.Fields[fields[0]].Column
		}
	}
	return s.Fields[field].Column
}
