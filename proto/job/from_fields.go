package job

import (
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
)

// keepOrder puts the fields into the order of the earlier job: the vectors of FFM and the salts of
// hashed fields go by position. New fields take the places of those that are gone, and follow the
// others when there are no such places left. Dense inputs keep their order too, with the new ones last.
func (j *Job) keepOrder(before *Job) {
	listed, old := j.Spec.Data.ResolvedFields(), before.Spec.Data.ResolvedFields()
	added := slices.DeleteFunc(slices.Clone(listed), func(f Field) bool { return fieldNamed(old, f.Name) >= 0 })
	var fields []Field
	for _, was := range old {
		if i := fieldNamed(listed, was.Name); i >= 0 {
			fields = append(fields, listed[i])
		} else if len(added) > 0 {
			fields, added = append(fields, added[0]), added[1:]
		}
	}
	fields = append(fields, added...)
	moved := func(positions []int) []int {
		positions = slices.Clone(positions)
		for i, at := range positions {
			positions[i] = fieldNamed(fields, listed[at].Name)
		}
		return positions
	}
	m := &j.Spec.Model
	j.Spec.Data.Fields, m.Context1, m.Context2 = fields, moved(m.Context1), moved(m.Context2)
	sortLike(j.Spec.Data.Dense, func(in DenseInput) int { return denseNamed(before.Spec.Data.Dense, in.Name) })
}

// newFields returns From.NewFields. It leaves out a field that takes the place of a removed one, which may be renamed by mistake.
func (j *Job) newFields(before *Job) *[]string {
	old, fields := before.Spec.Data.ResolvedFields(), j.Spec.Data.ResolvedFields()
	if len(fields) <= len(old) {
		return nil
	}
	var names []string
	for _, f := range fields[len(old):] { // keepOrder has put them last
		names = append(names, f.Name)
	}
	return &names
}

// fieldNamed returns the position of a field, or -1.
func fieldNamed(fields []Field, name string) int {
	return slices.IndexFunc(fields, func(f Field) bool { return f.Name == name })
}

// lineage relates the tables of a job to those of the job that it continues.
type lineage struct {
	old, now *embedding.Plan
	// successors has, for each old table, the position of the table that takes over its rows, or -1.
	successors []int
}

func newLineage(before, j *Job) (l lineage, err error) {
	if l.old, err = before.Embedding(); err != nil {
		return l, err
	}
	if l.now, err = j.Embedding(); err != nil {
		return l, err
	}
	var tables []embedding.Named
	for _, t := range l.now.Tables {
		tables = append(tables, embedding.Named{Name: t.Name, Width: t.EmbeddingWidth()})
	}
	for _, t := range l.old.Tables {
		l.successors = append(l.successors, embedding.Successor(embedding.Named{Name: t.Name, Width: t.EmbeddingWidth()}, tables))
	}
	return l, nil
}

// trained reports whether every embedding dimension has trained rows in some table. Only then can new
// rows start at zero: the product of two embeddings gives neither a gradient while both are zero.
func (l lineage) trained() bool {
	kept, widest := 0, 0
	for i, successor := range l.successors {
		if successor >= 0 {
			kept = max(kept, min(l.old.Tables[i].EmbeddingWidth(), l.now.Tables[successor].EmbeddingWidth()))
		}
	}
	for i, t := range l.now.Tables {
		old := slices.Index(l.successors, i)
		if t.Factor && (old < 0 || len(t.Fields) > len(l.old.Tables[old].Fields)) {
			return false // the rows of a new field are multiplied with each other
		}
		widest = max(widest, t.EmbeddingWidth())
	}
	return kept == widest
}

// sameRows reports whether the values of a field find the rows that they had.
func (l lineage) sameRows(old, now []embedding.Part) bool {
	return !slices.ContainsFunc(old, func(was embedding.Part) bool {
		return !slices.ContainsFunc(now, func(p embedding.Part) bool {
			return l.successors[was.Table] == p.Table && was.Key == p.Key && was.Factor == p.Factor && slices.Equal(was.Dims, p.Dims) &&
				offset(was) == offset(p)
		})
	})
}

// offset is the dimension of the embedding at which a part begins.
func offset(p embedding.Part) (at int) {
	for _, piece := range p.Pieces {
		at = max(at, piece.At)
	}
	return at
}
