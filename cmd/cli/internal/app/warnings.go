package app

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/proto/text"
)

// wantsJSON reports whether the command that is running was given -o json.
func (a *App) wantsJSON() bool {
	return a.OutputFlag != nil && a.OutputFlag.Value.String() == string(OutputJSON)
}

// Warn writes each warning that is not empty to standard error: as a line that begins with "warning: ", or with -o json as an
// event. Scripts and the Python package look for these two forms, so commands write their warnings in no other way.
func (a *App) Warn(warnings ...string) {
	for _, warning := range warnings {
		switch {
		case warning == "":
		case a.wantsJSON():
			progress.WriteMessage(a.Err, progress.Warning, warning)
		default:
			fmt.Fprintln(progress.Prose(a.Err), "warning: "+text.Line(warning))
		}
	}
}

// Warnf formats one warning, and writes it as Warn does.
func (a *App) Warnf(format string, args ...any) { a.Warn(fmt.Sprintf(format, args...)) }

// TellGuesses writes what schema inference says about a job that it has completed.
func (a *App) TellGuesses(lines []string) {
	for _, line := range lines {
		if warning, ok := strings.CutPrefix(line, "warning: "); ok {
			a.Warn(warning)
		} else if a.wantsJSON() {
			progress.WriteMessage(a.Err, progress.Guess, line)
		} else {
			fmt.Fprintln(progress.Prose(a.Err), text.Line(line))
		}
	}
}

// WarningLog returns a logger for the readers of data. What they log at the level warn or above becomes a warning of the command.
func (a *App) WarningLog() *slog.Logger { return slog.New(warningHandler{app: a}) }

type warningHandler struct {
	app *App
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
	h.app.Warn(strings.TrimSuffix(r.Message+":"+h.attributes, ":"))
	return nil
}

func (h warningHandler) WithAttrs(attributes []slog.Attr) slog.Handler {
	for _, attribute := range attributes {
		h.attributes += " " + attribute.String()
	}
	return h
}

func (h warningHandler) WithGroup(string) slog.Handler { return h }
