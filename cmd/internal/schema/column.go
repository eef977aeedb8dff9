package schema

import (
	"cmp"
	"maps"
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
	texts        []string       // by record; "" is missing
	counts       map[string]int // of the texts that are not missing
	coded                       // by record, the place of its text in distinct
	distinct     []string
	marks        []string // by record, the text that was taken for a missing value; nil if there is none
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
	c := &column{name: name, stored: stored, texts: texts}
	c.count()
	c.markMissing(missing)
	c.findOddMissing()
	c.findOddDates()
	return c
}

// count derives all figures from the texts.
func (c *column) count() {
	c.counts, c.distinct, c.codes = make(map[string]int, expectedValues(c.texts)), nil, make([]int32, len(c.texts))
	var recent shortCodes
	for r, t := range c.texts { // counts has the codes at first
		slot, word := recent.slot(t)
		if word != 0 && slot.word == word {
			c.codes[r] = slot.code
			continue
		}
		code, ok := c.counts[t]
		if !ok {
			code = len(c.distinct)
			c.counts[t], c.distinct = code, append(c.distinct, t)
		}
		c.codes[r] = int32(code)
		*slot = shortCode{word, int32(code)}
	}
	delete(c.counts, "")
	c.coded.values, c.present, c.bytes, c.numbers = len(c.distinct), 0, 0, 0
	c.noughts = 0
	c.whole, c.zeros, c.min, c.max = true, false, math.Inf(1), math.Inf(-1)
	for code, n := range c.sizes() {
		if t := c.distinct[code]; t != "" {
			c.counts[t], c.present, c.bytes = n, c.present+n, c.bytes+n*len(t)
			c.number(t, n)
		}
	}
}

// shortCodes keeps the codes of recent texts of a few bytes, which spares most records the map.
type shortCodes [1 << 12]shortCode

type shortCode struct {
	word uint64
	code int32
}

// slot returns the place of a text, and a word that no other text has. The word is 0 if the text is too long for that.
func (s *shortCodes) slot(text string) (_ *shortCode, word uint64) {
	if len(text) > 9 {
		return &s[0], 0
	}
	word = 1
	for _, b := range []byte(text) {
		if b >= 1<<7 {
			return &s[0], 0
		}
		word = word<<7 | uint64(b)
	}
	return &s[word*0x9e3779b97f4a7c15>>52], word
}

// expectedValues guesses how many different texts there are, which spares a map most of its growing.
func expectedValues(texts []string) int {
	const looked = 1024
	seen := map[string]bool{}
	for _, t := range texts[:min(len(texts), looked)] {
		seen[t] = true
	}
	return len(seen) * len(seen) / looked * (len(texts) / looked) / 2
}

// markMissing takes some texts for missing values.
func (c *column) markMissing(texts []string) {
	if !slices.ContainsFunc(texts, func(t string) bool { return c.counts[t] > 0 }) {
		return
	}
	if c.marks == nil {
		c.marks = make([]string, len(c.texts))
	}
	for r, t := range c.texts {
		if t != "" && slices.Contains(texts, t) {
			c.texts[r], c.marks[r] = "", t
		}
	}
	c.count()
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
		rows = upTo(len(c.texts))
	}
	all, after := make([]T, len(rows)), make([]int32, len(c.distinct))
	for i, r := range rows {
		if first := &after[c.codes[r]]; *first > 0 {
			all[i] = all[*first-1]
		} else {
			all[i], *first = f(c.texts[r]), int32(i+1)
		}
	}
	return all
}

// number takes in a text that occurs n times.
func (c *column) number(t string, n int) {
	if t[0] > '9' { // spares most texts the allocation of an error
		return
	}
	v, err := dataset.ParseNumber(t)
	if err != nil || math.IsInf(v, 0) || math.IsNaN(v) {
		return
	}
	c.numbers += n
	if v == 0 {
		c.noughts += n
	}
	c.whole = c.whole && v == math.Trunc(v)
	c.zeros = c.zeros || len(t) > 1 && t[0] == '0' && t[1] != '.'
	c.min, c.max = min(c.min, v), max(c.max, v)
}

// straysMax is how many different texts a column of numbers may have by accident.
const straysMax = 10

// findOddMissing looks for texts that stand for missing numbers. Infinity and a few stray texts among many numbers count as
// such, because the column is of no use as categories.
func (c *column) findOddMissing() {
	if c.numbers == c.present || c.numbers == 0 || 2*c.numbers < c.present && len(c.counts) <= fewValues {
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
		case c.counts[t] > spare || len(strays) >= straysMax || len(c.counts) <= gradesMax || c.whole && (c.zeros || c.hint() == idHint):
			return
		default:
			strays, spare = append(strays, t), spare-c.counts[t]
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
	all := slices.AppendSeq(make([]string, 0, len(c.counts)), maps.Keys(c.counts))
	slices.SortFunc(all, func(a, b string) int {
		return cmp.Or(c.counts[b]-c.counts[a], strings.Compare(a, b))
	})
	return all
}

// unique reports whether nearly every record of the files has a value of its own. In a sample of one record in n,
// values recur up to n times less often than in the files.
func (c *column) unique() bool {
	times := max(1, float64(c.records)/float64(len(c.texts)))
	return c.present >= enough && 20*times*float64(c.present-len(c.counts)) < float64(c.present)
}

// determinedBy reports whether the values of an id recur, nearly always with the same value of the column.
func (c *column) determinedBy(id *column) bool {
	first := slices.Repeat([]int32{-1}, len(id.distinct))
	again, differing := 0, 0
	for r, code := range id.codes {
		switch {
		case 50*differing > len(id.codes):
			return false
		case id.texts[r] == "" || c.texts[r] == "":
		case first[code] < 0:
			first[code] = c.codes[r]
		default:
			if again++; first[code] != c.codes[r] {
				differing++
			}
		}
	}
	return again >= max(often, len(c.texts)/10) && 50*differing <= again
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
