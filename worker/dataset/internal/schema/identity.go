package schema

import (
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
)

// Identity says how the hash of a record is computed (job.Identity). The zero value computes none.
type Identity struct {
	// By is job.Data.IdentifiedBy. With job.ByPosition, the content is hashed only to find duplicates.
	By string
	// Fields and Dense are places in those of the schema. Others read the columns that the model does not.
	Fields, Dense []int
	Others        []*Field
	// Removed are those of job.Data.Removed, which count like Fields.
	Removed []*Field
	// Group reads the groups of the holdout, or is nil.
	Group *Field
	// Folds says that there are statistics to train.
	Folds bool
}

// Identify has the schema read what identifies a record.
func (s *Schema) Identify(d job.Data) error {
	id, columns, read := Identity{By: d.IdentifiedBy(), Folds: d.HasStatistics() && !s.Scoring}, d.IdentityColumns(), map[string]bool{}
	for _, f := range d.IdentityFields() {
		read[f.Column] = true
		if at := slices.IndexFunc(s.Fields, func(of Field) bool { return of.Name == f.Name && !of.Unread }); at >= 0 && d.DrawnBy == nil {
			id.Fields = append(id.Fields, at)
			continue
		}
		removed, err := newField(f)
		if err != nil {
			return err
		}
		s.spell(&removed, f)
		removed.Col, id.Removed = s.categories(f.Column).Col, append(id.Removed, &removed)
		removed.addUntil(f.Until, func(column string) int { return s.categories(column).Col })
	}
	for i, in := range s.Dense {
		if slices.Contains(columns, in.Column) && !read[in.Column] {
			id.Dense = append(id.Dense, i)
		}
	}
	for _, column := range columns {
		if !read[column] && !slices.ContainsFunc(s.Dense, func(in Dense) bool { return in.Column == column }) {
			id.Others = append(id.Others, s.categories(column))
		}
	}
	if s.Held != nil && s.Held.Group != "" {
		id.Group = s.categories(s.Held.Group)
	}
	s.Identity = id
	return nil
}

// categories returns a field that reads a column as it is. Its keys do not depend on the column's name.
func (s *Schema) categories(column string) *Field {
	if !slices.Contains(s.Columns, column) {
		s.Columns = append(s.Columns, column)
	}
	h := shard.NewHasher("identity")
	return &Field{Name: column, Column: column, Hash: h, Absent: s.Normal.Keys(h), ValuesMax: maxValuesDefault, Col: slices.Index(s.Columns, column)}
}
