package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/show/live"
	"github.com/fathom-train/fathom/cmd/internal/show/runs"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/report"
)

func newRuns(a *app.App) *cobra.Command {
	var o app.Output
	cmd := &cobra.Command{
		Use:   "runs",
		Short: "List the runs on this machine, the newest first",
		Long: `List the runs on this machine, the newest first.

The last column has the settings in which a run differs from the last earlier one
with the same job name or training files.

fathom run saves the result and the curves of every finished run as a small
file in $` + runs.DirEnv + ` (default ~/.local/share/fathom/runs).`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			all, err := keptRuns(a)
			if err != nil {
				return err
			}
			runs.Compare(all)
			if o == app.OutputJSON {
				return app.WriteJSON(a.Out, all)
			}
			metric := "auc"
			if len(all) > 0 {
				metric = all[0].Result.Headline()
			}
			rows := [][]string{{"", "ended", "job", "valid " + metric, "test " + metric, "size", "took", "model", "data", "changes"}}
			for i, k := range all {
				row := []string{strconv.Itoa(i + 1), k.Ended.Local().Format("2006-01-02 15:04"), k.Result.Job}
				for _, split := range []string{"valid", "test"} {
					score := "-"
					if q, ok := k.Result.Delivered()[split]; ok {
						score = q.Cell(metric)
					}
					row = append(row, score)
				}
				hash := k.Result.ModelHash[:min(8, len(k.Result.ModelHash))]
				rows = append(rows, append(row, k.Result.ExportedSize(), show.Seconds(k.Result.WallSeconds), hash, k.Data, someChanges(k.Changes)))
			}
			a.PrintLines(show.Columns("rllrrrrlll", rows))
			return nil
		},
	}
	o.Add(cmd)
	cmd.AddCommand(newRunsPage(a))
	return cmd
}

// someChanges is a cell of the list. The JSON has all changes in full.
func someChanges(all []string) string {
	const shown = 4
	var cells []string
	for _, set := range all[:min(len(all), shown)] {
		cells = append(cells, text.Line(fmt.Sprintf("%.60s", set)))
	}
	if len(all) > shown {
		cells = append(cells, fmt.Sprintf("and %d more", len(all)-shown))
	}
	return strings.Join(cells, " ")
}

func newRunsPage(a *app.App) *cobra.Command {
	var out string
	cmd := &cobra.Command{
		Use:   "page RUN...",
		Short: "Write the page of a run, or one that compares several",
		Long: `Write the report of a run, or a page that compares the curves, metrics and settings of
several runs. Name a run by its working directory, or by its number in the list of
fathom runs. A job name or a day, such as 2026-12-20, selects all matching runs, the newest first.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			all, err := keptRuns(a)
			if err != nil {
				return err
			}
			page := report.Page{Title: "Runs"}
			for _, arg := range args {
				some, err := chosen(cmd.Context(), a, all, arg)
				if err != nil {
					return err
				}
				for _, r := range some {
					if !slices.ContainsFunc(page.Runs, func(earlier *report.Run) bool { return earlier.Name == r.Name }) {
						page.Runs = append(page.Runs, r)
					}
				}
			}
			if len(page.Runs) == 1 {
				page.Title = page.Runs[0].Name
			}
			path, err := filepath.Abs(out)
			if err == nil {
				err = app.WritePage(&page, path)
			}
			if err != nil {
				return err
			}
			fmt.Fprintln(a.Out, text.Line(path))
			return nil
		},
	}
	cmd.Flags().StringVar(&out, "out", "runs.html", "HTML file to write")
	return cmd
}

// chosen are the runs that an argument means, under their folder or their number in the list.
func chosen(ctx context.Context, a *app.App, all []*runs.Kept, arg string) (some []*report.Run, err error) {
	var ids []string
	for i, k := range all {
		ids, k.Name = append(ids, k.ID), fmt.Sprint(i+1, " ", k.Result.Job)
	}
	if n, err := strconv.Atoi(arg); err == nil && n >= 1 && n <= len(all) {
		return []*report.Run{all[n-1].Run}, nil
	}
	for _, id := range runs.Find(ids, arg) {
		some = append(some, all[slices.Index(ids, id)].Run)
	}
	if len(some) > 0 {
		return some, nil
	}
	r, err := report.Read(ctx, filepath.Join(arg, report.ResultFile))
	if err != nil || r.ModelHash == "" {
		return nil, fault.Input(fmt.Errorf("run %q: want a number from 1 to %d, as fathom runs lists them, a job, a day, or the working directory of one finished model", arg, len(all)))
	}
	curves, err := live.ReadCurves(arg)
	if err != nil {
		return nil, err
	}
	run := curves[r.Job]
	for _, k := range all { // it may be a published model, or a run of an earlier release
		if k.Result.ModelHash == r.ModelHash && k.Result.WallSeconds == r.WallSeconds {
			run = *k.Run
		}
	}
	if run.Spec == nil {
		a.Warnf("%s has no curves and settings, and is not in the list of fathom runs: the page has only its result", text.Line(arg))
	}
	run.Result, run.Name, run.ID = r, arg, ""
	return []*report.Run{&run}, nil
}

// keptRuns are the runs of this user, newest first. One that cannot be read is told and left out.
func keptRuns(a *app.App) ([]*runs.Kept, error) {
	dir, err := a.RunsDir()
	if err != nil {
		return nil, fault.Input(err)
	}
	ids, err := runs.IDs(dir)
	if err != nil {
		return nil, err
	}
	all := []*runs.Kept{}
	for _, id := range ids {
		k, err := runs.Open(dir, id)
		if err != nil {
			fmt.Fprintln(a.Err, text.Line(err.Error()))
			continue
		}
		all = append(all, k)
	}
	return all, nil
}

// keepRuns keeps the runs of a job that is done, and writes their page into its working directory.
func keepRuns(a *app.App, j *job.Job, dir string, results []*report.Result, board *live.Board) error {
	page := report.Page{Title: j.Metadata.Name}
	for _, r := range results {
		page.Runs = append(page.Runs, board.Run(r))
	}
	if err := page.WriteFile(filepath.Join(dir, report.PageFile)); err != nil {
		return err
	}
	to, err := a.RunsDir()
	for i, r := range page.Runs {
		// A time of its own for each keeps their order.
		k := &runs.Kept{Ended: a.Now().Add(time.Duration(i) * time.Millisecond), Dir: dir, Data: cmp.Or(j.Spec.Data.Root, j.Spec.Data.Format), Run: r}
		k.Given = j.PerSeed()[i].JSON()
		err = errors.Join(err, runs.Keep(to, k))
	}
	if err != nil { // the model does not depend on it
		a.Warnf("%s: not in the list of fathom runs: %v", j.Metadata.Name, err)
	}
	return nil
}
