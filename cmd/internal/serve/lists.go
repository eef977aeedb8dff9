package serve

import (
	"fmt"
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// list reads the values of a multi-valued column.
func (d *reader) list(c int) error {
	d.items, d.weights = d.items[:0], d.weights[:0]
	if err := d.until(']', func() error { return d.item(c) }); err != nil {
		return err
	}
	if len(d.weights) == len(d.items) && len(d.items) > 0 {
		return d.request.AddList(c, d.items, d.weights)
	}
	if len(d.weights) > 0 {
		return errNested
	}
	if d.tensors && len(d.items) == 1 {
		return d.request.Add(c, d.items[0])
	}
	return d.request.AddList(c, d.items, nil)
}

// listMax bounds the values of a list, of which a field reads at most 65,535. One takes more than fifty bytes until
// the list is read, and two in the request.
const listMax = 1 << 16

// room refuses a list that goes on for too long.
func (d *reader) room(c int) error {
	if len(d.items) == listMax {
		return fmt.Errorf("column %q: a list has at most %d values", d.request.Columns()[c], listMax)
	}
	return nil
}

// item reads one value of a list.
func (d *reader) item(c int) error {
	if err := d.room(c); err != nil {
		return err
	}
	if d.tensors && d.json.PeekKind() == '{' {
		n := len(d.items)
		err := d.object("the value", func(name []byte) error {
			if !d.isBinary(name) {
				return errNested
			}
			return d.binary()
		})
		if err == nil && len(d.items) == n {
			return errNested
		}
		return err
	}
	v, err := d.json.ReadValue()
	if err != nil {
		return err
	}
	if v.Kind() == '{' || v.Kind() == '[' {
		return d.pair(c, "["+string(v)+"]")
	}
	from := len(d.scratch) // a value is gone when the next one is read
	d.scratch = append(d.scratch, v...)
	x, err := d.scalar(d.scratch[from:])
	d.items = append(d.items, x)
	return err
}

// pair reads a list that has one pair of a value and its weight, as pandas and Polars write the entries of a map.
func (d *reader) pair(c int, list string) error {
	if !utf8.ValidString(list) {
		return errEncoding
	}
	if d.request.Unpacks(c) { // its fields know the names of the members
		d.items = append(d.items, request.Text([]byte(list)))
		return nil
	}
	n, ok := dataset.ParseTree(list)
	if !ok {
		return errNested
	}
	entry, _, ok := n.Weighted(0)
	if !ok {
		return errNested
	}
	d.items = append(d.items, request.Text([]byte(entry.Key)))
	d.weights = append(d.weights, entry.Number)
	return nil
}

// weighted reads an object whose members are values with their weights.
func (d *reader) weighted(c int) error {
	d.items, d.weights = d.items[:0], d.weights[:0]
	err := d.object("the column", func(name []byte) error {
		if err := d.room(c); err != nil {
			return err
		}
		if d.mangled || !utf8.Valid(name) {
			return errEncoding
		}
		from := len(d.scratch)
		d.scratch = append(d.scratch, name...) // before looking ahead, which invalidates name
		if len(d.items) == 0 && d.isBinary(name) {
			return d.binary()
		}
		d.items = append(d.items, request.Text(d.scratch[from:]))
		v, err := d.json.ReadValue()
		if err != nil {
			return err
		}
		if v.Kind() == 'n' && d.request.Unpacks(c) {
			d.weights = append(d.weights, math.NaN())
			return nil
		}
		w, err := strconv.ParseFloat(string(v), 64)
		d.weights = append(d.weights, w)
		if err != nil || v.Kind() != '0' {
			return fmt.Errorf("column %q: the weight of a value is %s, want a number", d.request.Columns()[c], show.Clip(string(v), 40))
		}
		return nil
	})
	if err != nil {
		return err
	}
	if len(d.weights) < len(d.items) { // a binary string
		return d.request.Add(c, d.items[0])
	}
	return d.request.AddList(c, d.items, d.weights)
}
