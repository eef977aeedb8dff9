package app

import (
	"errors"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"
)

// LogLevel is the --log-level flag; the zero value is info.
type LogLevel struct{ Level slog.Level }

// Add declares --log-level.
func (l *LogLevel) Add(cmd *cobra.Command) {
	cmd.Flags().Var(l, "log-level", "minimum log level: debug, info, warn or error")
}

// String, Set and Type make LogLevel a pflag.Value.
func (l *LogLevel) String() string { return strings.ToLower(l.Level.String()) }

// Set accepts the four levels that slog names.
func (l *LogLevel) Set(s string) error {
	switch s {
	case "debug", "info", "warn", "error":
		return l.Level.UnmarshalText([]byte(s))
	}
	return errors.New("want debug, info, warn or error")
}

// Type is the flag's placeholder in the help.
func (l *LogLevel) Type() string { return "level" }
