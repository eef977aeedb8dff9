package cli

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/proto/text"
)

// wantsJSON reports whether the command that is running was given -o json.
func (a *app) wantsJSON() bool {
	return a.outputFlag != nil && a.outputFlag.Value.String() == string(outputJSON)
}

// warn writes each warning that is not empty to standard error: as a line that begins with "warning: ", or with -o json as an
// event. Scripts and the Python package look for these two forms, so commands write their warnings in no other way.
func (a *app) warn(warnings ...string) {
	for _, warning := range warnings {
		switch {
		case warning == "":
		case a.wantsJSON():
			progress.WriteMessage(a.err, progress.Warning, warning)
		default:
			fmt.Fprintln(progress.Prose(a.err), "warning: "+text.Line(warning))
		}
	}
}

func (a *app) warnf(format string, args ...any) { a.warn(fmt.Sprintf(format, args...)) }

// tellGuesses writes what schema inference says about a job that it has completed.
func (a *app) tellGuesses(lines []string) {
	for _, line := range lines {
		if warning, ok := strings.CutPrefix(line, "warning: "); ok {
			a.warn(warning)
		} else if a.wantsJSON() {
			progress.WriteMessage(a.err, progress.Guess, line)
		} else {
			fmt.Fprintln(progress.Prose(a.err), text.Line(line))
		}
	}
}

// warningLog returns a logger for the readers of data. What they log at the level warn or above becomes a warning of the command.
func (a *app) warningLog() *slog.Logger { return slog.New(warningHandler{app: a}) }

type warningHandler struct {
	app *app
	// attributes has the pairs that Logger.With has added, each as " key=value".
	attributes string
}

func (warningHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn
}

func (h warningHandler) Handle(_ context.Context, r slog.Record) error {
	for attribute := range r.Attrs {
		h.attributes += " " + attribute.String()
	}
	h.app.warn(strings.TrimSuffix(r.Message+":"+h.attributes, ":"))
	return nil
}

func (h warningHandler) WithAttrs(attributes []slog.Attr) slog.Handler {
	for _, attribute := range attributes {
		h.attributes += " " + attribute.String()
	}
	return h
}

func (h warningHandler) WithGroup(string) slog.Handler { return h }
