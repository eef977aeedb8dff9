package schema

import (
	"regexp"
	"strings"

	"github.com/fathom-train/fathom/worker/dataset"
)

var (
	// unitSign matches a currency or a percent sign.
	unitSign = regexp.MustCompile(`[A-Z]{0,2}\p{Sc}|%|USD|EUR|GBP|CHF|JPY|CNY|INR|CAD|AUD`)
	// decorated matches numbers with such a sign.
	decorated = regexp.MustCompile(`^[-+(]?((` + unitSign.String() + `)\pZ*-?\d[\d.,\pZ]*|\d[\d.,\pZ]*(` + unitSign.String() + `))\)?$`)
	// twoWays matches amounts whose one point or comma may be decimal or separate thousands.
	twoWays = regexp.MustCompile(`^\D*[1-9]\d{0,2}[.,]\d{3}\D*$`)
)

// findAmounts replaces the columns of formatted numbers, such as $1,234.50, by their plain numbers. skip names the columns that
// cannot become numeric fields.
func (d *Draft) findAmounts(columns []*column, types map[string]string, skip func(*column) bool) {
	if d.data.Decimal == "," { // the reader would take their commas for decimal ones
		return
	}
	for i, c := range columns {
		kind := types[c.name]
		wanted := kind == typeNumeric || kind == typeBoth || kind == "" && c.different > fewValues && c.hint() != idHint
		if wanted && !c.numeric() && !skip(c) {
			columns[i] = c.asAmounts(d.data.Decimal == ".")
		}
	}
}

// asAmounts returns the column with plain numbers if all its amounts have one unit, and otherwise as it is. With points, the user
// has said that the decimal separator is a point.
func (c *column) asAmounts(points bool) *column {
	unit := ""
	for _, t := range c.distinct[:min(len(c.distinct), enough)] {
		if decorated.MatchString(t) {
			unit = unitSign.FindString(t)
			break
		}
	}
	if unit == "" && (!c.nearlyAll(grouped.MatchString) || c.listsNumbers()) {
		return c
	}
	// Dollars and pounds always have decimal points. Otherwise one amount such as 12.5 must show that.
	points = points || unit == "$" || unit == "£"
	separators, foreign := false, false
	plain := c.rewritten(func(t string) string {
		number, ok := dataset.PlainAmount(t, unit)
		if !ok {
			foreign = foreign || decorated.MatchString(t)
			return t
		}
		if strings.ContainsAny(t, ".,") {
			separators = true
			noList := unit != "" || strings.Contains(t, ".") || c.hint() == amountHint // 101,205,330 may be three ids
			points = points || noList && !twoWays.MatchString(t)
		}
		return number
	})
	if foreign || !plain.numeric() || separators && !points {
		return c
	}
	plain.form = dataset.AmountForm(unit)
	return plain
}
