package schema

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// column is what the records of a look say about one column.
type column struct {
	name, stored string
	textCodes              // the different texts; "" is missing
	coded                  // by record, the place of its text in distinct
	times        []int     // by code, how many records have it
	parsed       []float64 // by code, the number in its text, or NaN
	absent       int32     // the code of "", or -1
	different    int       // texts that are not missing
	marks        []string  // by record, the text that was taken for a missing value; nil if there is none
	present      int
	numbers      int // texts that are numbers
	noughts      int // and those that are 0, however it is written
	whole        bool
	zeros        bool // some number has leading zeros: 007
	min, max     float64
	bytes        int // of all texts
	odd          []string
	json         bool     // of JSON Lines, whose lists and objects are texts here
	records      int64    // about how many the files have
	joined       bool     // it comes from a side table
	time         bool     // by --type
	unusable     string   // why no field can read it
	restates     bool     // it has a label in other words
	late         bool     // a time that seems to be that of the outcome
	strays       []string // those of odd that are no usual marks
	// suspicion says why it may be known only after the outcome, and continues a sentence that begins with its name.
	suspicion string
	// form is the job.Field.Forms that reads the amounts of which texts has the plain numbers, or empty.
	form string
	// within is the place of a column that is an entry of maps or vectors, and nil otherwise.
	within *place
	// between has the two times whose difference the column is, and is nil if the files have it.
	between []*column
	// held is what its own maps or vectors hold, once container has looked.
	held *container
}

// missing are the texts that are missing values by default.
var missing = append(job.MissingTexts(), "")

// oddMissing are texts that mean a missing number in some files only.
var oddMissing = []string{"NA", "na", "?", "-", "--", ".", "none", "nil", "undefined", "unknown", "Unknown", "UNKNOWN", "missing", "Missing", "N.A.", "Null", "(null)", "#VALUE!", "#DIV/0!"}

// newColumn takes texts without surrounding white space.
func newColumn(name, stored string, texts []string) *column {
	return columnOf(name, stored, len(texts), func(r int) string { return texts[r] })
}

// columnOf is newColumn for a function that returns the text of each record.
func columnOf(name, stored string, records int, text func(record int) string) *column {
	c := &column{name: name, stored: stored}
	c.setTexts(records, text)
	c.markMissing(missing)
	c.findOddMissing()
	c.findOddDates()
	return c
}

// setTexts replaces the records, and derives all figures from them. text may read the old ones.
func (c *column) setTexts(records int, text func(record int) string) {
	var texts textCodes
	codes := make([]int32, records)
	for r := range codes {
		codes[r] = texts.add(text(r))
	}
	c.textCodes, c.coded = texts, coded{codes, len(texts.distinct)}
	c.times, c.parsed, c.absent = c.sizes(), make([]float64, len(c.distinct)), c.codeOf("")
	c.different, c.present, c.bytes, c.numbers, c.noughts = 0, 0, 0, 0, 0
	c.whole, c.zeros, c.min, c.max = true, false, math.Inf(1), math.Inf(-1)
	for code, t := range c.distinct {
		c.parsed[code] = math.NaN()
		if n := c.times[code]; t != "" {
			c.different, c.present, c.bytes = c.different+1, c.present+n, c.bytes+n*len(t)
			c.parsed[code] = c.number(t, n)
		}
	}
}

// textOf returns the text of a record.
func (c *column) textOf(record int) string { return c.distinct[c.codes[record]] }

// has reports whether a record has a value.
func (c *column) has(record int) bool { return c.codes[record] != c.absent }

// textsOf returns the texts of some records, or of all if rows is nil.
func (c *column) textsOf(rows []int) []string {
	return mapped(c, rows, func(t string) string { return t })
}

// occurrences counts the records that have a text, which is not the missing one.
func (c *column) occurrences(text string) int {
	if code := c.codeOf(text); code != c.absent && code >= 0 {
		return c.times[code]
	}
	return 0
}

