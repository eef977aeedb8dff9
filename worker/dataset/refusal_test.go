package dataset

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestDataThatWouldGiveAWrongModelAreRefused(t *testing.T) {
	t.Parallel()
	records := func(line func(i int) string) string { return lines(400, func(i int) string { return line(i) + "\n" }) }
	visits := func(endsWithItem func(i int) bool) string {
		return records(func(i int) string {
			last := "other"
			if endsWithItem(i) {
				last = fmt.Sprint("i", i)
			}
			return fmt.Sprintf("%d,i%d,first|%s", i%2, i, last)
		})
	}
	numbers := func(from int) string {
		return records(func(i int) string { return fmt.Sprintf("%d,%d,x", i%2, from+i%28) })
	}
	amounts := func(from int) string {
		return records(func(i int) string { return fmt.Sprintf("%d,i%d,x", from+i%2, i) })
	}
	history := func(d *job.Data) {
		d.Fields = append(d.Fields, job.Field{Name: "b", Sequence: "history", Separator: "|", Share: "a"})
	}
	sampled := func(d *job.Data) {
		history(d)
		d.NegativeRate = 0.25
	}
	weekday := func(d *job.Data) { d.Fields[0].Part = "weekday" }
	regression := func(d *job.Data) { d.Tasks = []job.Task{{Name: "label", Column: "label", Type: "regression"}} }
	vectors := func(id string) func(*job.Data) {
		return func(d *job.Data) {
			d.Fields[0].Vectors = &job.Vectors{File: write(t, d.Root, "vectors.csv", "a,v0\n"+id+",1\n")}
		}
	}
	holdout := func(d *job.Data) { d.Holdout = &job.Holdout{Column: "b", ValidFrom: "05/03/2026"} }
	dates := records(func(i int) string { return fmt.Sprintf("%d,i%d,0%d/0%d/2026", i%2, i, 1+i%7, 1+i%3) })
	for name, c := range map[string]struct {
		records string
		change  func(*job.Data)
		want    string
		// updates says that a warm start is refused too.
		updates bool
	}{
		"the own item ends the positives' histories": {visits(func(i int) bool { return i%2 == 1 }), history, "leaks the answer", true},
		"and those of a few sampled negatives":       {visits(func(i int) bool { return i%2 == 1 || i%50 == 0 }), sampled, "leaks the answer", true},
		"it ends all histories":                      {visits(func(int) bool { return true }), history, "", false},
		"many positives are repeated visits":         {visits(func(i int) bool { return i%2 == 1 && i%10 > 3 }), history, "", false},
		"digits of dates":                            {numbers(20260401), weekday, "set time_format: yyyymmdd", false},
		"day numbers":                                {numbers(46082), weekday, "day numbers", false},
		"seconds":                                    {numbers(1772344800), weekday, "", false},
		"a total of the labels":                      {amounts(1) + "600,total,x\n", regression, "train.csv:402: this is a row of totals", true},
		"a large last label":                         {amounts(1) + "500,total,x\n", regression, "", false},
		"labels with too many digits":                {amounts(100_000_000), regression, "only 7 digits", false},
		"vectors of other ids":                       {numbers(1), vectors("item1"), "0 are in both", false},
		"vectors of one id":                          {numbers(1), vectors("1"), "", false},
		"a holdout by ambiguous dates":               {dates, holdout, "set data.date_order", false},
	} {
		d := newest("csv", job.Field{Name: "a"})
		d.Root, d.ShuffleWindowRows = t.TempDir(), 64 // so that workers share the first pass
		d.Train = []string{write(t, d.Root, "train.csv", "label,a,b\n"+c.records)}
		c.change(&d)
		shared, err := openShared(t, d, 2)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for _, s := range []*Set{open(t, d), shared} {
			if err := s.CheckNotices(new(job.Job)); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v, want %q", name, err, c.want)
			}
			if err := s.CheckNotices(&job.Job{Spec: job.Spec{From: &job.From{}}}); (err != nil) != c.updates {
				t.Errorf("%s, in a warm start: %v", name, err)
			}
		}
	}
}
