package job

import (
	"fmt"
	"strconv"
	"strings"
)

// The accepted values of Data.Format.
const (
	FormatCSV       = "csv"
	FormatTSV       = "tsv"
	FormatJSONL     = "jsonl"
	FormatLibSVM    = "libsvm"
	FormatLibFFM    = "libffm"
	FormatParquet   = "parquet"
	FormatArrow     = "arrow"
	FormatSynthetic = "synthetic"
)

// Format says what there is in the data of a format, and with it which settings of Data
// they have. How files are opened stands in worker/dataset.
type Format struct {
	Name string
	// Columns says that records have columns with names, one of them the label.
	Columns bool
	// Text says that the files are text, in some encoding.
	Text bool
	// Delimiter is the default of what separates the columns of a line of text, and
	// Quotes that of what a quote means; without a delimiter there is no header either.
	Delimiter, Quotes string
	// Generated says that there are no files.
	Generated bool
	// column says what is wrong with the column of a field, if anything; nil: nothing is.
	column func(d *Data, column string) string
}

// formats has all formats, in the order in which they are listed and recognised.
var formats = []Format{
	{Name: FormatCSV, Text: true, Columns: true, Delimiter: ",", Quotes: QuotesDouble},
	{Name: FormatTSV, Text: true, Columns: true, Delimiter: "\t", Quotes: QuotesNone},
	{Name: FormatJSONL, Text: true, Columns: true},
	{Name: FormatLibSVM, Text: true},
	{Name: FormatLibFFM, Text: true, column: notFieldNumber},
	{Name: FormatParquet, Columns: true},
	{Name: FormatArrow, Columns: true},
	{Name: FormatSynthetic, Generated: true, column: notGenerated},
}

// FormatNamed returns the format of a name, and one that has nothing for another text.
func FormatNamed(name string) Format {
	for _, f := range formats {
		if f.Name == name {
			return f
		}
	}
	return Format{Name: name}
}

// Files reports whether the data are in files.
func (f Format) Files() bool { return !f.Generated }

// Sparse reports whether a record is a label and some features, without named columns.
func (f Format) Sparse() bool { return f.Text && !f.Columns }

func (d *Data) format() Format { return FormatNamed(d.Format) }

// FormatNames returns the names of the formats that have something; nil: of all.
func FormatNames(has func(Format) bool) []string {
	var names []string
	for _, f := range formats {
		if has == nil || has(f) {
			names = append(names, f.Name)
		}
	}
	return names
}

// those lists the formats that have something: "csv and tsv".
func those(has func(Format) bool) string {
	names := FormatNames(has)
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

func delimited(f Format) bool { return f.Delimiter != "" }
func columned(f Format) bool  { return f.Columns }
func named(f Format) bool     { return !f.Sparse() } // generated columns have names, too

func notFieldNumber(_ *Data, column string) string {
	if _, err := strconv.ParseUint(column, 10, 32); err != nil {
		return fmt.Sprintf("%q is not the number of a libffm field", short(column))
	}
	return ""
}

func notGenerated(d *Data, column string) string {
	if s := d.Synthetic; s != nil && !s.generates(column) {
		return fmt.Sprintf("%q is not generated: the columns are i1 to i%d and c1 to c%d", short(column), s.Numeric, s.Categorical)
	}
	return ""
}
