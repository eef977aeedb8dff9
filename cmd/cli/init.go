package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/cli/internal/processes"
	"github.com/fathom-train/fathom/cmd/internal/schema"
	"github.com/fathom-train/fathom/deploy/jobs"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
)

// initFlags are the flags of fathom init.
type initFlags struct {
	out, example string
	app.GuessFlags
}

func newInit(a *app.App) *cobra.Command {
	var f initFlags
	cmd := &cobra.Command{
		Use:   "init DATA... | init --example NAME",
		Short: "Write a job file for your data",
		Long: `Write a job file for your data.

DATA are files, folders or URLs that hold a table, as CSV, TSV, JSON Lines, libsvm,
libffm, Parquet or Arrow, or as a Delta Lake or Iceberg table (docs/lakehouse.md).

fathom samples the records and writes a job that is ready to train. A comment explains
each guess: the label, the type of every column, the columns that are left out, and
which records are held out. If the label is not clear, fathom lists the candidates and
asks for --label. A label with many different numbers makes a regression, and one with
more than two texts a multiclass task.

Tables among DATA that have other columns, such as the users and the items, are joined
to the records by their keys (docs/side-tables.md).

A log of users and items without a label makes a recommender (docs/recommender.md).
--events, --catalog and --column ask for one in any case. A label then says which
events are positive interactions.

Files named train, valid and test become these splits. Name all of them, their folder,
or only the training file.

With --example, fathom writes a job for generated data or a public data set instead.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.example != "" {
				if len(args) > 0 {
					return fault.Input(errors.New("give either files or --example"))
				}
				if f.Given() {
					return fault.Input(errors.New("--example writes a finished job, so it takes only --out: edit the job afterwards"))
				}
				return writeExample(a, &f)
			}
			if len(args) == 0 {
				return fault.Input(fmt.Errorf("name your data, or one of the examples: --example %s", strings.Join(exampleNames(), ", ")))
			}
			return initJob(cmd.Context(), a, &f, args)
		},
	}
	cmd.Flags().StringVar(&f.out, "out", "", "the job file to write (default job.yaml, or NAME.yaml of an example)")
	f.AddLabel(cmd)
	f.GuessFlags.Add(cmd)
	cmd.Flags().StringVar(&f.example, "example", "", "write the example with this `NAME`, such as quickstart; fathom init without arguments lists all")
	return cmd
}

// exampleNames lists the example jobs.
func exampleNames() (names []string) {
	files, err := fs.Glob(jobs.Files, "*.yaml")
	if err != nil {
		panic(fmt.Sprintf("fathom: BUG: %v", err)) // the pattern is ours
	}
	for _, f := range files {
		names = append(names, strings.TrimSuffix(f, ".yaml"))
	}
	return names
}

func writeExample(a *app.App, f *initFlags) error {
	body, err := jobs.Files.ReadFile(f.example + ".yaml")
	if err != nil {
		return fault.Input(fmt.Errorf("there is no example %q: the examples are %s", f.example, strings.Join(exampleNames(), ", ")))
	}
	out := cmp.Or(f.out, f.example+".yaml")
	if err := writeNew(out, body); err != nil {
		return err
	}
	_, err = fmt.Fprintf(a.Out, "%s is written; train it with\n  fathom run %s\n", text.Line(out), text.Shell(out))
	return err
}

// initJob looks at the data and writes the job.
func initJob(ctx context.Context, a *app.App, f *initFlags, files []string) error {
	processes.UseHugePages()
	out := cmp.Or(f.out, "job.yaml")
	o, err := f.Options()
	if err != nil {
		return err
	}
	o.Data.Rules = job.RulesDefault
	o.Data.Root = "."
	o.Data.Train = files
	o.Named = slices.Concat(files, o.Data.Valid)
	schema.FindSplits(&o.Data)
	made, err := schema.Look(ctx, o)
	if err != nil {
		return err
	}
	if err := made.Unanswered(); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(out), 0o777); err != nil {
		return fault.Input(err)
	}
	if err := made.WriteIn(filepath.Dir(out)); err != nil {
		return err
	}
	body := made.YAML(made.Name())
	if _, err := job.Parse(out, body, nil); err != nil {
		return fault.Input(fmt.Errorf("these files and flags make no valid job: %w", err))
	}
	if err := writeNew(out, body); err != nil {
		return err
	}
	app.PrintEscaped(a.Out, made.Summary())
	_, err = fmt.Fprintf(a.Out, "\n%s is written; read it, then train with\n  fathom run %s\n", text.Line(out), text.Shell(out))
	return err
}

// writeNew writes a file that must not be there.
func writeNew(path string, body []byte) error {
	out, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o666)
	if errors.Is(err, fs.ErrExist) {
		return fault.Input(fmt.Errorf("%s exists already: choose another file with --out", path))
	}
	if err != nil {
		return err
	}
	_, err = out.Write(body)
	return errors.Join(err, out.Close())
}
