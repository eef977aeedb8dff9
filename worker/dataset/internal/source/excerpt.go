package source

// Excerpt returns a unit with up to n records of a whole one, from the record with the number first on. It returns nil unless the
// source is a plain text file, in which the other records can be passed over.
func (u *Unit) Excerpt(first, n int) *Unit {
	if _, ok := u.Src.(*textFile); !ok {
		return nil
	}
	part := *u
	part.excerpt = true
	part.first = first
	part.Records = min(n, u.Records-first)
	return &part
}

// First returns the number of the first record of an excerpt in its whole unit, and whether the unit is an excerpt.
func (u *Unit) First() (first int, excerpt bool) { return u.first, u.excerpt }
