package draft

import (
	"cmp"
	"fmt"
	"math"
	"strings"
)

// vectorSize returns the length of a column's vectors, or 0 unless all its values are lists of equally many numbers, of
// which some have a fraction. Lists of whole numbers are ids.
func (c *column) vectorSize() (size int) {
	fractions := false
	for t := range c.counts {
		items := strings.FieldsFunc(t, func(r rune) bool { return r <= ' ' || strings.ContainsRune(`[],;|"`, r) })
		if len(items) == 0 {
			continue
		}
		if size = cmp.Or(size, len(items)); len(items) != size || size < 2 || size < 4 && t[0] != '[' {
			return 0
		}
		for _, item := range items {
			v := number(item)
			if fractions = fractions || v != math.Trunc(v); math.IsNaN(v) {
				return 0
			}
		}
	}
	if !fractions {
		return 0
	}
	return size
}

func (d *Draft) writeDense(w *writer) {
	for i, in := range d.data.Dense {
		if i == 0 {
			w.line(2, "dense:  # vectors that go into the network as they are")
		}
		w.line(3, fmt.Sprintf("- {name: %s, size: %d}", quote(in.Name), in.Size))
	}
}
