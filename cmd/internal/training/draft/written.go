package draft

import (
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// nearlyAll reports whether a column has values, and at most one in fifty fails a test. A few marks such as 0 or -1 must not decide its role.
func (c *column) nearlyAll(test func(string) bool) bool {
	spare := c.present / 50
	for t, n := range c.counts {
		if !test(t) {
			spare -= n
		}
		if spare < 0 {
			return false
		}
	}
	return len(c.counts) > 0
}

// every reports whether a column has values, and all of them pass a test.
func (c *column) every(test func(string) bool) bool {
	for t := range c.counts {
		if !test(t) {
			return false
		}
	}
	return len(c.counts) > 0
}

// rewritten returns the column with other texts for its values.
func (c *column) rewritten(rewrite func(string) string) *column {
	texts := mapped(c, nil, func(t string) string {
		if t == "" {
			return ""
		}
		return rewrite(t)
	})
	other := newColumn(c.name, c.stored, texts)
	other.json, other.records = c.json, c.records
	return other
}

// grouped matches numbers with commas between their thousands.
var grouped = regexp.MustCompile(`^[-+]?(\d{1,3}|[1-9]\d{0,2}(,\d{3})+)(\.\d+)?$`)

// withPoints returns the column as it is read with decimal commas.
func (c *column) withPoints() *column {
	return c.rewritten(func(t string) string {
		if number, ok := dataset.DecimalPoint(t); ok {
			return number
		}
		return t
	})
}

// findDecimal replaces the columns that have decimal commas, and sets d.Decimal if there is one. It marks the columns of
// numbers that cannot be read.
func findDecimal(columns []*column, d *job.Data) {
	delimited := job.FormatNamed(d.Format).Delimiter != ""
	commas := map[int]*column{}
	for i, c := range columns {
		if c.numeric() || c.named("id", "ids", "tags", "genres", "categories") || c.every(func(t string) bool { return !strings.Contains(t, ",") }) {
			continue
		}
		switch points := c.withPoints(); {
		case d.Decimal != "," && c.every(grouped.MatchString):
			c.unusable = "its commas may separate thousands: remove them, or pass --decimal , if they are decimal commas"
		case !points.numeric():
		case !delimited || d.Decimal == ".":
			c.unusable = `numbers with decimal commas, which need a CSV file and decimal: ","`
		default:
			commas[i] = points
		}
	}
	if len(commas) > 0 {
		d.Decimal = ","
	}
	for i, c := range columns {
		if points := commas[i]; d.Decimal == "," && (points != nil || c.numeric()) && !c.every(unambiguous) {
			c.unusable = "beside decimal commas, its points could be decimal or separate thousands"
		} else if points != nil {
			columns[i] = points
		}
	}
}

func unambiguous(text string) bool {
	_, ok := dataset.DecimalPoint(text)
	return ok
}

// findDates replaces the columns of dates by their ISO 8601 spelling, and sets d.DateOrder if one needs it. If both
// orders fit, it takes the one by which the dates are closer together, and says so in the returned remark.
func findDates(columns []*column, d *job.Data) (remark string) {
	for i, c := range columns {
		orders := []string{d.DateOrder}
		if d.DateOrder == "" {
			orders = append(orders, job.MonthFirst, job.DayFirst)
		}
		var fitting []string
		least := time.Duration(math.MaxInt64)
		for _, order := range orders {
			iso := c.asDates(order)
			if iso == nil {
				continue
			}
			if span := iso.span(); span < least || fitting == nil {
				columns[i], least, d.DateOrder = iso, span, order
			}
			if fitting = append(fitting, order); order == orders[0] {
				break
			}
		}
		if len(fitting) > 1 {
			remark = fmt.Sprintf("the dates of %s fit both orders of day and month: check date_order", quote(c.name))
		}
	}
	return remark
}

// asDates returns the column with its dates in the one spelling that sorts as they do, or nil unless all values are dates.
func (c *column) asDates(order string) *column {
	if c.numeric() || c.present == 0 {
		return nil
	}
	dates := map[string]string{}
	for _, t := range c.distinct {
		if dates[t], _ = dataset.SortableDate(t, order); dates[t] == "" && t != "" { // checkText tells what is wrong
			return nil
		}
	}
	return c.rewritten(func(t string) string { return dates[t] })
}

// ambiguity says what to do if most values of a column are dates that could mean several times, and is empty otherwise.
func (c *column) ambiguity() (remark string) {
	first, n := c.distinct[:min(len(c.distinct), enough)], 0
	for _, t := range first {
		if _, err := dataset.SortableDate(t, job.DayFirst); err != nil {
			remark = fmt.Sprintf("%s is not read as times, because of values such as %.40q: %v", quote(c.name), t, err)
			n++
		}
	}
	if 10*n < len(first) {
		return ""
	}
	return remark
}

// span is the time between the first and the last of some ISO 8601 dates.
func (c *column) span() time.Duration {
	day := func(t string) time.Time {
		day, _ := time.Parse(time.DateOnly, t[:len(time.DateOnly)]) // a wrong date makes the span long
		return day
	}
	values := c.values()
	return day(slices.Max(values)).Sub(day(slices.Min(values)))
}

// bracketed reports whether the values are lists in one text, such as ['a', 'b'].
func (c *column) bracketed() bool {
	plain := false // one name in brackets may be a placeholder such as [deleted]
	return c.every(func(t string) bool {
		items, ok := dataset.ListItems(t)
		plain = plain || len(items) != 1 || strings.ContainsAny(t, `'"`)
		return ok
	}) && plain
}

// weightMax is the size from which on a number is no weight, but a time or an id.
const weightMax = 1e6

// listsParsed is how many different lists tell what a column holds.
const listsParsed = 10_000

// listField decides what becomes of a column of lists or maps.
func (c *column) listField(f field) field {
	var items []string
	var first string // the name of the member that is the value of a pair
	pairs, heaviest, numbers := false, 0.0, true
	weigh := func(v any) {
		w, ok := v.(float64)
		pairs, heaviest, numbers = true, max(heaviest, math.Abs(w)), numbers && ok
	}
	for _, t := range c.values()[:min(len(c.counts), listsParsed)] {
		var object map[string]any
		var list []json.RawMessage
		switch {
		case json.Unmarshal([]byte(t), &object) == nil:
			for _, v := range object {
				weigh(v)
			}
		case json.Unmarshal([]byte(t), &list) == nil && len(list) > 0 && (list[0][0] == '{' || list[0][0] == '['):
			for _, e := range list {
				name, weight := pairOf(e)
				first = name
				weigh(weight)
			}
		default:
			some, _ := dataset.ListItems(t)
			items = append(items, some...)
		}
	}
	all := newColumn(c.name, "", items)
	f.why = "lists"
	switch typed := c.list(); {
	case pairs && !typed && !c.json, pairs && !numbers:
		return f.leave("nested lists or objects, which are not values with weights")
	case pairs && heaviest >= weightMax && first != "" && !strings.HasPrefix(c.stored, "map<") && first != "key":
		f.Column, f.why = c.name+"."+first, fmt.Sprintf("lists of pairs; their second numbers, up to %.3g, are no weights and are not read", heaviest)
	case pairs && heaviest >= weightMax:
		return f.leave("a map whose numbers, up to %.3g, are too large to be weights", heaviest)
	case pairs:
		f.why = fmt.Sprintf("lists of values with weights of up to %.4g", heaviest)
	case all.numeric() && !all.whole && !f.given:
		return f.leave("lists of fractions whose lengths differ, so they are neither ids nor vectors")
	case all.isTime() && !f.given:
		return f.leave("lists of times")
	case !typed && !c.json:
		f.Forms, f.why = "list", "lists written as text in brackets"
	}
	return f
}

// pairOf takes {"item": "a", "weight": 2} or ["a", 2] apart. The weight is nil for any other JSON.
func pairOf(element []byte) (first string, weight any) {
	var tokens []any
	for d := json.NewDecoder(strings.NewReader(string(element))); len(tokens) < 7; {
		t, err := d.Token()
		if err != nil { // its end
			break
		}
		tokens = append(tokens, t)
	}
	if len(tokens) == 4 && element[0] == '[' {
		if _, text := tokens[1].(string); text {
			return "", tokens[2]
		}
	}
	if len(tokens) == 6 && element[0] == '{' {
		first, _ = tokens[1].(string)
		return first, tokens[4]
	}
	return "", nil
}
