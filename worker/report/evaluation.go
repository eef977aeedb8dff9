package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
)

// The names of two rows of an Evaluation that describe, and do not judge.
const MeanPrediction, MeanLabel = "mean_prediction", "mean_label"

// Evaluation is the output of fathom evaluate.
type Evaluation struct {
	Job       string `json:"job"`
	StateHash string `json:"state_hash"`
	Records   uint64 `json:"records"`
	// Group is the column of the groups, and Against names the other model or its columns.
	Group   string `json:"group,omitempty"`
	Against string `json:"against,omitempty"`
	// Weight is the column of the sample weights.
	Weight string `json:"weight,omitempty"`
	// Learned says that one of the models has trained on the records. No row then says which model is better.
	Learned bool `json:"learned,omitempty"`
	// Rows are ordered by task, column, segment and metric.
	Rows     []Evaluated `json:"metrics"`
	Warnings []string    `json:"warnings,omitempty"`
	Curves   []Curves    `json:"-"`

	shown string // see Show
}

// Show chooses the metric in the tables of segments. If it is empty, or for a task that lacks it, that is the AUC, the RMSE or the accuracy.
func (e *Evaluation) Show(metric string) error {
	var known []string
	for _, r := range e.Rows {
		if !slices.Contains(known, r.Metric) {
			known = append(known, r.Metric)
		}
	}
	if metric != "" && !slices.Contains(known, metric) {
		return fmt.Errorf("--metric %s: the metrics of this model and these data are %s", metric, strings.Join(known, ", "))
	}
	e.shown = metric
	return nil
}

// Evaluated is one metric of a task on some records, with the ends of its 95 % confidence interval.
type Evaluated struct {
	Task string `json:"task"`
	// By is the column that Segment is a value of. Both are empty for all records.
	By      string  `json:"by"`
	Segment string  `json:"segment"`
	Records int64   `json:"records"`
	Metric  string  `json:"metric"`
	Value   Measure `json:"value"`
	Low     Measure `json:"low"`
	High    Measure `json:"high"`
	*Paired
	// unfair withholds the verdict.
	unfair bool
}

// Paired compares with another model on the same records. Difference is the value minus that of the other.
type Paired struct {
	Other          Measure `json:"other"`
	Difference     Measure `json:"difference"`
	DifferenceLow  Measure `json:"difference_low"`
	DifferenceHigh Measure `json:"difference_high"`
}

// Curves describe the scores that a model gives for a binary task.
type Curves struct {
	Task, Model string
	Thresholds  []eval.Threshold
	Reliability []Group
}

// The segments of a field's values that the model has a row for, and of the others.
const KnownIDs, NewIDs = "(known)", "(new)"

// RowlessIDs takes the place of NewIDs where a budget has dropped rows, so that the model cannot tell which ids are new.
const RowlessIDs = "(no row)"

func (r Evaluated) ofIDs() bool {
	return r.Segment == KnownIDs || r.Segment == NewIDs || r.Segment == RowlessIDs
}

// verdict says whether the model is better or worse than the other beyond chance. It is empty otherwise.
func (r Evaluated) verdict() string {
	metric, _ := eval.MetricNamed(r.Metric)
	switch higher, lower := r.DifferenceLow > 0, r.DifferenceHigh < 0; {
	case r.unfair || r.Metric == MeanPrediction || r.Metric == MeanLabel || !higher && !lower:
		return ""
	case lower == metric.Less:
		return "better"
	}
	return "worse"
}

// runs splits rows where a key changes.
func runs(rows []Evaluated, key func(Evaluated) string) (all [][]Evaluated) {
	for lo, hi := 0, 0; lo < len(rows); lo = hi {
		for hi < len(rows) && key(rows[hi]) == key(rows[lo]) {
			hi++
		}
		all = append(all, rows[lo:hi])
	}
	return all
}

// taskTables are those of one task. Each has a head.
type taskTables struct {
	Task     string
	Overall  [][]string
	Segments []segmentTable
}

// segmentTable has the segments of one column, and shown the row of each that it shows.
type segmentTable struct {
	Rows  [][]string
	shown []Evaluated
}

func (e *Evaluation) tables() (all []taskTables) {
	rows := slices.Clone(e.Rows)
	for i := range rows {
		rows[i].unfair = e.Learned
	}
	for _, task := range runs(rows, func(r Evaluated) string { return r.Task }) {
		columns := runs(task, func(r Evaluated) string { return fmt.Sprint(r.By, r.ofIDs()) })
		overall := columns[0]
		at := slices.IndexFunc(overall, func(r Evaluated) bool { return r.Metric == e.shown })
		if at < 0 { // most columns cut through the groups, whose metrics then say little
			at = slices.IndexFunc(overall, func(r Evaluated) bool { return r.Metric != eval.NDCG && r.Metric != eval.GAUC })
		}
		t := taskTables{Task: task[0].Task, Overall: overallRows(overall)}
		for _, column := range columns[1:] {
			t.Segments = append(t.Segments, segmentsOf(slices.Collect(slices.Chunk(column, len(overall))), at))
		}
		all = append(all, t)
	}
	return all
}

