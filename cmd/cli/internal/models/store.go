package models

import (
	"context"
	"errors"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

func NewStore(a *app.App) *cobra.Command {
	return app.ParentOf(&cobra.Command{
		Use:   "store",
		Short: "Publish, promote, label and roll back the versions in a model store",
		Long: `Publish, promote, label and roll back the versions in a model store.

A model store is the directory or URL that --publish writes to. These commands change
the store itself, so they need no cluster, and every fathom serve that reads the
store follows within seconds. Each prints the versions afterwards. A VERSION is a
number or a label. See docs/serving.md.`,
	},
		storeCommand(a, "list STORE", cobra.ExactArgs(1), "List the versions, and show which are current, labelled or withdrawn", "", nil),
		newStorePublish(a),
		storeCommand(a, "promote STORE VERSION", cobra.ExactArgs(2), "Make a version that was published under a label the current one",
			`In a store with a follower, the two exchange their roles: the label goes to the former
current version, and each follower goes on with the same command. Promoting the label
again undoes that, so name the version's number in scripts that may retry.`,
			func(ctx context.Context, s trained.Store, args []string) error { return s.Promote(ctx, args[0]) }),
		storeCommand(a, "back STORE [VERSION]", cobra.RangeArgs(1, 2), "Roll back: withdraw a version, by default the current one",
			`The latest earlier version that is intact replaces it for fathom serve, predict and
--from. A follower that publishes to the store sets the version's files aside and
continues from its earlier model. Repeat the command to go further back. In scripts
that may retry, name VERSION: withdrawing it twice changes nothing. A canary that was
never promoted is replaced by the current version.`,
			func(ctx context.Context, s trained.Store, args []string) error {
				return s.Back(ctx, app.OptionalArg(args))
			}),
		storeCommand(a, "restore STORE VERSION", cobra.ExactArgs(2), "Undo the withdrawal of a version",
			"The version becomes the current one again, unless a later one is.",
			func(ctx context.Context, s trained.Store, args []string) error { return s.Restore(ctx, args[0]) }),
		storeCommand(a, "label STORE LABEL VERSION", cobra.ExactArgs(3), "Put a label, such as stable or canary, on a version",
			`Servers keep every labelled version loaded, and requests can select it by the label.
Wherever a model is expected, STORE/LABEL stands for that version. --keep-models never
deletes it. If the label is on another version, it moves.`,
			func(ctx context.Context, s trained.Store, args []string) error {
				return s.Label(ctx, args[0], args[1])
			}),
		storeCommand(a, "unlabel STORE LABEL", cobra.ExactArgs(2), "Remove a label", "",
			func(ctx context.Context, s trained.Store, args []string) error { return s.Unlabel(ctx, args[0]) }),
	)
}

func newStorePublish(a *app.App) *cobra.Command {
	var f app.JobFlags
	var label string
	cmd := storeCommand(a, "publish STORE RUN", cobra.ExactArgs(2), "Publish the model of a finished run, through the publishing gate",
		`RUN is the working directory of fathom run, whose data must still be in place. The gate
compares the model with the store's current one. If it fails, nothing is published, and
the exit code is 65. Publishing a model twice changes nothing.`, nil)
	list := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := errors.Join(f.Check(cmd), a.BeginComputing()); err != nil {
			return err
		}
		if err := artifact.CheckLabel(label); err != nil && cmd.Flags().Changed("label") {
			return fault.Input(err)
		}
		p := &train.Publication{Store: args[0], Label: label, Keep: f.Keep, Force: f.Force}
		dir, err := filepath.Abs(args[1])
		if err != nil {
			return err
		}
		r, err := p.Publish(cmd.Context(), dir, a.Warnf)
		if r == nil {
			return err
		}
		if err != nil {
			return app.NotPublished(err, p, args[1])
		}
		a.Warn(report.PublishingWarnings(r)...)
		return list(cmd, args)
	}
	cmd.Flags().StringVar(&label, "label", "", app.LabelsModel)
	f.AddKeep(cmd)
	f.AddForce(cmd)
	return cmd
}

// storeCommand makes a command that changes the store in its first argument, unless change is nil, and lists its versions.
func storeCommand(a *app.App, use string, args cobra.PositionalArgs, short, more string, change func(context.Context, trained.Store, []string) error) *cobra.Command {
	var o app.Output
	cmd := &cobra.Command{Use: use, Short: short, Long: strings.TrimSpace(short + ".\n\n" + more), Args: args,
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := trained.OpenStore(cmd.Context(), args[0])
			if err == nil && change != nil {
				var warning string
				warning, err = s.Changing(cmd.Context(), func() error { return change(cmd.Context(), s, args[1:]) })
				a.Warn(warning)
			}
			if err != nil {
				return err
			}
			versions, err := s.Versions(cmd.Context())
			if err != nil {
				return err
			}
			return tellVersions(a, o, versions)
		},
	}
	o.Add(cmd)
	return cmd
}

func tellVersions(a *app.App, o app.Output, versions []trained.Version) error {
	if o == app.OutputJSON {
		return app.WriteJSON(a.Out, map[string]any{"versions": versions})
	}
	rows := [][]string{{"version", "published", "model", "state", "labels"}}
	for _, v := range versions {
		var state []string
		if v.Current {
			state = append(state, "current")
		}
		if v.Staged && v.ReplacedBy == "" {
			state = append(state, "staged")
		}
		if v.ReplacedBy != "" {
			state = append(state, "withdrawn")
		}
		if v.Error != "" {
			state = append(state, "unreadable")
		}
		rows = append(rows, []string{text.Line(v.Name), v.Published.Local().Format("2006-01-02 15:04"), text.Line(v.Hash[:min(8, len(v.Hash))]),
			strings.Join(state, ", "), strings.Join(v.Labels, ", ")})
	}
	a.PrintLines(show.Columns("lllll", rows))
	return nil
}
