package job

import (
	"fmt"
	"slices"
	"strconv"
)

// ScoredFiles marks files that a user gives to a trained model. Unlike in training, a row without any value is a record,
// NA and ? are missing numbers and labels, and a file without a header may lack the labels' columns.
type ScoredFiles struct {
	// Width is the number of columns in training, Labels has the numbers of the labels' columns, and LastRead is the highest
	// number of any other column that the job names. They matter only without a header.
	Width, LastRead int
	Labels          []int
}

// ToScore returns the data with a user's files in place of the splits.
func (d Data) ToScore(files []string) Data {
	d.Train, d.Valid, d.Test, d.Holdout = nil, nil, files, nil
	read := []string{d.Weight, d.Group}
	for _, f := range d.Fields {
		read = append(read, f.Columns()...)
	}
	for _, in := range d.Dense {
		read = append(read, in.WithDefaults().Column)
	}
	for _, c := range d.Logged {
		read = append(read, c.Name)
	}
	for _, t := range d.SideTables {
		read = append(read, t.JoinedOn())
	}
	s := &ScoredFiles{Labels: columnNumbers(d.LabelColumns()), LastRead: slices.Max(append(columnNumbers(read), 0))}
	s.Width = max(d.Width, 1+slices.Max(append(slices.Clone(s.Labels), s.LastRead)))
	d.Scored = s
	return d
}

// WidthOf returns the number of columns in a file without a header, from the names that a reader gives its columns.
func WidthOf(names []string) int { return 1 + slices.Max(append(columnNumbers(names), -1)) }

// columnNumbers returns the names that are numbers, in ascending order.
func columnNumbers(names []string) (numbers []int) {
	for _, name := range names {
		if n, err := strconv.Atoi(name); err == nil && n >= 0 {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// ColumnNames names the columns of a file without a header by the numbers that they had in training. s may be nil.
func (s *ScoredFiles) ColumnNames(width int) (names []string, err error) {
	var absent []int
	switch {
	case s == nil || width >= s.Width || len(s.Labels) == 0:
	case width == s.Width-len(s.Labels):
		absent = s.Labels
	case s.Labels[0] < s.LastRead:
		return nil, fmt.Errorf("the file has %d columns and no header, so it is unclear which it lacks: give the %d of training, or %d without labels",
			width, s.Width, s.Width-len(s.Labels))
	}
	for n := 0; len(names) < width; n++ {
		if !slices.Contains(absent, n) {
			names = append(names, strconv.Itoa(n))
		}
	}
	return names, nil
}
