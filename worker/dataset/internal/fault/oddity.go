package fault

// Oddity is a kind of Notice.
type Oddity int

const (
	OddCut        Oddity = iota // more values than a field takes
	OddUnlabelled               // a record without a label, where others have one
	OddWeightless               // a scored record whose weight is 0 or unusable
	OddClass                    // a scored record of a class that the model lacks; its field is the task
	OddLeak                     // a history that ends with the candidate, in a record that is no negative
	OddEcho                     // the same in a negative
	OddUnlisted                 // a record whose key a side table lacks; its field is the table
	OddListed                   // a record whose key it has
	OddQuotes                   // a quoted value over many lines
	OddRow                      // a row of separators
	OddTitle                    // lines above the header
	OddQuoted                   // values that look quoted in a file whose quotes are text
	OddKinds
)

// OfFile reports whether an oddity is counted in every file, not in every field.
func (o Oddity) OfFile() bool { return o >= OddQuotes }

// Thing names an oddity of a file.
func (o Oddity) Thing() string {
	return map[Oddity]string{
		OddQuotes: "quoted values over several lines",
		OddRow:    "rows of bare separators",
		OddTitle:  "a title above their header",
		OddQuoted: "quotes that are read as text",
	}[o]
}

// Tally counts an oddity of a field or of a file.
type Tally struct {
	Kind Oddity
	// Field is an index of the schema's, of an oddity of a field.
	Field int
	// First is where it occurs first, Count how often, Most the largest size of one.
	First       InputError
	Count, Most int64
}

// Add counts more occurrences, the largest of which has a size.
func (t *Tally) Add(count, size int64) {
	t.Count += count
	t.Most = max(t.Most, size)
}
