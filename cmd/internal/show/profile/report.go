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
	r.Stages = stageTimes(all, "worker", trainSeconds, stagesOf("fathom_trainer_stage_seconds"))
	total := 0.0
	for _, s := range r.Stages {
		total += s.Seconds
	}
	for i := range r.Stages {
		if total > 0 {
			r.Stages[i].Share = r.Stages[i].Seconds / total
		}
	}
	r.Server = stageTimes(all, "ps", trainSeconds, timersOf("fathom_ps_", "fathom_replica_", "fathom_fsm_"))
	return r
}

// timer says which stage a series times, and whether it is a count.
type timer func(series string) (stage string, count, ok bool)

// stagesOf finds the stages of one histogram with the label stage.
func stagesOf(histogram string) timer {
	label := regexp.MustCompile(`stage="([^"]*)"`)
	return func(series string) (string, bool, bool) {
		name, labels := split(series)
		m := label.FindStringSubmatch(labels)
		if m == nil || name != histogram+"_sum" && name != histogram+"_count" {
			return "", false, false
		}
		return m[1], name == histogram+"_count", true
	}
}

// timersOf finds every histogram of seconds and every counter of seconds whose
// name begins with one of the prefixes; CPU time is none of them.
func timersOf(prefixes ...string) timer {
	return func(series string) (string, bool, bool) {
		name, labels := split(series)
		if !slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) }) ||
			strings.Contains(name, "_cpu_") {
			return "", false, false
		}
		for _, end := range []string{"_seconds_sum", "_seconds_total", "_seconds_count"} {
			if stage, ok := strings.CutSuffix(name, end); ok {
				return strings.TrimPrefix(stage, "fathom_") + labels, end == "_seconds_count", true
			}
		}
		return "", false, false
	}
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
