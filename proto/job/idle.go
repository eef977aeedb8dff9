package job

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/text/show"
)

// Idle says which workers and servers of a job would have nothing to do, and what to change. records are those of the
// training split, or 0 if they are not known.
func (j *Job) Idle(records int64) (warnings []string) {
	k := j.Spec.Cluster
	if s := j.Spec.Data.Synthetic; s != nil {
		records = s.TrainRows
	}
	lanes, known := j.Spec.Train.Lanes, records > 0
	if slices.Contains(j.Spec.Auto, autoLanes) {
		if !known {
			records = mostLanesRows + 1
		}
		lanes = j.lanesFor(records)
	} else {
		known = true
	}
	switch {
	case k.Workers > lanes:
		warnings = append(warnings, fmt.Sprintf("%d of the %d workers would idle during training, because a step has %s: "+
			"use fewer workers, or raise spec.train.lanes, which changes the model", k.Workers-lanes, k.Workers, lanesText(lanes, known)))
	case !known && k.Workers > leastLanes:
		above := int64(mostLanesRows)
		for n := mostLanes / 2; n >= k.Workers; n /= 2 {
			above /= 2
		}
		warnings = append(warnings, fmt.Sprintf("some of the %d workers would idle during training unless there are more than %s training records, "+
			"because the default of spec.train.lanes follows from their number: --train-rows tells it", k.Workers, show.Grouped(above)))
	}
	if used := k.Shards * k.Replicas; used < k.PS {
		warnings = append(warnings, fmt.Sprintf("%d of the %d servers would idle, because spec.cluster.shards times replicas is only %d: "+
			"use fewer servers, or more shards, which fathom reshard can give a running job", k.PS-used, k.PS, used))
	}
	return warnings
}

func lanesText(lanes int, known bool) string {
	switch {
	case !known:
		return fmt.Sprintf("at most %d lanes", lanes)
	case lanes == 1:
		return "one lane"
	}
	return fmt.Sprintf("%d lanes", lanes)
}
