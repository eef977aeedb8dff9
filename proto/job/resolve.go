package job

import (
	"encoding/json"
	"reflect"
	"slices"
)

// Defaults says whether rules work out the settings that a job leaves out. Stored jobs have other values too: see stored.go.
type Defaults int

const (
	// DefaultsByRules is what a job file gets unless it says otherwise.
	DefaultsByRules Defaults = 2
	// DefaultsNone is spelled "none". It adds nothing to the training that the job describes.
	DefaultsNone Defaults = -1
)

const noneText = "none"

// MarshalJSON writes "none" or a number.
func (d Defaults) MarshalJSON() ([]byte, error) {
	if d == DefaultsNone {
		return json.Marshal(noneText)
	}
	return json.Marshal(int(d))
}

// UnmarshalJSON reads "none" or a number.
func (d *Defaults) UnmarshalJSON(text []byte) error {
	if string(text) == `"`+noneText+`"` {
		*d = DefaultsNone
		return nil
	}
	return json.Unmarshal(text, (*int)(d))
}

// FollowsRules reports whether the job gets the defaults that depend on its data.
func (j *Job) FollowsRules() bool { return j.Spec.Defaults == DefaultsByRules }

// Facts are what defaults may know of the training split.
type Facts struct {
	Records int64
	// Valid is the number of validation records, and 0 if it is not known.
	Valid int64
	// Merged is how many records the training records stand for if equal ones were merged, and otherwise 0.
	Merged int64
	// Positives is the share of the positive labels, and negative if it is not known.
	Positives float64
	// Resampled says that the validation files have clearly another share.
	Resampled bool
	// Parts is the number of files in time order.
	Parts int
	// Values has the number of different values by field, as far as they were counted.
	Values map[string]int64
	// Rare has, by field, about how many values occur exactly once, twice and so on, up to RareCounts times, and then 5 to 8
	// times, 9 to 16 times and so on: see CountClass. It is empty for a field whose occurrences were not counted.
	Rare map[string][]int64
	// Occurrences is like Rare, but for all records that the job trains on, including those of its final stage. Its sample is
	// large enough to count the values that get a row, but too coarse for a field with few values.
	Occurrences map[string][]int64
	// Empty names the fields that no training record has a value of.
	Empty []string
}

// RareCounts is the most occurrences of a rare value.
const RareCounts = 4

// CountClasses is the length of Facts.Rare. The last class has the values that occur more than 128 times.
const CountClasses = 10

// defaultRule works out one setting that a job leaves out.
type defaultRule struct {
	// path is below spec.
	path string
	// The manual shows what, and job explain also shows why.
	what cases
	why  string
	// value returns nil for the default of WithDefaults.
	value func(resolver) any
}

// cases describes a rule for the manual. The first case whose condition holds gives the value.
type cases []struct{ when, value string }

// otherwise is the condition of a last case.
const otherwise = "Otherwise."

// always describes a rule that has no conditions.
func always(value string) cases { return cases{{"", value}} }

// byProfile is the base's rule for a setting that only profiles set.
func byProfile(path, why string) defaultRule {
	return defaultRule{path: path, why: why, value: func(resolver) any { return nil }}
}

// resolver is what a rule sees.
type resolver struct {
	*Spec
	Facts
	job  *Job
	kind jobKind
	// openTables says that embedding.tables follows from the other settings.
	openTables bool
	// rareRows is rareRowsRead, which needs to know whether min_count is open.
	rareRows float64
}

// value works out a setting by the first of the job's profiles that has a rule for it, and otherwise by the base.
func (r resolver) value(path string) any {
	for _, p := range profiles {
		if !r.is(p.kind) {
			continue
		}
		if slices.Contains(p.off, path) {
			return nil
		}
		if i := slices.IndexFunc(p.rules, func(o override) bool { return o.path == path }); i >= 0 {
			return p.rules[i].value(r)
		}
	}
	return recipe[slices.IndexFunc(recipe, func(rule defaultRule) bool { return rule.path == path })].value(r)
}

// only returns the value if the condition holds, and otherwise nil.
func only(condition bool, value any) any {
	if !condition {
		return nil
	}
	return value
}

// hasRule reports whether the recipe works out a setting.
func hasRule(path string) bool {
	return slices.ContainsFunc(recipe, func(rule defaultRule) bool { return rule.path == path })
}

// ForRows is Resolve for a training split of which only the number of records is known.
func (j *Job) ForRows(rows int64) *Job { return j.Resolve(Facts{Records: rows, Positives: -1}) }

// Resolve returns the job with all that it leaves open worked out for its training split.
func (j *Job) Resolve(f Facts) *Job {
	s := j.apart()
	r := s.resolverFor(f)
	s.Spec.Auto = nil
	for _, rule := range recipe {
		to := valueAt(reflect.ValueOf(&s.Spec), rule.path)
		if !slices.Contains(j.Spec.Auto, rule.path) || !to.IsValid() {
			continue
		}
		if value := r.value(rule.path); value != nil {
			to.Set(reflect.ValueOf(value).Convert(to.Type()))
		} else {
			to.SetZero()
		}
		if (rule.path == autoMinCount || rule.path == autoFieldScales) && r.openTables {
			s.Spec.Embedding.Tables = "" // its default follows from these
		}
		*s = s.WithDefaults()
	}
	if len(j.Spec.Auto) > 0 && len(f.Rare) > 0 { // a job that has begun keeps its way of counting
		s.Spec.Embedding.Sketches = s.sketchesFor(f)
	}
	if len(j.Spec.Auto) > 0 && j.Spec.From != nil {
		s.Spec.From = new(*s.Spec.From)
		s.Spec.From.Absent = s.absentFields(f.Empty)
	}
	return s
}

// inherits reports whether a warm start takes a setting from the earlier model. No rule may change it after that.
func (j *Job) inherits(path string) bool {
	open := slices.Contains(j.Spec.Auto, path)
	j.Spec.Auto = j.without(path).Spec.Auto
	return open
}
