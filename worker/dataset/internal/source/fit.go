package source

import (
	"cmp"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// Delimiters are those that files are tried with. Values have spaces too, so that one comes last.
var Delimiters = []string{",", "\t", ";", "|", " "}

// Fit returns d with the format of a file, and with the delimiter that finds most of some columns.
func Fit(f File, d job.Data, columns []string) (job.Data, error) {
	format, err := FormatOf(f, d)
	if err != nil {
		return d, err
	}
	if format != d.Format {
		d.Format, d.Delimiter, d.Quotes, d.Decimal, d.Header = format, "", "", "", nil
	}
	if job.FormatNamed(format).Delimiter == "" || headless(d) {
		return d, nil
	}
	best, most := d, 0
	for _, delimiter := range append([]string{d.Delimiter}, Delimiters...) {
		try := d
		if delimiter != "" && delimiter != d.Delimiter {
			try.Format, try.Delimiter, try.Quotes, try.Decimal = job.FormatCSV, delimiter, "", ""
			if delimiter == "\t" {
				try.Format = job.FormatTSV
			}
		}
		if delimiter == " " && delimiter != d.Delimiter { // any sentence may have one of the names
			most = max(most, 1)
		}
		if names, err := ColumnNames(f, try); err == nil && countFound(names, columns) > most {
			best = try
			most = countFound(names, columns)
		}
	}
	return best, nil
}

// Refit is Fit for a file that may be damaged, and would then pass for CSV. It returns d unless the file has the columns when
// it is read in another way, so that reading it says what is wrong in the job's own terms.
func Refit(f File, d job.Data, columns []string) job.Data {
	if !job.FormatNamed(d.Format).Columns {
		return d
	}
	fitted, err := Fit(f, d, columns)
	if err != nil || fitted.Format == d.Format && fitted.Delimiter == d.Delimiter {
		return d
	}
	own, err := StoredColumns(f, fitted)
	if err != nil || countFound(own, columns) == 0 && countFound(withOuterColumns(f, own), columns) < len(columns) {
		return d
	}
	return fitted
}

// FormatOf tells the format of a file with named columns by its first bytes. If they do not, it is CSV or what d says.
func FormatOf(f File, d job.Data) (string, error) {
	format, err := Sniff(f, d.Delimiter == "|")
	if format == "" && job.FormatNamed(d.Format).Delimiter != "" {
		format = d.Format
	}
	return cmp.Or(format, job.FormatCSV), err
}

// headless reports whether columns are named by their numbers.
func headless(d job.Data) bool { return d.Header != nil && !*d.Header }

// countFound counts the columns that are among some names.
func countFound(names, columns []string) int {
	return len(slices.DeleteFunc(slices.Clone(columns), func(column string) bool { return schema.ColumnIndex(names, column) < 0 }))
}
