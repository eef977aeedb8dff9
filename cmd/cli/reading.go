package cli

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/proto/job"
)

// reading says how files are read that differ from those of the training; what is empty
// is as there, or as the files themselves tell.
type reading struct {
	format, delimiter, quotes, encoding, decimal string
	// header is nil unless --no-header was given.
	header *bool
}

// apply changes how d reads its files.
func (r *reading) apply(d *job.Data) {
	if r.format != "" && r.format != d.Format {
		d.Format, d.Delimiter, d.Quotes, d.Decimal, d.Header = r.format, "", "", "", nil
	}
	if r.header != nil && (!*r.header || d.Format == "" || job.FormatNamed(d.Format).Delimiter != "") {
		d.Header = r.header
	}
	d.Delimiter, d.Quotes, d.Encoding = cmp.Or(r.delimiter, d.Delimiter), cmp.Or(r.quotes, d.Quotes), cmp.Or(r.encoding, d.Encoding)
	d.Decimal = cmp.Or(r.decimal, d.Decimal)
}

func (r *reading) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&r.format, "format", "", "format of the files: "+strings.Join(job.FormatNames(job.Format.Files), ", ")+" (default: detected)")
	cmd.Flags().StringVar(&r.delimiter, "delimiter", "", "delimiter of csv files (default: detected)")
	cmd.Flags().StringVar(&r.quotes, "quotes", "", "quotes of csv and tsv files: double, backslash, none or auto")
	cmd.Flags().StringVar(&r.decimal, "decimal", "", "decimal separator of csv and tsv files: . or ,")
	cmd.Flags().StringVar(&r.encoding, "encoding", "", "encoding of text files, such as windows-1252")
	cmd.Flags().VarPF(noHeader{r}, "no-header", "", "csv and tsv files begin with a record, not with the names of the columns; =false says that they have names").NoOptDefVal = "true"
}

// noHeader is a boolean flag whose false differs from leaving it out.
type noHeader struct{ *reading }

func (f noHeader) String() string   { return strconv.FormatBool(f.header != nil && !*f.header) }
func (f noHeader) Type() string     { return "bool" }
func (f noHeader) IsBoolFlag() bool { return true }

func (f noHeader) Set(text string) error {
	none, err := strconv.ParseBool(text)
	f.header = new(!none)
	return err
}
