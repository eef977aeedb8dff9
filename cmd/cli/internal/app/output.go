package app

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/report"
)

// Output is the -o flag: text for people, json for programs.
type Output string

const (
	OutputText Output = "text"
	OutputJSON Output = "json"
)

// Add declares -o, whose default is text.
func (o *Output) Add(cmd *cobra.Command) {
	*o = OutputText
	cmd.Flags().VarP(o, "output", "o", "output format: text or json")
}

// String, Set and Type make output a pflag.Value.
func (o *Output) String() string { return string(*o) }

// Set accepts text and json.
func (o *Output) Set(s string) error {
	switch Output(s) {
	case OutputText, OutputJSON:
		*o = Output(s)
		return nil
	}
	return errors.New("want text or json")
}

// Type is the flag's placeholder in the help.
func (o *Output) Type() string { return "format" }

// WriteJSON writes v indented, with a line end.
func WriteJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

// WriteLine writes v as a line of JSON.
func WriteLine(w io.Writer, v any) error { return json.NewEncoder(w).Encode(v) }

// WritePage writes a page to a file that the user has named. It replaces only an empty file, or an earlier page.
func WritePage(page *report.Page, path string) error {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
		f, err := os.Open(path)
		if err != nil {
			return fault.Input(err)
		}
		defer f.Close() // read only
		const headBytes = 4096
		head, err := io.ReadAll(io.LimitReader(f, headBytes))
		if err != nil {
			return err
		}
		if !bytes.Contains(head, []byte(" - fathom</title>")) {
			return fault.Input(fmt.Errorf("%s exists and is not a page of fathom: name another file, or delete it", path))
		}
	}
	return page.WriteFile(path)
}
