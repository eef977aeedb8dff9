package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/licenses"
	"github.com/fathom-train/fathom/proto/version"
)

// release is the number that CHANGELOG.md has for this source. Between releases, it is that of the next one with "-dev".
const release = "0.11-dev"

func newVersion(a *app.App) *cobra.Command {
	var (
		o   app.Output
		all bool
	)
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the versions of fathom and Go, the platform and the CPU path",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if all {
				text, err := licenses.Text()
				if err != nil {
					return err
				}
				_, err = a.Out.Write(text)
				return err
			}
			if err := app.CheckCPU(); err != nil {
				return err
			}
			v := version.Read()
			if o == app.OutputJSON {
				return app.WriteJSON(a.Out, struct {
					version.Info
					Release string `json:"release"`
				}{v, release})
			}
			text := "fathom " + v.Fathom
			if v.Revision != "" {
				text += " (" + v.Revision + ")"
			}
			_, err := fmt.Fprintf(a.Out, "%s, release %s, %s, %s, cpu path %s\n", text, release, v.Go, v.Platform, v.CPU)
			return err
		},
	}
	o.Add(cmd)
	cmd.Flags().BoolVar(&all, "licenses", false, "print the licenses of the libraries in the binary instead")
	return cmd
}
