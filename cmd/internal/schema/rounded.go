package schema

import "github.com/fathom-train/fathom/worker/dataset/request"

// floatBits has the widths of the types in which files store floats.
var floatBits = map[string]int{"float16": 16, "float32": 32, "float64": 64}

// rounded reports whether a column has floats that are too large to tell whole numbers apart. No categorical field can read them.
func (c *column) rounded() bool {
	bits, floats := floatBits[c.stored]
	return floats && c.numeric() && request.Float(max(c.max, -c.min), bits).Rounded()
}

// roundedAmount reports whether a rounded column is read as numbers. One that looks like ids stays categorical, so that its
// training is refused with the cause.
func (c *column) roundedAmount(s *sample) bool {
	if !c.rounded() || c.hint() == idHint {
		return false
	}
	ls := c.levels(s)
	return c.hint() == amountHint || !ls.hashed() && (len(ls) <= fewValues || !ls.coded())
}
