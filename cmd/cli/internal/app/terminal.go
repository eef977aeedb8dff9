package app

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"github.com/fathom-train/fathom/proto/text"
)

// IsTerminal reports whether w is a device other than /dev/null.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	if err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return false
	}
	null, err := os.Stat(os.DevNull)
	return err != nil || !os.SameFile(info, null)
}

// AsText returns a writer that keeps the escape codes in users' values from acting on a terminal. Files and pipes get
// the values as they are. All that is written must end with a line break.
func AsText(w io.Writer) io.Writer {
	if IsTerminal(w) {
		return &escaping{to: w}
	}
	return w
}

// escaping writes whole lines, so that no character is cut in two.
type escaping struct {
	to   io.Writer
	rest []byte
}

func (e *escaping) Write(b []byte) (int, error) {
	end := bytes.LastIndexByte(b, '\n') + 1
	if end > 0 {
		if _, err := io.WriteString(e.to, text.Lines(string(append(e.rest, b[:end]...)))); err != nil {
			return 0, err
		}
		e.rest = e.rest[:0]
	}
	e.rest = append(e.rest, b[end:]...)
	return len(b), nil
}

// PrintLines writes lines to the standard output as they are.
func (a *App) PrintLines(lines []string) {
	for _, l := range lines {
		fmt.Fprintln(a.Out, l)
	}
}

// PrintEscaped prints lines that have text of users in them.
func PrintEscaped(w io.Writer, lines []string) {
	for _, l := range lines {
		fmt.Fprintln(w, text.Line(l))
	}
}
