package draft

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/coordinator/job"
)

// column is what the records of a look say about one column.
type column struct {
	name, stored string
	texts        []string       // by record; "" is missing
	counts       map[string]int // of the texts that are not missing
	present      int
	numbers      int // texts that are numbers
	whole        bool
	zeros        bool // some number has leading zeros: 007
	min, max     float64
	bytes        int // of all texts
	odd          []string
	json         bool   // of JSON Lines, whose lists and objects are texts here
	records      int64  // about how many the files have
	time         bool   // by --type
	unusable     string // why no field can read it
}

// missing are the texts that are missing values by default.
var missing = append(job.MissingTexts(), "")

// oddMissing are texts that mean a missing number in some files only.
var oddMissing = []string{"NA", "na", "?", "-", "--", ".", "none", "nil", "undefined", "unknown", "Unknown", "UNKNOWN", "missing", "Missing", "N.A.", "Null", "(null)", "#VALUE!", "#DIV/0!"}

func newColumn(name, stored string, texts []string) *column {
	c := &column{name: name, stored: stored, texts: texts, counts: map[string]int{}, whole: true, min: math.Inf(1), max: math.Inf(-1)}
	for i, t := range texts {
		t = strings.TrimSpace(t)
		if slices.Contains(missing, t) {
			t = ""
		}
		if texts[i] = t; t != "" {
			c.counts[t]++
			c.present++
			c.bytes += len(t)
		}
	}
	for t, n := range c.counts {
		c.number(t, n)
	}
	c.findOddMissing()
	return c
}

// number takes in a text that occurs n times.
func (c *column) number(t string, n int) {
	v, err := strconv.ParseFloat(t, 64)
	if err != nil || math.IsInf(v, 0) || math.IsNaN(v) {
		return
	}
	c.numbers += n
	c.whole = c.whole && v == math.Trunc(v)
	c.zeros = c.zeros || len(t) > 1 && t[0] == '0' && t[1] != '.'
	c.min, c.max = min(c.min, v), max(c.max, v)
}

// findOddMissing looks for texts that stand for missing numbers.
func (c *column) findOddMissing() {
	if c.numbers == c.present || 2*c.numbers < c.present && len(c.counts) <= fewValues {
		return
	}
	odd := 0
	for _, t := range oddMissing {
		if n := c.counts[t]; n > 0 {
			odd += n
			c.odd = append(c.odd, t)
		}
	}
	if c.numbers+odd != c.present {
		c.odd = nil
		return
	}
	c.present = c.numbers
	for _, t := range c.odd {
		delete(c.counts, t)
	}
	for i, t := range c.texts {
		if slices.Contains(c.odd, t) {
			c.texts[i] = ""
		}
	}
}

// numeric reports whether all values are numbers.
func (c *column) numeric() bool { return c.present > 0 && c.numbers == c.present }

// list reports whether the files store several values in a record.
func (c *column) list() bool {
	return strings.Contains(c.stored, "list<") || strings.HasPrefix(c.stored, "map<")
}

// values returns the different texts, the most frequent first.
func (c *column) values() []string {
	all := make([]string, 0, len(c.counts))
	for t := range c.counts {
		all = append(all, t)
	}
	slices.SortFunc(all, func(a, b string) int {
		if c.counts[a] != c.counts[b] {
			return c.counts[b] - c.counts[a]
		}
		return strings.Compare(a, b)
	})
	return all
}

// unique reports whether nearly every record of the files has a value of its own. In a sample of one record in n,
// values recur up to n times less often than in the files.
func (c *column) unique() bool {
	times := max(1, float64(c.records)/float64(len(c.texts)))
	return c.present >= enough && 20*times*float64(c.present-len(c.counts)) < float64(c.present)
}

// number returns the number in a text, or NaN.
func number(text string) float64 {
	v, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return math.NaN()
	}
	return v
}

// order compares two values as the holdout does.
func (c *column) order(a, b string) int {
	if !c.numeric() {
		return strings.Compare(a, b)
	}
	return cmp.Compare(number(a), number(b))
}

// columnNamed returns a column, or nil.
func columnNamed(columns []*column, name string) *column {
	if i := slices.IndexFunc(columns, func(c *column) bool { return c.name == name }); i >= 0 && name != "" {
		return columns[i]
	}
	return nil
}