// counts yields the texts that are not missing, with their occurrences.
func (c *column) counts(yield func(text string, n int) bool) {
	for code, t := range c.distinct {
		if t != "" && !yield(t, c.times[code]) {
			return
		}
	}
}

// markMissing takes some texts for missing values.
func (c *column) markMissing(texts []string) {
	if !slices.ContainsFunc(texts, func(t string) bool { return c.occurrences(t) > 0 }) {
		return
	}
	if c.marks == nil {
		c.marks = make([]string, len(c.codes))
	}
	c.setTexts(len(c.codes), func(r int) string {
		t := c.textOf(r)
		if t == "" || !slices.Contains(texts, t) {
			return t
		}
		c.marks[r] = t
		return ""
	})
}

// markListedMissing takes the texts that a job lists for missing values, however their numbers are written.
func markListedMissing(columns []*column, listed []string) {
	normal := map[string]bool{}
	for _, t := range listed {
		normal[dataset.NormalText(t)] = true
	}
	for i := 0; i < len(columns) && len(listed) > 0; i++ {
		c := columns[i]
		c.markMissing(slices.DeleteFunc(slices.Clone(c.distinct), func(t string) bool { return !normal[dataset.NormalText(t)] }))
	}
}

// mapped applies a function to the texts of some records, or of all if rows is nil. It calls it once for each text.
func mapped[T any](c *column, rows []int, f func(text string) T) []T {
	if rows == nil {
		rows = upTo(len(c.codes))
	}
	all, after := make([]T, len(rows)), make([]int32, len(c.distinct))
	for i, r := range rows {
		if first := &after[c.codes[r]]; *first > 0 {
			all[i] = all[*first-1]
		} else {
			all[i], *first = f(c.textOf(r)), int32(i+1)
		}
	}
	return all
}

// number takes in a text that occurs n times, and returns its number or NaN.
func (c *column) number(t string, n int) float64 {
	if t[0] > '9' { // spares most texts the allocation of an error
		return math.NaN()
	}
	v := number(t)
	if math.IsInf(v, 0) || math.IsNaN(v) {
		return v
	}
	c.numbers += n
	if v == 0 {
		c.noughts += n
	}
	c.whole = c.whole && v == math.Trunc(v)
	c.zeros = c.zeros || len(t) > 1 && t[0] == '0' && t[1] != '.'
	c.min, c.max = min(c.min, v), max(c.max, v)
	return v
}

// straysMax is how many different texts a column of numbers may have by accident.
const straysMax = 10

// findOddMissing looks for texts that stand for missing numbers. Infinity and a few stray texts among many numbers count as
// such, because the column is of no use as categories.
func (c *column) findOddMissing() {
	if c.numbers == c.present || c.numbers == 0 || 2*c.numbers < c.present && c.different <= fewValues {
		return
	}
	var odd, strays []string
	spare := max(1, c.present/50)
	for _, t := range c.distinct {
		switch v := number(t); {
		case t == "" || !math.IsNaN(v) && !math.IsInf(v, 0):
		case slices.Contains(oddMissing, t):
			odd = append(odd, t)
		case math.IsInf(v, 0):
			strays = append(strays, t)
		case strings.Contains(t, ",") && strings.Trim(t, "+-.,0123456789") == "": // findDecimal decides
			return
		case c.occurrences(t) > spare || len(strays) >= straysMax || c.different <= gradesMax || c.whole && (c.zeros || c.hint() == idHint):
			return
		default:
			strays, spare = append(strays, t), spare-c.occurrences(t)
		}
	}
	c.odd, c.strays = append(odd, strays...), strays
	c.markMissing(c.odd)
}

