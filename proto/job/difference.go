package job

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Difference is a field in which two jobs differ. Before and After are JSON;
// empty: the job has no such field.
type Difference struct{ Path, Before, After string }

// String reports the difference in one line.
func (d Difference) String() string {
	or := func(s string) string {
		if s == "" {
			return "nothing"
		}
		return clip(s)
	}
	return fmt.Sprintf("%s: %s before, %s now", d.Path, or(d.Before), or(d.After))
}

// Differences lists the fields in which a job differs from what it was before,
// in the order of the job file. Both are compared with their defaults; what one of
// them leaves open is no difference.
func Differences(before, now *Job) []Difference {
	before, now = aligned(before, now)
	return differences(leaves(before), leaves(now))
}

// Edits returns the settings in which a job differs from an earlier one, in the form of --set. A field or another element that only
// one job has is a single setting. What fathom fills in is left out, and so is what has no effect on the model.
func Edits(before, now *Job) (sets []string) {
	before, now = aligned(before, now)
	was, is := leaves(before).byName(), leaves(now).byName()
	for _, d := range differences(was.fields, is.fields) {
		element, value := cmp.Or(is.elements[d.Path], was.elements[d.Path]), cmp.Or(d.After, "null")
		if name := element + ".name"; element != "" && was.values[name] != is.values[name] {
			if d.Path != name {
				continue
			}
			d.Path = element
			if d.After != "" {
				value = "{...}"
			}
		}
		sets = append(sets, strings.TrimPrefix(d.Path, "spec.")+"="+strings.Trim(value, `"`))
	}
	return sets
}

// namedFields are fields whose paths call the elements of lists by their names. elements has the path of each value's element.
type namedFields struct {
	fields
	elements map[string]string
}

// byName keeps the settings that a user writes and that count in the digest.
func (f fields) byName() namedFields {
	named := namedFields{fields{values: map[string]string{}}, map[string]string{}}
	for _, path := range f.order {
		if s, _ := settingAt(path); s.writer == byFathom || s.digest == neverCounts {
			continue
		}
		value := f.values[path]
		if indexed, rest, ok := strings.Cut(path, "]"); ok && f.values[indexed+"].name"] != "" {
			list, _, _ := strings.Cut(indexed, "[")
			element := list + "." + strings.Trim(f.values[indexed+"].name"], `"`)
			path = element + rest
			named.elements[path] = element
		}
		named.order = append(named.order, path)
		named.values[path] = value
	}
	return named
}

func differences(was, is fields) (all []Difference) {
	for _, l := range is.order {
		if was.values[l] != is.values[l] {
			all = append(all, Difference{l, was.values[l], is.values[l]})
		}
	}
	for _, l := range was.order {
		if _, kept := is.values[l]; !kept {
			all = append(all, Difference{l, was.values[l], ""})
		}
	}
	return all
}

// fields are the values of a job by path, those that have no fields themselves.
type fields struct {
	order  []string
	values map[string]string
}

func leaves(j *Job) fields {
	f := fields{values: map[string]string{}}
	whole := j.WithDefaults()
	whole.Spec.Defaults = whole.Spec.Defaults.inDigest()
	walkValues(reflect.ValueOf(whole), "", func(path string, v reflect.Value) {
		t := v.Type()
		if t.Kind() == reflect.Struct || t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Struct {
			return
		}
		text, err := json.Marshal(v.Interface())
		if err != nil {
			panic(fmt.Sprintf("job: BUG: encode %s: %v", path, err))
		}
		if !slices.Contains([]string{"null", "[]"}, string(text)) {
			f.order = append(f.order, path)
			f.values[path] = string(text)
		}
	})
	return f
}
