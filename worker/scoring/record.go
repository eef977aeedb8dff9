package scoring

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// Record has values by the names of their columns. It needs every column that the model reads, spelled as in the job, so
// that a misspelled one is an error. Other columns are ignored.
//
// A value is an integer, float, bool, string, []byte, time.Time or json.Number, or a pointer to one. A missing value is
// nil. A slice is a list, a history or a dense input, and a map from strings to numbers is a list with weights.
// An id must not be a float beyond 2^53, as json.Unmarshal makes of a long number: it may have become another id.
// A column such as device.os may also be given as nested maps, and its path may lead through one slice of maps.
type Record = map[string]any

// addRecord adds some columns of a record to a request.
func addRecord(r *engine.Request, columns []string, record Record) error {
	r.N++
	for _, name := range columns {
		x, ok := record[name]
		v := indirect(reflect.ValueOf(x))
		if !ok && record != nil {
			v, ok = nested(reflect.ValueOf(record), name)
		}
		column := r.Column([]byte(name))
		if !ok {
			v = reflect.Value{}
			hasID := slices.ContainsFunc(r.Model().Sources(name), func(id string) bool { _, has := record[id]; return has })
			ok = hasID || r.Kind(column) == request.ExtraColumn
		}
		if !ok {
			return fmt.Errorf("there is no column %q: check its spelling, or set it to nil if the value is missing", name)
		}
		if err := addValue(r.Values, column, v); err != nil {
			return err
		}
	}
	return nil
}

// indirect returns what an interface or a pointer holds. The result is not valid for any kind of nil.
func indirect(v reflect.Value) reflect.Value {
	for _, kind := range [...]reflect.Kind{reflect.Interface, reflect.Pointer, reflect.Interface} {
		if v.Kind() == kind {
			v = v.Elem()
		}
	}
	if (v.Kind() == reflect.Map || v.Kind() == reflect.Slice) && v.IsNil() {
		return reflect.Value{}
	}
	return v
}

func isList(v reflect.Value) bool {
	return (v.Kind() == reflect.Slice || v.Kind() == reflect.Array) && v.Type().Elem() != reflect.TypeFor[byte]()
}

func isMap(v reflect.Value) bool {
	return v.Kind() == reflect.Map && v.Type().Key().Kind() == reflect.String
}

// nested finds the value at a path with dots. A path through a list stands for the list of its elements' values.
func nested(v reflect.Value, path string) (_ reflect.Value, ok bool) {
	if isList(v) {
		var all []any
		for i := range v.Len() {
			element := indirect(v.Index(i))
			if !isMap(element) {
				return v, false
			}
			if element, ok = nested(element, path); !ok {
				return v, false
			}
			if all = append(all, nil); element.IsValid() {
				all[i] = element.Interface()
			}
		}
		return indirect(reflect.ValueOf(all)), true
	}
	for end := len(path); end > 0 && isMap(v); end = strings.LastIndexByte(path[:end], '.') { // a key may have dots too
		member := v.MapIndex(reflect.ValueOf(path[:end]).Convert(v.Type().Key()))
		if !member.IsValid() {
			continue
		}
		if end == len(path) {
			return indirect(member), true
		}
		if member, ok = nested(indirect(member), path[end+1:]); ok {
			return member, true
		}
	}
	return v, !v.IsValid() // all values within nil are missing
}

var errRounded = errors.New("the id is a float that is too large to hold all its digits: give an integer or a string, and decode JSON with json.Decoder.UseNumber")

// addValue adds a single value, a list, or a list with weights to a column.
func addValue(to *request.Values, column int, v reflect.Value) (err error) {
	var items []request.Value
	var weights []float64
	read := func(v reflect.Value) request.Value {
		x, bad := scalar(indirect(v))
		if x.Rounded() && (to.ReadsIDs(column) || to.Kind(column) == request.ExtraColumn) {
			bad = errRounded
		}
		if typed := indirect(v); typed.IsValid() && typed.Type() == reflect.TypeFor[time.Time]() {
			bad = to.CheckZone(column, typed.Interface().(time.Time))
		}
		err = cmp.Or(err, bad)
		return x
	}
	switch {
	case isList(v):
		for i := range v.Len() {
			items = append(items, read(v.Index(i)))
		}
	case isMap(v):
		keys := v.MapKeys() // sorted, because the order of a sum changes its bits
		slices.SortFunc(keys, func(a, b reflect.Value) int { return cmp.Compare(a.String(), b.String()) })
		for _, key := range keys {
			w, bad := weight(indirect(v.MapIndex(key)))
			items, weights = append(items, read(key)), append(weights, w)
			err = cmp.Or(err, bad)
		}
	default:
		if x := read(v); err == nil {
			return to.Add(column, x)
		}
	}
	if err != nil {
		return fmt.Errorf("column %q: %w", to.Columns()[column], err)
	}
	return to.AddList(column, items, weights)
}

func weight(v reflect.Value) (float64, error) {
	switch {
	case v.CanInt() || v.CanUint() || v.CanFloat():
		return v.Convert(reflect.TypeFor[float64]()).Float(), nil
	case v.IsValid() && v.Type() == reflect.TypeFor[json.Number]():
		return json.Number(v.String()).Float64()
	}
	return 0, errors.New("a map is a list of values with their weights, which must be numbers")
}

// scalar reads a value as if it came from a typed column of a file.
func scalar(v reflect.Value) (x request.Value, err error) {
	if !v.IsValid() {
		return x, nil
	}
	switch typed := v.Interface().(type) {
	case time.Time:
		return request.Text(typed.UTC().AppendFormat(nil, time.DateTime+".999999999")), nil
	case time.Duration:
		return x, errors.New("a time.Duration is not supported: give a number in the unit of the training data")
	case []byte:
		return request.Text(typed), nil
	case json.Number:
		text := []byte(typed)
		if e := strings.IndexAny(v.String(), "eE"); e > 0 && !strings.ContainsAny(v.String()[1:], ".+-") {
			text = slices.Insert(text, e+1, '+') // in a file, 1e5 may be a code, but 1e+5 is a number
		}
		return request.Text(text), nil
	}
	switch {
	case v.CanInt():
		return request.Int(v.Int()), nil
	case v.CanUint():
		return request.Uint(v.Uint()), nil
	case v.CanFloat():
		return request.Float(v.Float(), v.Type().Bits()), nil
	case v.Kind() == reflect.Bool:
		return request.Bool(v.Bool()), nil
	case v.Kind() != reflect.String:
		return x, fmt.Errorf("a value of type %s is not supported here: give a number, bool, string, time.Time or nil", v.Type())
	case !utf8.ValidString(v.String()):
		return x, errors.New("the string is not valid UTF-8: decode it, or give a binary id as []byte")
	}
	return request.Text([]byte(v.String())), nil
}
