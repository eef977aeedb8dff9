package report

import (
	"fmt"
	"io"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset"
)

// topShown is how many of a field's most frequent values are listed.
const topShown = 3

// WriteData writes what is known about a job's data for people.
func WriteData(w io.Writer, r *dataset.Report) {
	fmt.Fprintf(w, "format %s, digest %s\n\n", r.Format, r.Digest)
	rows := [][]string{{"split", "records", "positives", "share"}}
	for _, s := range r.Splits {
		share := "-"
		if s.Rows > 0 {
			share = fmt.Sprintf("%.4f", float64(s.Positives)/float64(s.Rows))
		}
		rows = append(rows, []string{s.Name, show.Grouped(s.Rows), show.Grouped(s.Positives), share})
	}
	for i := 0; i < len(rows) && len(r.Numbers) > 0 && r.Numbers[0].Type != "dense"; i++ {
		rows[i] = rows[i][:2] // each task has its own positives
	}
	for _, l := range append(show.Columns("lrrr", rows), numberLines(r.Numbers)...) {
		fmt.Fprintln(w, l)
	}
	writeParts(w, r.Parts)
	if r.BadRecords > 0 {
		fmt.Fprintf(w, "%s bad records are left out\n", show.Grouped(r.BadRecords))
	}
	if r.TeacherAUC > 0 {
		fmt.Fprintln(w, bestPossibleLine(r.TeacherAUC))
	}
	fmt.Fprintln(w)
	rows = [][]string{{"field", "type", "stored", "distinct", "missing", "unknown", "values", "most frequent, or the range"}}
	for _, f := range r.Fields {
		rows = append(rows, fieldRow(f, unknownShare(r.Unknown, f.Name)))
	}
	for _, l := range show.Columns("lllrrrrl", rows) {
		fmt.Fprintln(w, l)
	}
	if len(r.Notices) > 0 {
		fmt.Fprintln(w)
	}
	for _, n := range r.Notices {
		fmt.Fprintln(w, n.String())
	}
}

// writeParts writes the first and the last training files in the order of time.
func writeParts(w io.Writer, parts []dataset.Part) {
	if len(parts) == 0 {
		return
	}
	fmt.Fprintf(w, "\ntrained one after the other: %s files\n", show.Grouped(uint64(len(parts))))
	rows := [][]string{{"part", "records", "positives", "share"}}
	for i, p := range parts {
		switch left := len(parts) - partsShown; {
		case left <= 0 || i < partsShown/2 || i >= left+partsShown/2:
			rows = append(rows, []string{p.Name, show.Grouped(p.Rows), show.Grouped(p.Positives), fmt.Sprintf("%.4f", float64(p.Positives)/float64(p.Rows))})
		case i == partsShown/2:
			rows = append(rows, []string{"...", "", "", ""})
		}
	}
	for _, l := range show.Columns("lrrr", rows) {
		fmt.Fprintln(w, l)
	}
}

// unknownShare is the largest share of a field's values in another split that training
// has not.
func unknownShare(all []dataset.UnknownValues, field string) string {
	share := -1.0
	for _, u := range all {
		if u.Field == field {
			share = max(share, u.Share)
		}
	}
	if share < 0 {
		return "-"
	}
	return fmt.Sprintf("%.4f", share)
}

// storedText is a type of a column in a word or two.
func storedText(stored string) string {
	if t, ok := strings.CutPrefix(stored, "dictionary<values="); ok {
		stored, _, _ = strings.Cut(t, ",")
	}
	switch {
	case strings.Contains(stored, "feature: binary"):
		return "features"
	case strings.Contains(stored, "list<"):
		return "list"
	case stored == "binary":
		return "text"
	}
	return stored
}

func fieldRow(f dataset.FieldReport, unknown string) []string {
	distinct := show.Grouped(f.Distinct)
	if !f.DistinctExact {
		distinct = "~" + distinct
	}
	if f.Type == "numeric" { // its keys are no values
		distinct = "-"
	}
	return []string{f.Name, f.Type, storedText(f.Stored), distinct, fmt.Sprintf("%.4f", f.Missing), unknown, fmt.Sprintf("%.1f", f.ValuesPerRow), fieldValues(f)}
}

// fieldValues shows the range of a numeric field, the most frequent values of
// another.
func fieldValues(f dataset.FieldReport) string {
	if f.Min != nil && f.Max != nil && f.Mean != nil {
		return fmt.Sprintf("%.4g to %.4g, mean %.4g", *f.Min, *f.Max, *f.Mean)
	}
	if f.Type == "numeric" && f.Distinct <= 2 { // times, whose keys only say whether there is one
		return ""
	}
	var top []string
	for _, v := range f.Top[:min(topShown, len(f.Top))] {
		top = append(top, fmt.Sprintf("%s (%s)", show.Clip(text.Line(v.Value), 20), show.Grouped(v.Count)))
	}
	return strings.Join(top, ", ")
}

// numberLines describes the tasks and the dense inputs, after an empty line.
func numberLines(all []dataset.NumberReport) []string {
	if len(all) == 0 {
		return nil
	}
	rows := [][]string{{"in train", "type", "present", "mean", "deviation"}}
	for _, n := range all {
		row := []string{show.Clip(n.Name, 30), n.Type, show.Grouped(n.Present), Figure(float64(n.Mean)), Figure(float64(n.Deviation))}
		if n.Type == model.Multiclass {
			row[3], row[4] = "-", "-"
		}
		rows = append(rows, row)
	}
	return append([]string{""}, show.Columns("llrrr", rows)...)
}
