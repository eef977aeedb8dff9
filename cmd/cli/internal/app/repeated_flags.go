package app

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// addsUp annotates a flag of a function that takes every one of its values.
const addsUp = "adds-up"

// WarnOfRepeats names the flags that take one value and were given different ones. The last counts, on which scripts rely. The
// values are not shown, because an address may have a password.
func (a *App) WarnOfRepeats(cmd *cobra.Command) error {
	again := pflag.NewFlagSet(cmd.Name(), pflag.ContinueOnError)
	again.AddFlagSet(cmd.Flags())
	last := map[string]string{}
	warned := map[string]bool{}
	return again.ParseAll(a.Args, func(f *pflag.Flag, value string) error {
		_, list := f.Value.(pflag.SliceValue)
		several := list || f.Annotations[addsUp] != nil || strings.HasPrefix(f.Value.Type(), "stringTo")
		if before, repeated := last[f.Name]; repeated && before != value && !several && !warned[f.Name] {
			a.Warnf("--%s takes one value and was given different ones, so only the last counts", f.Name)
			warned[f.Name] = true
		}
		last[f.Name] = value
		return nil
	})
}
