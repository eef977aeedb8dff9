package report

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
)

// comparison is several runs over one another. The tables have a column for every run.
type comparison struct {
	Curves   []*plot
	Scores   [][]string
	Settings [][]string // in which they differ
}

// compare draws the last stage of every run.
func compare(runs []*Run) *comparison {
	var loss, headline, valid lines
	metric := runs[0].Result.Headline()
	for i, r := range runs {
		name := fmt.Sprintf("%d %s", i+1, r.Result.Job)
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
	c := &comparison{Scores: comparedScores(runs), Settings: comparedSettings(runs)}
	for _, p := range []*plot{loss.plot("loss", "Training loss"), valid.plot("valid-loss", "Log loss on the validation split"), headline.plot("valid-"+metric, MetricTitle(metric)+" on the validation split")} {
		if p != nil {
			c.Curves = append(c.Curves, p)
		}
	}
	return c
}

func comparedScores(runs []*Run) [][]string {
	metric := runs[0].Result.Headline()
	rows := [][]string{{"run", "valid " + metric, "test " + metric, "valid log loss", "test log loss", "steps", "samples/s", "model"}}
	for i, r := range runs {
		row := []string{fmt.Sprintf("%d %s", i+1, r.Result.Job)}
		for _, of := range []func(Quality) string{func(q Quality) string { return q.Cell(metric) }, lossCell} {
			for _, split := range []string{"valid", "test"} {
				text := "-"
				if q, ok := r.Result.Delivered()[split]; ok {
					text = of(q)
				}
				row = append(row, text)
			}
		}
		rows = append(rows, append(row, show.Grouped(r.Result.Steps), show.Rate(r.Result.SamplesPerSecond), show.Clip(r.Result.ModelHash, 9)))
	}
	return rows
}

// lossCell writes the log loss. The lists of a recommender have none.
func lossCell(q Quality) string {
	if q.LogLoss == 0 {
		return "-"
	}
	return fmt.Sprintf("%.4f", q.LogLoss)
}

// comparedSettings are the fields of the jobs that are not the same in all, with the value of each.
func comparedSettings(runs []*Run) [][]string {
	var jobs []*job.Job
	for _, r := range runs {
		j, err := job.FromJSON(r.Spec)
		if err != nil {
			return nil // of another version: its settings cannot be told
		}
		jobs = append(jobs, j)
	}
	rows := [][]string{{"setting"}}
	for i := range jobs {
		rows[0] = append(rows[0], fmt.Sprint(i+1))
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
		return nil
	}
	return rows
}
