package tune

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/cmd/internal/show/live"
	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/report"
)

// View shows a tuning while it runs: a line for every trial that has ended, on a terminal the one that runs, and the page.
type View struct {
	Board  *live.Board
	w      io.Writer
	json   bool
	screen *progress.Screen // nil: w is no terminal
	headed bool
	told   float64 // when the last line was written, in seconds of the tuning
	// noticed has the notices about the data that were shown. Most trials have the same ones.
	noticed map[string]bool
}

// NewView writes to w, for programs if asJSON is set.
func NewView(w io.Writer, asJSON bool, board *live.Board) *View {
	v := &View{Board: board, w: w, json: asJSON, noticed: map[string]bool{}}
	if !asJSON {
		v.screen = progress.NewScreen(w)
	}
	return v
}

// quietSeconds is how long a log gets no line about a trial that runs.
const quietSeconds = 30

func (v *View) running(s *State, t *Trial, status *proto.JobStatus, spent float64) {
	v.Board.Trials(s.table(append(slices.Clone(s.Trials), t)))
	v.Board.Status(status)
	v.tellNotices(status)
	head := fmt.Sprintf("trial %d", t.Number)
	if s.Budget.Trials > 0 {
		head += fmt.Sprintf(" of %d", s.Budget.Trials)
	}
	head += " (" + t.changes() + "), " + show.Seconds(spent)
	if s.Budget.Seconds > 0 {
		head += " of " + show.Seconds(s.Budget.Seconds)
	}
	state := report.Phase(status.GetPhase())
	if status.GetEpoch() > 0 {
		state += fmt.Sprintf(", epoch %d", status.GetEpoch())
	} else if status.GetDetail() != "" {
		state += ": " + text.Line(status.GetDetail())
	}
	if t.Valid != nil {
		state += ", best valid " + t.Valid.Cell("")
	}
	switch {
	case v.screen != nil:
		v.screen.Draw(nil, []string{head, state})
	case spent < max(v.told, s.Seconds)+quietSeconds:
	case v.json:
		v.told = spent
		v.event("progress", t)
	default:
		v.told = spent
		fmt.Fprintf(v.w, "%s: %s\n", head, state)
	}
}

// tellNotices shows the notices about a trial's data that no earlier status has had.
func (v *View) tellNotices(status *proto.JobStatus) {
	for _, n := range report.NoteworthyOf(status) {
		notice := n.String()
		if v.noticed[notice] || report.Routine(notice) {
			continue
		}
		v.noticed[notice] = true
		switch {
		case v.json:
			progress.WriteMessage(v.w, progress.Warning, notice)
		case v.screen != nil:
			v.screen.Draw(show.Wrap("data: "+notice, 80), nil)
		default:
			fmt.Fprintln(v.w, "data: "+notice)
		}
	}
}

func (v *View) ended(s *State, t *Trial) {
	v.Board.Trials(s.table(s.Trials))
	if v.json {
		v.event("trial", t)
		return
	}
	lines := trialLines(shownMetric(s.Metric, s.ranked()), []*Trial{t})
	if v.headed {
		lines = lines[1:]
	}
	if v.headed = true; v.screen != nil {
		v.screen.Draw(lines, nil)
	} else {
		fmt.Fprintln(v.w, strings.Join(lines, "\n"))
	}
}

// Close removes the lines about a trial that runs.
func (v *View) Close() {
	if v.screen != nil {
		v.screen.Draw(nil, nil)
	}
}

func (v *View) event(kind string, t *Trial) {
	line, err := json.Marshal(struct {
		Event string `json:"event"`
		*Trial
	}{kind, t})
	if err != nil {
		panic(fmt.Sprintf("tune: BUG: %v", err)) // its numbers are finite
	}
	fmt.Fprintf(v.w, "%s\n", line)
}

// changes says for people how a trial differs from the job.
func (t *Trial) changes() string { return cmp.Or(t.Recipe, "the job as it is") }

// heads and cells are the columns of a table of trials.
func heads(metric string) []string {
	return []string{"trial", "outcome", rankedBy(metric), "log loss", "epochs", "time", "changes"}
}

// rankedBy names the metric that is shown beside the log loss.
func rankedBy(metric string) string {
	if m, ok := eval.MetricNamed(metric); ok && m.Name != job.MetricLogLoss {
		return metric
	}
	return job.MetricAUC
}

// shownMetric is rankedBy, but with the usual metric of the task once some trials are done.
func shownMetric(metric string, done []*Trial) string {
	if metric == job.MetricLogLoss && len(done) > 0 && done[0].Valid != nil {
		metric, _ = done[0].Valid.Headline()
	}
	return rankedBy(metric)
}

