package report

import (
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
)

// comparison is several runs over one another. The tables have a column for every run.
type comparison struct {
	Curves   []*plot
	Scores   [][]string
	Settings [][]string // in which they differ
	Unknown  []string   // the runs without settings
}

// compare draws the last stage of every run.
func compare(runs []*Run) *comparison {
	var loss, headline, valid lines
	metric := runs[0].Result.Headline()
	for _, r := range runs {
		name := r.name()
		if r.Result.shrunk() { // the table has the scores of the exported model
			name += ", " + FullModel
		}
		stage := ""
		if n := len(r.Moments); n > 0 {
			stage = r.Moments[n-1].Stage
		}
		for _, m := range r.Moments {
			if m.Stage == stage {
				loss.add("", name, point{X: float64(m.Step), Y: m.Loss, Bare: true, Title: fmt.Sprintf("%s, step %s: training loss %.4f", name, show.Grouped(m.Step), m.Loss)})
			}
		}
		for _, s := range r.Scores {
			if s.Split != "valid" || s.Calibrated || s.Stage != stage {
				continue
			}
			title := fmt.Sprintf("%s, step %s: %s", name, show.Grouped(s.Version), s.Title())
			valid.add("", name, point{X: float64(s.Version), Y: s.LogLoss, Title: title, Mark: s.Best})
			if own, v := s.Headline(); own == metric && v.Defined() {
				headline.add("", name, point{X: float64(s.Version), Y: float64(v), Title: title, Mark: s.Best})
			}
		}
	}
	c := &comparison{Scores: comparedScores(runs)}
	c.Settings, c.Unknown = comparedSettings(runs)
	for _, p := range []*plot{loss.plot("loss", "Training loss"), valid.plot("valid-loss", "Log loss on the validation split"), headline.plot("valid-"+metric, MetricTitle(metric)+" on the validation split")} {
		if p != nil {
			c.Curves = append(c.Curves, p)
		}
	}
	return c
}

func comparedScores(runs []*Run) [][]string {
	metric := runs[0].Result.Headline()
	rows := [][]string{{"run", "valid " + metric, "test " + metric, "valid log loss", "test log loss", "size", "steps", "samples/s", "model"}}
	judged, best := bestRuns(runs, metric)
	for _, r := range runs {
		row := []string{r.name()}
		if slices.Contains(best, r) {
			row[0] += " (best " + judged + " " + MetricTitle(metric) + ")"
		}
		for _, of := range []func(Quality) string{func(q Quality) string { return q.Cell(metric) }, lossCell} {
			for _, split := range []string{"valid", "test"} {
				text := "-"
				if q, ok := r.Result.Delivered()[split]; ok {
					text = of(q)
				}
				row = append(row, text)
			}
		}
		rows = append(rows, append(row, r.Result.ExportedSize(), show.Grouped(r.Result.Steps), show.Rate(r.Result.SamplesPerSecond), show.Clip(r.Result.ModelHash, 9)))
	}
	return rows
}

// bestRuns returns the finished runs with the best score. The test split judges only if fewer than two runs have a validation.
func bestRuns(runs []*Run, metric string) (split string, best []*Run) {
	m, _ := eval.MetricNamed(metric) // a headline is a known metric
	for _, split := range []string{"valid", "test"} {
		scores, top := map[*Run]Measure{}, Measure(math.Inf(-1))
		for _, r := range runs {
			q, scored := r.Result.Delivered()[split]
			if own, v := q.Headline(); scored && own == metric && v.Defined() && r.state == nil {
				if m.Less {
					v = -v
				}
				scores[r], top = v, max(top, v)
			}
		}
		if len(scores) > 1 {
			return split, slices.DeleteFunc(slices.Clone(runs), func(r *Run) bool {
				v, scored := scores[r]
				return !scored || v < top
			})
		}
	}
	return "", nil
}

// lossCell writes the log loss. The lists of a recommender have none.
func lossCell(q Quality) string {
	if q.LogLoss == 0 {
		return "-"
	}
	return fmt.Sprintf("%.4f", q.LogLoss)
}

// comparedSettings are the fields of the jobs that are not the same in all, with the value of each. unknown names the runs
// whose settings were not kept, or are of another version.
func comparedSettings(runs []*Run) (rows [][]string, unknown []string) {
	var jobs []*job.Job
	rows = [][]string{{"setting"}}
	for _, r := range runs {
		if j, err := job.FromJSON(r.Spec); err != nil {
			unknown = append(unknown, r.name())
		} else {
			jobs, rows[0] = append(jobs, j), append(rows[0], r.name())
		}
	}
	if len(jobs) == 0 {
		return nil, unknown
	}
	for i, other := range jobs[1:] {
		for _, d := range job.Differences(jobs[0], other) {
			if d.Path == "spec.checkpoint.dir" {
				continue // every run has its own
			}
			at := slices.IndexFunc(rows, func(row []string) bool { return row[0] == d.Path })
			if at < 0 {
				at = len(rows)
				row := append([]string{d.Path}, slices.Repeat([]string{d.Before}, len(jobs))...)
				rows = append(rows, row)
			}
			rows[at][i+2] = d.After
		}
	}
	if len(rows) == 1 {
		return nil, unknown
	}
	return rows, unknown
}
