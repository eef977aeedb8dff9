package profile

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/worker/report"
)

// stageOrder is the way of a lane; a stage not named here comes behind.
var stageOrder = []string{"load", "pull", "compute", "push"}

// New reads the metrics of all processes and sums them up. The profiles are in
// dir, the job has trained for so many seconds.
func New(ctx context.Context, dir string, e Endpoints, trainSeconds float64) *report.Profile {
	all, missing := e.Scrape(ctx)
	r := &report.Profile{Dir: dir, Missing: missing}
	r.Stages = stageTimes(all, "worker", trainSeconds, trainerStage)
	total := 0.0
	for _, s := range r.Stages {
		total += s.Seconds
	}
	for i := range r.Stages {
		if total > 0 {
			r.Stages[i].Share = r.Stages[i].Seconds / total
		}
	}
	r.Server = stageTimes(all, "ps", trainSeconds, serverTimer)
	return r
}

// timer says which stage a series times, and whether it is a count.
type timer func(series string) (stage string, count, ok bool)

var stageSeries = regexp.MustCompile(`^fathom_trainer_stage_seconds_(sum|count)\{.*?stage="([^"]*)"`)

// trainerStage is the timer of the workers' histogram with the label stage.
func trainerStage(series string) (stage string, count, ok bool) {
	m := stageSeries.FindStringSubmatch(series)
	if m == nil {
		return "", false, false
	}
	return m[2], m[1] == "count", true
}

// serverSeries matches every histogram of seconds and every counter of seconds of a parameter server.
var serverSeries = regexp.MustCompile(`^fathom_((?:ps|replica|fsm)(?:_[^{]*)?)_seconds_(sum|total|count)(\{.*)?$`)

// serverTimer is the timer of those but for CPU time.
func serverTimer(series string) (stage string, count, ok bool) {
	m := serverSeries.FindStringSubmatch(series)
	if m == nil || strings.Contains(m[1]+"_", "_cpu_") {
		return "", false, false
	}
	return m[1] + m[3], m[2] == "count", true
}

// stageTimes sums what t finds over the processes of a role.
func stageTimes(all []Process, role string, trainSeconds float64, t timer) []report.StageTime {
	stages, processes := map[string]*report.StageTime{}, 0
	for _, s := range all {
		if s.Role() != role {
			continue
		}
		processes++
		for series, v := range s.Series {
			name, count, ok := t(series)
			if !ok {
				continue
			}
			if stages[name] == nil {
				stages[name] = &report.StageTime{Stage: name}
			}
			if count {
				stages[name].Count += uint64(v)
			} else {
				stages[name].Seconds += v
			}
		}
	}
	place := func(name string) int {
		if i := slices.Index(stageOrder, name); i >= 0 {
			return i
		}
		return len(stageOrder)
	}
	names := slices.SortedFunc(maps.Keys(stages), func(a, b string) int {
		return cmp.Or(place(a)-place(b), strings.Compare(a, b))
	})
	sorted := []report.StageTime{}
	for _, n := range names {
		s := *stages[n]
		if trainSeconds > 0 && processes > 0 {
			s.Underway = s.Seconds / trainSeconds / float64(processes)
		}
		sorted = append(sorted, s)
	}
	return sorted
}
