package tracetest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/coordinator/store"
)

// Records prints how the records of a store change.
type Records struct {
	Script *Script
	// Prefix is left out of the keys.
	Prefix string
	// Hidden names the members that are never shown, at any depth.
	Hidden []string
	// JSON translates a record that is stored in another form. It may be nil.
	JSON func(key string, value []byte) []byte

	last map[string][]byte
}

// padding matches the zeros in front of a number in a key.
var padding = regexp.MustCompile(`/0+(\d)`)

// Print is given all records after a write, and prints those that differ from the last call. A member that has changed
// reads name=value, one that is gone -name, and a new element at the end of a list name+=value.
func (r *Records) Print(entries []store.Entry) {
	now := map[string][]byte{}
	for _, e := range entries {
		now[e.Key] = e.Value
	}
	verb := "write"
	for _, key := range keysOf(r.last, now) {
		name := padding.ReplaceAllString(strings.TrimPrefix(key, r.Prefix), "/$1")
		value, exists := now[key]
		before, existed := r.last[key]
		switch {
		case !exists:
			r.Script.Printf("%s %s is deleted", verb, name)
		case existed && bytes.Equal(before, value):
			continue
		default:
			r.print(verb+" "+name, changes("", r.decode(key, before), r.decode(key, value)))
		}
		verb = "  and" // in the same transaction
	}
	r.last = now
}

// print puts plain values on the line of their record, and gives each object a line of its own.
func (r *Records) print(head string, changes []string) {
	var objects []string
	for _, change := range changes {
		if strings.Contains(change, "{") {
			objects = append(objects, change)
		} else {
			head += " " + change
		}
	}
	r.Script.Printf("%s", head)
	for _, object := range objects {
		r.Script.Printf("        %s", object)
	}
}

// decode returns the members of a record that are shown. A record that is no JSON object has none.
func (r *Records) decode(key string, value []byte) map[string]any {
	if r.JSON != nil && value != nil {
		value = r.JSON(key, value)
	}
	var members map[string]any
	if json.Unmarshal(value, &members) != nil {
		return nil
	}
	r.hide(members)
	return members
}

func (r *Records) hide(value any) {
	switch v := value.(type) {
	case map[string]any:
		for name, member := range v {
			r.hide(member)
			if slices.Contains(r.Hidden, name) {
				delete(v, name)
			}
		}
	case []any:
		for _, element := range v {
			r.hide(element)
		}
	}
}

// changes lists how the members of an object differ from those before.
func changes(prefix string, before, now map[string]any) (all []string) {
	for _, name := range keysOf(before, now) {
		path := prefix + name
		object, isObject := now[name].(map[string]any)
		objectBefore, wasObject := before[name].(map[string]any)
		list, _ := now[name].([]any)
		listBefore, _ := before[name].([]any)
		switch {
		case show(before[name]) == show(now[name]):
		case now[name] == nil:
			all = append(all, "-"+path)
		case isObject && wasObject:
			all = append(all, changes(path+".", objectBefore, object)...)
		case len(list) > len(listBefore) && show(list[:len(listBefore)]) == show(listBefore):
			for _, element := range list[len(listBefore):] {
				all = append(all, path+"+="+show(element))
			}
		default:
			all = append(all, path+"="+show(now[name]))
		}
	}
	return all
}

// show writes a value like JSON, but with few quotes, and with fractions rounded to four decimals.
func show(value any) string {
	var parts []string
	switch v := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			parts = append(parts, name+"="+show(v[name]))
		}
		return "{" + strings.Join(parts, " ") + "}"
	case []any:
		for _, element := range v {
			parts = append(parts, show(element))
		}
		return "[" + strings.Join(parts, " ") + "]"
	case string:
		if v == "" || strings.Contains(v, " ") {
			return fmt.Sprintf("%q", v)
		}
	case float64:
		return strconv.FormatFloat(math.Round(v*1e4)/1e4+0, 'f', -1, 64) // adding 0 removes the sign of -0
	}
	return fmt.Sprint(value)
}

// keysOf returns the keys that either map has, in their order.
func keysOf[V any](a, b map[string]V) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}
