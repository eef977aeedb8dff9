package report

import (
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset"
)

// splitOrder is the order in which splits are listed.
var splitOrder = []string{"train", "valid", "test"}

// WriteSummary writes the result for people, in lines of at most 80 characters.
func (r *Result) WriteSummary(w io.Writer) {
	var lines []string
	lines = append(lines, fmt.Sprintf("%s: done in %s", r.Job, show.Seconds(r.WallSeconds)), "")
	lines = append(lines, r.partLines(partsShown)...)
	if len(r.Parts) > 0 && len(r.Metrics) > 0 {
		lines = append(lines, "")
	}
	if len(r.Parts) == 0 || len(r.Metrics) > 0 {
		lines = slices.Concat(lines, r.modelScoreLines(), r.groupLines())
	}
	if r.Stopped != "" && r.Recommender == nil {
		lines = append(lines, fmt.Sprintf("stopped early after step %s: %s", show.Grouped(r.stepsBefore()), r.Stopped))
	}
	if _, ok := r.teacherShare(); ok {
		lines = append(lines, bestPossibleLine(r.TeacherAUC))
	}
	lines = append(lines, r.finalLines()...)
	lines = append(lines, r.comparisonLines()...)
	lines = append(lines, r.Importance.lines()...)
	lines = append(lines, warningLines(r.Warnings, r.Notices)...)
	lines = append(lines, "")
	lines = append(lines, show.Columns("lrrrr", r.tableRows())...)
	lines = append(lines, "")
	if len(r.IDs) > 0 {
		lines = append(append(lines, show.Columns("lrrr", idRows(r.IDs))...), "")
	}
	lines = append(lines, r.searchLines()...)
	lines = append(lines, r.effortLines()...)
	lines = append(lines, r.Profile.Lines()...)
	lines = append(lines, r.smallLines()...)
	if r.Gate != nil {
		lines = append(lines, "")
	}
	for _, l := range r.Gate.Lines() {
		lines = append(lines, show.Wrap(l, 80)...)
	}
	for _, l := range lines {
		fmt.Fprintln(w, show.Clip(l, 80))
	}
}

func (r *Result) scoreLines() []string {
	if r.Recommender != nil {
		return r.Recommender.lines()
	}
	if tables := r.taskTables(); len(tables) > 0 {
		var rows [][]string
		for _, table := range tables {
			rows = append(append(rows, table...), make([]string, len(table[0])))
		}
		return append(show.Columns("lrlrrrr", rows), r.taskLegend())
	}
	rows := r.scoreRows()
	if len(rows) == 1 {
		return []string{"no split was evaluated"}
	}
	lines := show.Columns("lrrrrr", rows)
	if c := r.Calibration; c != nil && c.Slope != 0 {
		lines = append(lines, fmt.Sprintf("calibrated with slope %.3f and offset %+.3f", c.Slope, c.Offset))
	}
	return lines
}

// warningLines begins with an empty line, if there are any.
func warningLines(warnings []string, notices []dataset.Notice) (lines []string) {
	for _, w := range warnings {
		lines = append(lines, show.Wrap("warning: "+w, 80)...)
	}
	for _, n := range notices {
		lines = append(lines, show.Wrap("data: "+n.String(), 80)...)
	}
	if len(lines) == 0 {
		return nil
	}
	return append([]string{""}, lines...)
}

// WithoutNotices returns the outcome for people who have seen the notices in the progress.
func WithoutNotices(o Outcome) Outcome {
	if r, ok := o.(*Result); ok {
		brief := *r
		brief.Notices = nil
		return &brief
	}
	return o
}

func (r *Result) effortLines() []string {
	lines := []string{
		fmt.Sprintf("speed    %s samples/s in training (%s), instruction set %s", show.Rate(r.SamplesPerSecond), show.Seconds(r.TrainSeconds), r.Versions.CPU),
		fmt.Sprintf("cluster  workers %d, servers %d, shards %d, replicas %d", r.Cluster.Workers, r.Cluster.PS, r.Cluster.Shards, r.Cluster.Replicas),
	}
	lines = append(lines, usageLines(r.CPUSeconds, r.Restarts)...)
	lines = append(lines, r.boundLines()...)
	lines = append(lines, r.identityLines()...)
	if r.Artifact != nil {
		lines = append(lines, "exported "+filepath.Base(r.Artifact.Dir)+"/: "+r.Artifact.Sizes())
	}
	return lines
}

// usageLines reports the processor time by role and the restarts by process.
func usageLines(cpuSeconds map[string]float64, restarts map[string]int) []string {
	var cpu []string
	for _, role := range slices.Sorted(maps.Keys(cpuSeconds)) {
		cpu = append(cpu, role+" "+show.Seconds(cpuSeconds[role]))
	}
	lines := []string{"cpu      " + strings.Join(cpu, ", ")}
	if len(restarts) > 0 {
		lines = append(lines, "restarts "+restartList(restarts))
	}
	return lines
}

// restartList says how often each process was started again.
func restartList(restarts map[string]int) string {
	var names []string
	for _, n := range slices.Sorted(maps.Keys(restarts)) {
		names = append(names, n+" "+show.Times(restarts[n]))
	}
	return strings.Join(names, ", ")
}
