package dataset

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

// day returns a file with a header and 1,500 records, for which record is the format of a label and two numbers.
func day(header, record string) string {
	return header + lines(1500, func(i int) string { return fmt.Sprintf(record, i%2, i%7, i%5) + "\n" })
}

var (
	wholeDay   = day("label,a,b\n", "%d,%d,%d")
	emptyDay   = day("label,a,b\n", "%[1]d,%[2]d,")
	lackingDay = day("label,a\n", "%[1]d,%[2]d")
)

func TestAnAbsentColumnIsAnEmptyOne(t *testing.T) {
	d := filesOf(t, "csv", map[string]string{"train1": lackingDay, "train2": wholeDay, "train3": lackingDay})
	got, want := open(t, d), open(t, filesOf(t, "csv", map[string]string{"train1": emptyDay, "train2": wholeDay, "train3": emptyDay}))
	if got.Digest() != want.Digest() {
		t.Error("the records differ from those with an empty column")
	}
	if notices := fmt.Sprint(got.Notices()); !strings.Contains(notices, `train1: this file and 1 more lack the column "b"`) {
		t.Errorf("the notices are %s", notices)
	}
	compareWithOpen(t, d, false)
}

func TestOnlyAProvenJobReadsFilesThatAllLackAFeature(t *testing.T) {
	want := open(t, filesOf(t, "csv", map[string]string{"train": emptyDay})).Digest()
	for name, text := range map[string]string{"csv": lackingDay, "tabs": day("label\ta\n", "%[1]d\t%[2]d"), "JSON": day("", `{"label": %[1]d, "a": %[2]d}`)} {
		t.Run(name, func(t *testing.T) {
			d := filesOf(t, "csv", map[string]string{"train": text})
			compareWithOpen(t, d, true)
			for _, d.Format = range []string{job.FormatCSV, job.FormatParquet} {
				s, err := Open(Proven(t.Context()), d, quiet())
				if err != nil {
					t.Fatal(err)
				}
				defer s.Close()
				if s.Digest() != want {
					t.Errorf("a job for %s reads other records than those with an empty column", d.Format)
				}
			}
			d.Train, d.Test = nil, d.Train
			counted, counts, err := Inventory{}.Count(t.Context(), d, quiet(), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer counted.Close()
			if counts.Missing["b"].Records != 1500 || counts.Positives.Records != 750 {
				t.Errorf("the gate counts %+v", counts)
			}
		})
	}
}

func TestWhatNoJobReads(t *testing.T) {
	for want, c := range map[string]struct{ format, text string }{
		`no column "label"`:           {"csv", "a,b\n1,2\n"},
		`no column "w"`:               {"csv", wholeDay},
		"not a readable Parquet file": {"parquet", "a damaged file\n"},
	} {
		d := filesOf(t, c.format, map[string]string{"train": c.text})
		d.Weight = "w"
		if _, err := Open(Proven(t.Context()), d, quiet()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	d := filesOf(t, "csv", map[string]string{"train": lackingDay})
	if _, err := OpenScoring(t.Context(), d.Only("--data", "train"), "test", quiet()); err == nil || !strings.Contains(err.Error(), `no column "b"`) {
		t.Errorf("files to score that lack a feature: %v", err)
	}
}
