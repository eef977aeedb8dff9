package job

import (
	"slices"
	"testing"
)

// A job without data.width knows its number of columns only from the last one that it reads.
func TestEveryColumnThatAJobReadsCountsInAFileWithoutLabels(t *testing.T) {
	for name, d := range map[string]Data{
		"field":       {Fields: []Field{{Name: "2", Column: "2"}}},
		"dense input": {Dense: []DenseInput{{Name: "2"}}},
		"weight":      {Weight: "2"},
		"group":       {Group: "2"},
		"key":         {SideTables: []SideTable{{Key: "user", Column: "2"}}},
	} {
		d.Label = "1"
		if got, err := d.ToScore(nil).Scored.ColumnNames(2); err != nil || !slices.Equal(got, []string{"0", "2"}) {
			t.Errorf("%s in the last column: the columns are %q: %v", name, got, err)
		}
	}
}
