package dataset

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// openValues opens a CSV file with the given values of one field.
func openValues(t *testing.T, f job.Field, values ...string) (*Set, error) {
	f.Name = "f"
	return openText(t, "label,f\n1,"+strings.Join(values, "\n0,")+"\n", job.Data{Rules: job.RulesDefault, Format: "csv", Fields: []job.Field{f}})
}

func TestDayNumbersAreRefusedAfterDates(t *testing.T) {
	t.Parallel()
	hour, number := job.Field{Name: "f", Part: "hour"}, job.Field{Name: "f", Type: "numeric"}
	for _, c := range []struct {
		field   job.Field
		trained string
		refused bool
	}{
		{hour, "2026-03-01 06:00:00", true}, {hour, "1772344800", true}, {hour, "06:00", false}, {hour, "300", false},
		{number, "2026-03-01", true}, {number, "01.03.2026", true}, {number, "1772344800", false}, {number, "46000", false},
		{job.Field{Name: "f"}, "2026-03-01", true},
	} {
		s, err := openValues(t, c.field, c.trained)
		if err != nil {
			t.Fatal(err)
		}
		c.field.Forms = s.FieldValues()[0].Forms
		v, err := request.NewValues(job.Data{Rules: job.RulesDefault, Format: "csv", Fields: []job.Field{c.field}})
		if err != nil {
			t.Fatal(err)
		}
		_, err = openValues(t, c.field, c.trained, "1772344800", "46082.25")
		for _, err := range []error{err, v.Add(0, request.Int(46082)), v.Add(0, request.Float(46082.25, 64)), v.Add(0, request.Text([]byte("46082")))} {
			if (err != nil) != c.refused || c.refused && !strings.Contains(err.Error(), "but 46082") {
				t.Errorf("%+v: %v", c, err)
			}
		}
	}
}

func TestNoticesOfExportedValues(t *testing.T) {
	t.Parallel()
	hour, number, history := job.Field{Part: "hour"}, job.Field{Type: "numeric"}, job.Field{Sequence: "h", Separator: "|"}
	for _, c := range []struct {
		field              job.Field
		often, last, about string
		told               bool
	}{
		{hour, "46082.25", "46083", "day numbers", true},
		{hour, "46082", "300", "day numbers", false},
		{number, "2026-03-01", "46083", "day numbers", true},
		{number, "46082", "46083", "day numbers", false},
		{number, "1.5 2", "70", "totals", true},
		{number, "1.5 2", "700", "totals", false},
		{history, "1|2|0|0 3|4|5|6", "7|0|0|0", "train.txt:2: field f: its histories look padded", true},
		{history, "-1|-1|2 3|4|5", "1|2|3", "train.txt:2: field f: its histories look padded", true},
		{history, "1|2|0|0 3|0|5|6", "7|0|0|0", "padded", false},
		{history, "1|NULL|NULL", "1|2|3", "padded", false},
	} {
		s, err := openValues(t, c.field, strings.Fields(strings.Repeat(c.often+" ", 20)+c.last)...)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(s.Notices()); strings.Contains(got, c.about) != c.told {
			t.Errorf("%s, %s: %s", c.often, c.last, got)
		}
	}
}

func TestInfinityIsRefusedUnlessListedAsMissing(t *testing.T) {
	t.Parallel()
	for _, missing := range [][]string{nil, {"inf", "-inf"}} {
		v, err := request.NewValues(job.Data{Rules: job.RulesDefault, Format: "csv", Missing: missing, Fields: []job.Field{{Name: "f", Type: "numeric"}}})
		if err != nil {
			t.Fatal(err)
		}
		for _, x := range []request.Value{request.Float(math.Inf(1), 64), request.Text([]byte("-inf")), request.Text([]byte("Infinity"))} {
			if err := v.Add(0, x); (err == nil) != (missing != nil) || err != nil && !strings.Contains(err.Error(), "data.missing") {
				t.Errorf("%v with %v: %v", x, missing, err)
			}
		}
	}
}

func TestNoticesNameThePlaceOfAValueAndNotTheValue(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		field              job.Field
		often, last, place string
	}{
		{job.Field{}, `a "[4718,2]"`, "b", ":3: field f: this value looks like a list"},
		{job.Field{Sequence: "h", Separator: "|"}, "1|2|3 1|4718|4718", "1|2|3", ":3: field f: its histories look padded"},
		{job.Field{Type: "numeric", Transform: "log"}, "235.9", "4718", ":22: this looks like a row of totals"},
	} {
		s, err := openValues(t, c.field, strings.Fields(strings.Repeat(c.often+" ", 20)+c.last)...)
		if err != nil {
			t.Fatal(err)
		}
		notices := s.Notices()
		if !strings.Contains(fmt.Sprint(notices), c.place) || strings.Contains(notices[0].Text, "4718") {
			t.Errorf("%s: %v, want %q", c.often, notices, c.place)
		}
	}
}
