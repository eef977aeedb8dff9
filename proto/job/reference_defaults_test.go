package job

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

// plainDefault matches a cell of the reference that begins with one value, which holds unless a later clause says otherwise.
var plainDefault = regexp.MustCompile("^`[^`]+`($|;|<br>)")

const leastJob = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: least}
spec:
  data: {format: csv, train: [a.csv], valid: [b.csv], fields: [{name: user}, {name: item}]}
  train: {plateau: {}, final_stage: {}}
`

func TestTheDefaultsOfTheReferenceAreThoseOfResolvedJobs(t *testing.T) {
	for _, records := range []int64{1000, 1_000_000, 100_000_000} {
		j := mustParse(t, "least.yaml", leastJob).Resolve(Facts{Records: records})
		compared := 0
		walkValues(reflect.ValueOf(j).Elem(), "", func(path string, v reflect.Value) {
			path = strings.Replace(pattern(path), "dense_optimizer", "optimizer", 1) // they share a table
			if v.Kind() == reflect.Struct || v.Kind() == reflect.Slice || filledIn(path) || path == "spec.defaults" {
				return
			}
			// A setting that does not apply, or whose default is read where it is used, stays zero.
			if isZero(v) && v.Kind() != reflect.Bool {
				return
			}
			told := defaultText(path)
			got := fmt.Sprint(v.Interface())
			plain := plainDefault.MatchString(told)
			if plain {
				compared++
			}
			if told == "" && !isZero(v) || plain && !strings.Contains(strings.Split(told, "<br>")[0], "`"+got+"`") {
				t.Errorf("%s is %s for %d records, and the reference says %q", path, got, records, told)
			}
		})
		if compared < 20 {
			t.Errorf("only %d defaults were compared", compared)
		}
	}
}
