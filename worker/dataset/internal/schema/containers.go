package schema

import (
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
)

// Unpacks reports whether a field takes the maps or vectors of its column apart, however they are written.
func (f *Field) Unpacks() bool { return f.Key != "" || f.Weighted }

// Unpacks reports whether the fields of a column do.
func (s *Schema) Unpacks(column string) bool {
	reads := func(f *Field) bool { return f.Column == column && f.Unpacks() }
	return slices.ContainsFunc(s.Identity.Removed, reads) || slices.ContainsFunc(s.Fields, func(f Field) bool { return reads(&f) })
}

// spellKeys sets the entries that a field leaves out.
func (s *Schema) spellKeys(f *Field, jf job.Field) {
	if len(jf.WithoutKeys) > 0 {
		f.Without = map[shard.Key]bool{}
	}
	for _, key := range jf.WithoutKeys {
		f.Without[f.Hash.Bytes(s.Normal.Value(new([]byte), []byte(key)))] = true
	}
}

// addKeys tells each field with a key of the others, so that a column is taken apart only once.
func (s *Schema) addKeys() {
	keys := map[string][]string{}
	for _, f := range s.Fields {
		if f.Key != "" {
			keys[f.Column] = append(keys[f.Column], f.Key)
		}
	}
	for i := range s.Fields {
		s.Fields[i].Keys = keys[s.Fields[i].Column]
	}
}
