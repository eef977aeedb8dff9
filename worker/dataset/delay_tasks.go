package dataset

import (
	"context"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
)

const (
	// labelsSampled is about how many records tell which labels are late.
	labelsSampled = 1 << 18
	// The newest records of a prompt task have at least promptShare of the usual rate, and surely surePromptShare.
	promptShare, surePromptShare = 0.85, 0.7
)

// promptTasks returns the tasks whose labels need not wait in a window. Unless the job names the late ones, a first job
// finds them in its data, and updates inherit them.
func promptTasks(ctx context.Context, d job.Data, w job.DelayWindow) (prompt []string, err error) {
	late := d.LabelDelay.Tasks
	switch {
	case len(d.Tasks) < 2:
		return nil, nil
	case len(late) > 0:
	case w.Of != "":
		return w.Prompt, nil
	default:
		if late, err = findLateTasks(ctx, d, w); err != nil {
			return nil, err
		}
	}
	for _, t := range d.Tasks {
		if !slices.Contains(late, t.Name) && (t.Given == "" || slices.Contains(prompt, t.Given)) {
			prompt = append(prompt, t.Name)
		}
	}
	return prompt, nil
}

// findLateTasks returns all tasks but the binary ones whose newest labels are clearly complete. Waiting is the safe choice, and the
// delay is meant for some task, so the one with the least evidence waits in any case.
func findLateTasks(ctx context.Context, d job.Data, w job.DelayWindow) (late []string, err error) {
	columns := []string{d.LabelDelay.Column}
	for _, t := range d.Tasks {
		columns = append(columns, t.WithDefaults().Column)
	}
	rows, err := Inventory{}.sampleRows(ctx, d, columns, labelsSampled)
	if err != nil {
		return nil, err
	}
	var old, young [][]string
	youngFrom := w.PromptUntil - int64(d.LabelDelay.Days*24*60*60/3) // late labels are rarest there
	for _, row := range rows {
		switch at, ok := encode.RecordTime([]byte(row[0]), d.DateOrder); {
		case ok && at < w.Until:
			old = append(old, row[1:])
		case ok && at >= youngFrom:
			young = append(young, row[1:])
		}
	}
	sure := make([]float64, len(d.Tasks))
	for k, t := range d.Tasks {
		if t.WithDefaults().Type == model.Binary {
			sure[k] = sureShare(old, young, k)
		}
	}
	for k, t := range d.Tasks {
		if sure[k] < surePromptShare || sure[k] == slices.Min(sure) {
			late = append(late, t.Name)
		}
	}
	return late, nil
}

// sureShare returns the share of its usual rate that either label of a column surely has among the young rows, or 0 if one has
// fallen. It needs no reading of the labels: one of them is the most frequent text of the young rows.
func sureShare(old, young [][]string, column int) float64 {
	counts, usual := map[string]float64{}, ""
	for _, row := range young {
		if counts[row[column]]++; counts[row[column]] > counts[usual] {
			usual = row[column]
		}
	}
	var before float64
	for _, row := range old {
		if row[column] == usual {
			before++
		}
	}
	youngRows, oldRows := float64(len(young)), float64(len(old))
	least := func(now, was float64) float64 {
		share := (now / youngRows) / (was / oldRows)
		if now == 0 || was == 0 || share < promptShare {
			return 0
		}
		return share * (1 - float64(2*math.Sqrt(1/now+1/was)))
	}
	return min(least(counts[usual], before), least(youngRows-counts[usual], oldRows-before))
}
