package report

import (
	"fmt"
	"strings"

	"github.com/fathom-train/fathom/proto/text/show"
)

// Profile says where the time of a run went.
type Profile struct {
	// Dir holds the processes' pprof files.
	Dir string `json:"dir"`
	// Stages are those of a lane's way through a worker, waiting included. They
	// overlap: while one lane is computed, others are loaded, pulled and pushed.
	Stages []StageTime `json:"stages"`
	// Server lists whatever the parameter servers time, summed over them. These
	// overlap, and some contain others.
	Server []StageTime `json:"server"`
	// Missing names the processes whose metrics could not be read.
	Missing []string `json:"missing,omitempty"`
}

// StageTime is the time spent in one stage, summed over the processes of a role.
type StageTime struct {
	Stage string `json:"stage"`
	// Count is how many times it was passed; 0 when it is not counted.
	Count   uint64  `json:"count"`
	Seconds float64 `json:"seconds"`
	// Share is of the time of all stages of a lane (only for workers).
	Share float64 `json:"share,omitempty"`
	// Underway is how many lanes a worker had in the stage on average over the
	// training: Seconds per process and second of training.
	Underway float64 `json:"underway"`
}

// Lines shows the report to people; a nil one has none.
func (r *Profile) Lines() []string {
	if r == nil {
		return nil
	}
	rows := [][]string{{"stage of a lane", "lanes", "mean ms", "share", "under way"}}
	for _, s := range r.Stages {
		rows = append(rows, []string{s.Stage, show.Grouped(s.Count), s.mean(), fmt.Sprintf("%.0f%%", 100*s.Share), fmt.Sprintf("%.2f", s.Underway)})
	}
	lines := append([]string{""}, show.Columns("lrrrr", rows)...)
	rows = [][]string{{"on the servers", "times", "mean ms", "seconds", "under way"}}
	for _, s := range r.Server {
		count := "-"
		if s.Count > 0 {
			count = show.Grouped(s.Count)
		}
		rows = append(rows, []string{s.Stage, count, s.mean(), fmt.Sprintf("%.1f", s.Seconds), fmt.Sprintf("%.2f", s.Underway)})
	}
	lines = append(append(lines, ""), show.Columns("lrrrr", rows)...)
	if len(r.Missing) > 0 {
		lines = append(lines, "without those of "+strings.Join(r.Missing, ", ")+", which did not answer")
	}
	return append(lines, "pprof files are in "+r.Dir)
}

func (s StageTime) mean() string {
	if s.Count == 0 {
		return "-"
	}
	return fmt.Sprintf("%.2f", 1000*s.Seconds/float64(s.Count))
}
