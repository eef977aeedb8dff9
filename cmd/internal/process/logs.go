package process

import (
	"context"
	"io"
	"log/slog"

	"github.com/fathom-train/fathom/proto/identity"
)

// servedLogs is the newest part of a process's log, for /logs. A process works for everybody's jobs, so only admins get the values
// that its lines quote.
type servedLogs struct{ whole, withoutData *logRing }

func newServedLogs(size int) servedLogs { return servedLogs{newLogRing(size), newLogRing(size)} }

// logger writes text lines of at least the level to w and to both logs.
func (l servedLogs) logger(w io.Writer, level slog.Level) *slog.Logger {
	return slog.New(slog.NewMultiHandler(
		NewLogger(io.MultiWriter(w, l.whole), level).Handler(),
		slog.NewTextHandler(l.withoutData, &slog.HandlerOptions{Level: level, ReplaceAttr: withoutData}),
	))
}

func withoutData(_ []string, a slog.Attr) slog.Attr {
	text := a.Value.String()
	if cut := identity.WithoutData(text); cut != text {
		return slog.String(a.Key, cut)
	}
	return a
}

// of returns the log that the caller of a request may read.
func (l servedLogs) of(ctx context.Context) *logRing {
	if who, _ := identity.Caller(ctx); who.SeesData("") {
		return l.whole
	}
	return l.withoutData
}
