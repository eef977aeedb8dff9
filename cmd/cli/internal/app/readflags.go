package app

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/proto/job"
)

// ReadFlags describe files whose format differs from the training files. An empty flag keeps the
// setting of the job, or the format that is detected.
type ReadFlags struct {
	Format, Delimiter, Quotes, Encoding, Decimal string
	// header is nil unless --no-header was given.
	header *bool
}

// Apply changes how d reads its files.
func (r *ReadFlags) Apply(d *job.Data) {
	if r.Format != "" && r.Format != d.Format {
		d.Format, d.Delimiter, d.Quotes, d.Decimal, d.Header = r.Format, "", "", "", nil
	}
	if r.header != nil && (!*r.header || d.Format == "" || job.FormatNamed(d.Format).Delimiter != "") {
		d.Header = r.header
	}
	d.Delimiter, d.Quotes, d.Encoding = cmp.Or(r.Delimiter, d.Delimiter), cmp.Or(r.Quotes, d.Quotes), cmp.Or(r.Encoding, d.Encoding)
	d.Decimal = cmp.Or(r.Decimal, d.Decimal)
}

// Add declares --format, --encoding and the flags for csv files.
func (r *ReadFlags) Add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&r.Format, "format", "", "format of the files: "+strings.Join(job.FormatNames(job.Format.Files), ", ")+" (default: detected)")
	cmd.Flags().StringVar(&r.Delimiter, "delimiter", "", "delimiter of csv files (default: detected)")
	cmd.Flags().StringVar(&r.Quotes, "quotes", "", "quotes of csv and tsv files: double, backslash, none or auto")
	cmd.Flags().StringVar(&r.Decimal, "decimal", "", "decimal separator of csv and tsv files: . or ,")
	cmd.Flags().StringVar(&r.Encoding, "encoding", "", "encoding of text files, such as windows-1252")
	cmd.Flags().BoolFunc("no-header", "csv and tsv files begin with a record, not with the names of the columns; =false says that they have names", func(text string) error {
		none, err := strconv.ParseBool(text)
		r.header = new(!none)
		return err
	})
}