func qualityCells(metric string, q *report.Quality) []string {
	switch {
	case q == nil:
		return []string{"-", "-"}
	case q.Values[metric] != 0:
		return []string{report.Figure(q.Values[metric]), fmt.Sprintf("%.4f", q.LogLoss)}
	case metric == job.MetricAUC:
		return []string{q.AUC.String(), fmt.Sprintf("%.4f", q.LogLoss)}
	case metric == job.MetricGAUC:
		return []string{fmt.Sprintf("%.4f", q.GAUC), fmt.Sprintf("%.4f", q.LogLoss)}
	}
	return []string{q.Cell(job.MetricAUC), fmt.Sprintf("%.4f", q.LogLoss)}
}

func (t *Trial) cells(metric string) []string {
	epochs, seconds := "-", "-"
	if t.Epochs > 0 {
		epochs = strconv.FormatUint(t.Epochs, 10)
	}
	if t.Outcome != Running {
		seconds = show.Seconds(t.Seconds)
	}
	return slices.Concat([]string{strconv.Itoa(t.Number), t.Outcome}, qualityCells(metric, t.Valid), []string{epochs, seconds, t.changes()})
}

// table is what the page shows of some trials.
func (s *State) table(trials []*Trial) *report.Trials {
	done := s.ranked()
	metric := shownMetric(s.Metric, done)
	table := &report.Trials{Heads: heads(metric)}
	for _, t := range trials {
		table.Rows = append(table.Rows, report.TrialRow{Job: s.jobName(t), Cells: t.cells(metric), Error: t.Error,
			Best: len(done) > 0 && t == done[0], Active: t.Outcome == Running})
	}
	return table
}

// lineWidth is that of a narrow terminal.
const lineWidth = 79

// trialLines is a table with fixed columns, so that it can be written line by line. The first line has the heads.
func trialLines(metric string, trials []*Trial) (lines []string) {
	add := func(cells []string, more string) {
		left := fmt.Sprintf("%5s  %-7s  %6s  %8s  %6s  %6s  ", cells[0], cells[1], cells[2], cells[3], cells[4], cells[5])
		for _, part := range show.Wrap(cells[6], lineWidth-len(left)) {
			lines, left = append(lines, left+part), strings.Repeat(" ", len(left))
		}
		if more != "" {
			for _, part := range show.Wrap(text.Line(more), lineWidth-7) {
				lines = append(lines, "       "+part)
			}
		}
	}
	add(heads(metric), "")
	for _, t := range trials {
		add(t.cells(metric), t.Error)
	}
	return lines
}

// shownMax is how many trials the summary lists, beside the baselines and the members of the ensemble.
const shownMax = 15

// WriteSummary writes the result for people.
func (r *Result) WriteSummary(w io.Writer) {
	order := slices.Clone(r.ranked)
	for _, t := range r.Trials {
		if t.Outcome != Done {
			order = append(order, t)
		}
	}
	var shown []*Trial
	for i, t := range order {
		if i < shownMax || t.Baseline || r.Ensemble != nil && slices.Contains(r.Ensemble.Trials, t.Number) {
			shown = append(shown, t)
		}
	}
	lines := []string{fmt.Sprintf("%s: tuned in %s; the trials by their validation %s", r.Job, show.Seconds(r.WallSeconds), r.Metric), ""}
	metric := shownMetric(r.Metric, r.ranked)
	lines = append(lines, trialLines(metric, shown)...)
	if more := len(order) - len(shown); more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more in %s", more, report.ResultFile))
	}
	scores := [][]string{{"model", "valid " + metric, "valid log loss", "test " + metric, "test log loss"}}
	files := [][]string{{"best job", r.BestJob}, {"its model", r.Best.Artifact}}
	add := func(name string, m *Model) {
		row := []string{name}
		for _, split := range []string{"valid", "test"} {
			if q, ok := m.Metrics[split]; ok {
				row = append(row, qualityCells(metric, &q)...)
			} else {
				row = append(row, "-", "-")
			}
		}
		scores = append(scores, row)
	}
	add(fmt.Sprintf("trial %d", r.Best.Trials[0]), &r.Best)
	notes := r.Notes
	if e := r.Ensemble; e != nil {
		add(fmt.Sprintf("ensemble of %d", len(e.Trials)), e)
		files = append(files, []string{"ensemble", e.Artifact})
		notes = append([]string{"The ensemble is the mean of trials " + strings.ReplaceAll(strings.Trim(fmt.Sprint(e.Trials), "[]"), " ", ", ") + "."}, notes...)
	}
	lines = slices.Concat(lines, []string{""}, show.Columns("lrrrr", scores))
	for _, split := range []string{"valid", "test"} {
		if q := r.Best.Metrics[split]; len(q.Tasks) > 0 {
			lines = slices.Concat(lines, []string{"", fmt.Sprintf("trial %d on %s:", r.Best.Trials[0], split)}, q.TaskLines())
		}
	}
	for _, note := range notes {
		lines = append(lines, show.Wrap(text.Line(note), lineWidth)...)
	}
	lines = slices.Concat(lines, []string{""}, show.Columns("ll", files))
	fmt.Fprintln(w, strings.Join(lines, "\n"))
}
