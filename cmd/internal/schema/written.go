package schema

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto/job"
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
	return c.different > 0
}

// every reports whether a column has values, and all of them pass a test.
func (c *column) every(test func(string) bool) bool {
	for t := range c.counts {
		if !test(t) {
			return false
		}
	}
	return c.different > 0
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

// listsNumbers reports whether the commas in texts such as 101,205,330 separate ids. Among amounts, one group of digits in ten begins with 0.
func (c *column) listsNumbers() bool {
	commas, several := 0, false
	for _, t := range c.distinct[:min(len(c.distinct), enough)] {
		if strings.Contains(t, ",0") {
			return false
		}
		commas += strings.Count(t, ",")
		several = several || strings.Count(t, ",") > 1
	}
	return several && commas >= manyValues
}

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
		if c.numeric() || c.named("id", "ids", "tags", "genres", "categories") || c.every(func(t string) bool { return !strings.Contains(t, ",") }) || c.listsNumbers() {
			continue
		}
		switch points := c.withPoints(); {
		case d.Decimal != "," && c.every(grouped.MatchString):
			c.unusable = "its commas may separate thousands: pass --decimal . if they do, or --decimal , if they are decimal commas"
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

// findDates replaces the columns of dates by their ISO 8601 spelling, and sets the date order if one needs it. If both
// orders fit, it takes the one by which the dates are closer together.
func (d *Draft) findDates(columns []*column) {
	for i, c := range columns {
		orders := []string{d.data.DateOrder}
		if d.data.DateOrder == "" {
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
				columns[i], least, d.data.DateOrder = iso, span, order
			}
			if fitting = append(fitting, order); order == orders[0] {
				break
			}
		}
		if len(fitting) > 1 {
			d.warn("the dates of %s fit both orders of day and month: check date_order", quote(c.name))
		}
	}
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