// findOddDates takes a few stray texts among dates, or among times of day, for missing values.
func (c *column) findOddDates() {
	isTime := func(t string) bool { return date.MatchString(t) || clockTime.MatchString(t) }
	if c.numeric() || !c.nearlyAll(isTime) {
		return
	}
	// A number would be missing in all other columns too.
	strays := slices.DeleteFunc(slices.Clone(c.distinct), func(t string) bool { return t == "" || isTime(t) || dateLike(t) || !math.IsNaN(number(t)) })
	if len(strays) > 0 && len(strays) <= straysMax {
		c.odd, c.strays = strays, strays
		c.markMissing(strays)
	}
}

// indexName matches the names under which the index of a pandas DataFrame turns up, in Parquet and after a round trip through CSV.
var indexName = regexp.MustCompile(`^(__index_level_\d+__|Unnamed: 0(\.\d+)?)$`)

// isIndex reports whether the column numbers the rows of a DataFrame. It tells how a table was put together, which new records will not.
func (c *column) isIndex() bool { return indexName.MatchString(c.name) }

// numeric reports whether all values are numbers.
func (c *column) numeric() bool { return c.present > 0 && c.numbers == c.present }

// list reports whether the files store several values in a record.
func (c *column) list() bool {
	return strings.Contains(c.stored, "list<") || strings.HasPrefix(c.stored, "map<")
}

// values returns the different texts, the most frequent first.
func (c *column) values() []string {
	codes := slices.DeleteFunc(upTo(len(c.distinct)), func(code int) bool { return c.distinct[code] == "" })
	slices.SortFunc(codes, func(a, b int) int {
		if more := c.times[b] - c.times[a]; more != 0 {
			return more
		}
		return strings.Compare(c.distinct[a], c.distinct[b])
	})
	return pick(c.distinct, codes)
}

// unique reports whether nearly every record of the files has a value of its own. In a sample of one record in n,
// values recur up to n times less often than in the files.
func (c *column) unique() bool {
	times := max(1, float64(c.records)/float64(len(c.codes)))
	return c.present >= enough && 20*times*float64(c.present-c.different) < float64(c.present)
}

// determinedBy reports whether the values of an id recur, nearly always with the same value of the column.
func (c *column) determinedBy(id *column) bool {
	table := codeTables.Get().(*codeTable)
	defer codeTables.Put(table)
	first := zeroed(&table.slots, len(id.distinct)) // the codes plus 1
	again, differing := 0, 0
	for r, code := range id.codes {
		switch {
		case 50*differing > len(id.codes):
			return false
		case !id.has(r) || !c.has(r):
		case first[code] == 0:
			first[code] = c.codes[r] + 1
		default:
			if again++; first[code] != c.codes[r]+1 {
				differing++
			}
		}
	}
	return again >= max(often, len(c.codes)/10) && 50*differing <= again
}

// number returns the number in a text, or NaN.
func number(text string) float64 {
	v, err := dataset.ParseNumber(text)
	if err != nil {
		return math.NaN()
	}
	return v
}

// amount returns what a numeric field reads of a text, or NaN.
func (c *column) amount(text string) float64 {
	if !c.numeric() {
		if at, ok := dataset.ParseTime(text, "", ""); ok {
			return float64(at.Unix())
		}
	}
	return number(text)
}

// amountOf is amount for the text with a code.
func (c *column) amountOf(code int) float64 {
	if c.numeric() {
		return c.parsed[code]
	}
	return c.amount(c.distinct[code])
}

// order compares two values as the holdout does.
func (c *column) order(a, b string) int {
	if !c.numeric() {
		return strings.Compare(a, b)
	}
	return cmp.Compare(number(a), number(b))
}

// findColumn returns the first column that passes a test, or nil.
func findColumn(columns []*column, test func(*column) bool) *column {
	if i := slices.IndexFunc(columns, test); i >= 0 {
		return columns[i]
	}
	return nil
}

// columnNamed returns a column, or nil.
func columnNamed(columns []*column, name string) *column {
	return findColumn(columns, func(c *column) bool { return c.name == name && name != "" })
}
