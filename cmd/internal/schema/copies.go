package schema

import (
	"slices"
)

// dropCopies leaves out the fields that say what another one says: numbers that are equal, and categories that only have
// other names for its values. Of two categories, one that is named like an id stays, because histories refer to it.
func (d *Draft) dropCopies(s *sample) {
	if len(s.rows) < enough { // columns agree by chance
		return
	}
	plain := func(f field) bool { return !f.left && !f.several() && f.Part == "" }
	all := s.categoriesOf(d.fields, plain) // numbered as they first occur, whatever their names
	patterns := make([]uint64, len(all))
	each(len(all), func(i int) {
		var pattern uint64
		for _, code := range all[i].codes {
			pattern = pattern*0x9e3779b97f4a7c15 + uint64(code)
		}
		patterns[i] = pattern
	})
	originals := map[uint64][]field{}
	for _, ids := range []bool{true, false} {
		for i, f := range d.fields {
			if !plain(f) || ids != (f.of.hint() == idHint) {
				continue
			}
			codes, pattern := all[i].codes, patterns[i]
			at := slices.IndexFunc(originals[pattern], func(other field) bool {
				if f.Type == typeNumeric {
					return other.Type == f.Type && slices.Equal(f.of.codes, other.of.codes) && slices.Equal(f.of.distinct, other.of.distinct)
				}
				return other.Type == f.Type && slices.Equal(codes, s.categories(other).codes)
			})
			if at >= 0 && !f.given && (f.Type == typeNumeric || !f.of.unique()) {
				d.fields[i] = f.leave("it is a copy of %s", originals[pattern][at].Name)
			} else {
				originals[pattern] = append(originals[pattern], f)
			}
		}
	}
}
