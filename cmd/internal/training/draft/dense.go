package draft

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"github.com/fathom-train/fathom/coordinator/job"
)

var vectorWords = strings.Fields(`vec vector vectors emb embed embedding embeddings pixels`)

// vectorSize returns the length of a column's vectors, or 0 unless all its values are lists of equally many numbers. Whole
// numbers are ids, unless the user says otherwise or they are quantized: they fit in a byte, and several are negative
// or the name says so.
func (c *column) vectorSize(given bool) (size int) {
	fractions, largest, negatives := false, 0.0, map[float64]bool{}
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
			if largest = max(largest, math.Abs(v)); v < 0 && len(negatives) < 2 { // one may be padding
				negatives[v] = true
			}
		}
	}
	if quantized := largest < 256 && (len(negatives) > 1 || c.named(vectorWords...)); !fractions && !quantized && !given {
		return 0
	}
	return size
}

// addVector makes a column a dense input, which needs no field.
func (d *Draft) addVector(c *column) []field {
	d.data.Dense = append(d.data.Dense, job.DenseInput{Name: c.name, Size: c.vectorSize(true)})
	return nil
}

// accompanyVectors keeps a constant column if only vectors are left, because every model needs a field.
func (d *Draft) accompanyVectors() error {
	if d.used() > 0 || len(d.data.Dense) == 0 {
		return nil
	}
	for i, f := range d.fields {
		if f.of != nil && !f.given && len(f.of.distinct) == 1 {
			d.fields[i].left, d.fields[i].why = false, "constant, but a model needs one field beside its vectors"
			return nil
		}
	}
	return fmt.Errorf("a model needs one field beside vectors such as %q, and no other column is of use: add a column that is always 1", d.data.Dense[0].Name)
}

func (d *Draft) writeDense(w *writer) {
	for i, in := range d.data.Dense {
		if i == 0 {
			w.line(2, "dense:  # vectors that go into the network as they are")
		}
		w.line(3, fmt.Sprintf("- {name: %s, size: %d}", quote(in.Name), in.Size))
	}
}
