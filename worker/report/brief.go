package report

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Brief returns the outcome of a job in one screen. dir is the working directory, as the user should type it.
func Brief(o Outcome, j *job.Job, dir string) Outcome { return brief{o, j, dir} }

type brief struct {
	of  Outcome
	job *job.Job
	dir string
}

// So many of the last parts of a job in time order are shown, and so many features, which is enough to see a leak of the label.
const briefParts, briefFeatures = 3, 3

func (b brief) WriteSummary(w io.Writer) {
	var lines, paths []string
	switch o := b.of.(type) {
	case *Result:
		lines, paths = o.briefLines(), b.nextLines(o)
	case *Sweep:
		lines = slices.Concat(o.scoreLines(), warningLines(o.Seeds[0].Result.Warnings, nil), o.Profile.Lines(), []string{""})
		for _, one := range o.Seeds {
			if compared := one.Result.baselineLines(); len(compared) > 0 {
				lines = slices.Concat(lines, []string{fmt.Sprintf("with seed %d:", one.Seed)}, compared, []string{""})
			}
			paths = append(paths, b.exportedLines(one.Result)...)
		}
	}
	for _, l := range lines {
		fmt.Fprintln(w, show.Clip(l, 80))
	}
	paths = append(paths, "report   "+text.Line(filepath.Join(b.dir, PageFile)))
	for _, l := range paths { // they are whole, so that they can be copied
		fmt.Fprintln(w, l)
	}
}

func (r *Result) briefLines() []string {
	lines := []string{fmt.Sprintf("%s: done in %s", r.Job, show.Seconds(r.WallSeconds))}
	if len(r.Parts) > 0 {
		lines = slices.Concat(lines, []string{""}, r.partLines(briefParts))
	}
	if compared := r.comparisonLines(); compared != nil && r.taskTables() == nil {
		lines = append(lines, compared...)
	} else if len(r.Parts) == 0 || len(r.Metrics) > 0 {
		lines = slices.Concat(lines, []string{""}, r.modelScoreLines())
	}
	if _, ok := r.teacherShare(); ok {
		lines = append(lines, bestPossibleLine(r.TeacherAUC))
	}
	lines = slices.Concat(lines, r.groupLines(), r.finalLines(), r.Importance.topLines(briefFeatures), warningLines(r.Warnings, nil))
	lines = slices.Concat(lines, r.baselineLines(), r.Profile.Lines(), []string{""}, r.searchLines())
	for _, l := range r.Gate.Lines() {
		lines = append(lines, show.Wrap(l, 80)...)
	}
	if kept := r.keptModel(); kept != "" {
		lines = append(lines, "kept     "+kept)
	}
	if len(r.Restarts) > 0 {
		lines = append(lines, usageLines(nil, r.Restarts)[1:]...)
	}
	lines = append(lines, r.savingLines()...)
	if r.Budget != nil && r.Budget.Chose {
		lines = append(lines, "         "+choseCaveat)
	}
	return append(lines, r.identityLines()...)
}

// keptModel says from which epoch the model is. It is empty for a job without validations.
func (r *Result) keptModel() string {
	if r.KeptEpoch == 0 || len(r.Epochs) == 0 {
		return ""
	}
	last := r.Epochs[len(r.Epochs)-1].Epoch
	switch {
	case r.Stopped == "":
		return fmt.Sprintf("epoch %d of %d", r.KeptEpoch, last)
	case r.KeptEpoch == last: // an epoch has several validations
		return fmt.Sprintf("the best model of epoch %d, in which training stopped early", last)
	}
	return fmt.Sprintf("epoch %d of %d; training stopped early", r.KeptEpoch, last)
}

// savingLines say what the exported model has saved and lost, and compared with what. There are none without a serving budget.
func (r *Result) savingLines() []string {
	f := r.Frontier
	if f == nil || f.Chosen == 0 || r.Artifact == nil {
		return nil
	}
	if f.Chosen == 1 {
		return []string{"budget   no smaller model is known to be as good as the full one"}
	}
	s := f.Points[f.Chosen-1].Score
	saved := fmt.Sprintf("%.1f times smaller", float64(f.Points[0].Bytes)/float64(r.Artifact.Bytes))
	if removed := f.Points[0].FieldCount - f.Points[f.Chosen-1].FieldCount; removed > 0 {
		saved += fmt.Sprintf(", %d of %d fields removed", removed, f.Points[0].FieldCount)
	}
	compared := "compared with the full model of this run"
	if r.Evicted > 0 {
		compared += ", which had lost rows already"
	}
	return []string{fmt.Sprintf("budget   %s, %s %s %+.4f", saved, s.Split, MetricTitle(s.Metric), s.Difference), "         " + compared}
}

// exportedLines give the size and the place of a model, if it was exported.
func (b brief) exportedLines(r *Result) []string {
	if r.Artifact == nil {
		return nil
	}
	path := r.Artifact.Dir
	if whole, err := filepath.Abs(b.dir); err == nil {
		path = filepath.Join(b.dir, strings.TrimPrefix(path, whole))
	}
	return []string{fmt.Sprintf("exported %s, %s", text.Line(path), r.Artifact.Sizes())}
}

// nextLines add the commands that most users want next.
func (b brief) nextLines(r *Result) []string {
	lines, dir := b.exportedLines(r), text.Shell(b.dir)
	if r.Frontier != nil {
		lines = append(lines, "frontier fathom search explain "+dir)
	}
	switch data := b.job.Spec.Data; {
	case r.Artifact == nil:
		return lines
	case data.Events != nil:
		return append(lines, "next     fathom serve --model "+dir)
	case data.Format == job.FormatSynthetic && r.Splits["test"] > 0:
		return append(lines, "next     fathom predict --model "+dir+" --split test --out scores.csv")
	case data.Format == job.FormatSynthetic:
		return append(lines, "next     fathom serve --model "+dir)
	case data.Retrieval() != nil:
		return append(lines, "next     fathom recommend --model "+dir+" --catalog ITEMS --data USERS")
	}
	return append(lines, "next     fathom predict --model "+dir+" --data FILE")
}

// identityLines name the versions of the tables, with which the model can be trained again, and the model.
func (r *Result) identityLines() (lines []string) {
	for _, v := range r.DataVersions {
		lines = append(lines, text.Line("data     version "+v.Version+" of "+v.Table))
	}
	return append(lines, "model    "+r.ModelHash)
}
