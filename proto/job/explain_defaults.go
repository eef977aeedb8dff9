package job

import (
	"cmp"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
)

// marked returns the job with its defaults for a number of training records, which is 0 if it is unknown. What is not certain
// yet stays out of the printed job, so that it trains the same model as the original.
func (j *Job) marked(given Given, records int64) (*Job, marks) {
	m := marks{given: given, rows: "default for " + group(records) + " records"}
	m.ruled, m.byRows = j.Spec.Auto, j.Spec.Auto
	uncertain := []string{autoSample, autoMinDelta, autoFMFields, autoFMScale, rowOptimizer + autoDecay, autoBiasRate, autoBiasInit}
	unknown := records <= 0 || j.Spec.From != nil || j.Spec.Data.InTime() || j.Spec.Data.VectorsOpen()
	if records > 0 {
		j = j.ForRows(records)
		j.Spec.Auto = slices.DeleteFunc(slices.Clone(m.ruled), func(path string) bool { return !unknown && !slices.Contains(uncertain, path) })
	} else {
		m.rows = "default"
	}
	m.pending = append(slices.Clone(j.Spec.Auto), "auto")
	return j, m
}

// leavesOut reports whether the printed job lacks a setting. An empty one is needed if it overrides a rule.
func (m marks) leavesOut(path string, empty bool) bool {
	below := strings.TrimPrefix(path, "spec.")
	overrides := m.pending != nil && m.given[path] && hasRule(below)
	return slices.Contains(m.pending, below) || empty && !overrides
}

// writeReasons lists the rules that have set something.
func (m marks) writeReasons(w io.Writer, j *Job) {
	if len(m.ruled) > 0 {
		fmt.Fprintln(w, "# the defaults and their reasons; those with ~ are guesses until the data are read, and are not in the job above:")
	}
	for _, rule := range recipe {
		v := valueAt(reflect.ValueOf(&j.Spec), rule.path)
		if !slices.Contains(m.ruled, rule.path) || isZero(v) {
			continue
		}
		guess := only(slices.Contains(m.pending, rule.path), "~")
		fmt.Fprintf(w, "# %s %s: %s\n#       %s\n", cmp.Or(guess, " "), rule.path, clip(string(encode(v.Interface()))), rule.why)
	}
}