func figureOf(m Measure) string { return Figure(float64(m)) }

func signed(m Measure) string {
	if m > 0 {
		return "+" + figureOf(m)
	}
	return figureOf(m)
}

// comparedCells are those under the heads other, difference, low, high and verdict.
func (r Evaluated) comparedCells() []string {
	return []string{figureOf(r.Other), signed(r.Difference), signed(r.DifferenceLow), signed(r.DifferenceHigh), r.verdict()}
}

func overallRows(metrics []Evaluated) [][]string {
	rows := [][]string{{"metric", "value", "low", "high"}}
	if metrics[0].Paired != nil {
		rows[0] = []string{"metric", "value", "other", "difference", "low", "high", ""}
	}
	for _, r := range metrics {
		if r.Paired != nil {
			rows = append(rows, append([]string{r.Metric, figureOf(r.Value)}, r.comparedCells()...))
		} else {
			rows = append(rows, []string{r.Metric, figureOf(r.Value), figureOf(r.Low), figureOf(r.High)})
		}
	}
	return rows
}

// segmentsOf shows one of the metrics that each segment has.
func segmentsOf(segments [][]Evaluated, metric int) segmentTable {
	first := segments[0][metric]
	head := []string{text.Line(first.By), "records", first.Metric, "low", "high"}
	described := slices.IndexFunc(segments[0], func(r Evaluated) bool { return r.Metric == MeanPrediction })
	if first.Paired != nil {
		head = append(head[:3], "difference", "low", "high", "")
	} else if described >= 0 {
		head = append(head, "prediction", "label")
	}
	t := segmentTable{Rows: [][]string{head}}
	for _, metrics := range segments {
		r := metrics[metric]
		row := []string{text.Line(r.Segment), show.Grouped(r.Records), figureOf(r.Value), figureOf(r.Low), figureOf(r.High)}
		if r.Paired != nil {
			row = append(row[:3], r.comparedCells()[1:]...)
		} else if described >= 0 {
			row = append(row, figureOf(metrics[described].Value), figureOf(metrics[described+1].Value))
		}
		t.Rows = append(t.Rows, row)
		t.shown = append(t.shown, r)
	}
	return t
}

func (e *Evaluation) title() string {
	title := fmt.Sprintf("%s on %s records", e.Job, show.Grouped(e.Records))
	if e.Group != "" {
		title += ", in groups by " + e.Group
	}
	if e.Weight != "" {
		title += ", weighted by " + e.Weight
	}
	if e.Against != "" {
		title += ", against " + e.Against
	}
	return title
}

func (e *Evaluation) legend() string {
	const legend = "low and high are the ends of the 95 % confidence interval"
	if e.Against != "" {
		return legend + " of the difference."
	}
	return legend + "."
}

// segmentsListed is how many segments of a column a terminal shows.
const segmentsListed = 24

// Lines returns the tables for a terminal, without the warnings.
func (e *Evaluation) Lines() []string {
	lines := []string{text.Line(e.title())}
	tables := e.tables()
	for _, t := range tables {
		if len(tables) > 1 {
			t.Overall[0][0] = show.Clip(t.Task, 20)
		}
		lines = slices.Concat(lines, []string{""}, show.Columns("lrrrrrl", t.Overall))
		for _, s := range t.Segments {
			lines = slices.Concat(lines, []string{""}, show.Columns("lrrrrrr", narrowed(s.Rows[:min(len(s.Rows), 1+segmentsListed)])))
			if more := len(s.Rows) - 1 - segmentsListed; more > 0 {
				lines = append(lines, fmt.Sprintf("-o json and -o html have %d more", more))
			}
		}
	}
	return append(lines, "", e.legend())
}

// nameWidth is that of the names of segments in a terminal.
const nameWidth = 20

// narrowed shortens the names in the first column of a table. Each keeps the part where it differs from the most similar one.
func narrowed(rows [][]string) [][]string {
	const context = 6
	short := make([][]string, len(rows))
	used := map[string]int{}
	for i, row := range rows {
		name := []rune(row[0])
		alike := 0
		for k, other := range rows {
			if k != i {
				alike = max(alike, commonPrefix(name, []rune(other[0])))
			}
		}
		shown := show.Clip(row[0], nameWidth)
		if kept := commonPrefix(name, []rune(shown)); shown != row[0] && alike+context/2 >= kept {
			shown = show.Clip("..."+string(name[max(0, alike-context):]), nameWidth)
		}
		used[shown]++
		if used[shown] > 1 {
			shown = fmt.Sprintf("%s #%d", show.Clip(shown, nameWidth-4), used[shown])
		}
		short[i] = append([]string{shown}, row[1:]...)
	}
	return short
}

func commonPrefix(a, b []rune) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}
