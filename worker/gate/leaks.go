package gate

import (
	"maps"
	"math"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/leak"
	"github.com/fathom-train/fathom/worker/report"
)

// setInputs notes what the inputs say about the labels of each task.
func (m *measured) setInputs(byTask map[string]leak.Measured) {
	m.inputs, m.Explained = byTask, map[string]map[string]float64{}
	for task, inputs := range byTask {
		m.Explained[task] = map[string]float64{}
		for field, e := range inputs.Explained {
			m.Explained[task][field] = math.Round(1e4*e.Share) / 1e4 // verdicts are stored, with thousands of fields
		}
	}
}

// leaks fails a field that explains far more of a label than on any recent day, as when a pipeline begins to compute it after the
// outcome. The model's own scores cannot show that, because they improve.
func (c checks) leaks(m *measured, h history) {
	for _, c.task = range slices.Sorted(maps.Keys(m.inputs)) {
		if c.task != "" && m.Task(c.task).Labels == 0 { // its labels are not complete yet
			continue
		}
		explained := m.inputs[c.task].Explained
		for _, field := range slices.Sorted(maps.Keys(explained)) {
			_, most, ok := h.extremes(func(f report.FileStats) (float64, bool) {
				share, ok := f.Explained[c.task][field]
				return share, ok
			})
			if was := most.Explained[c.task][field]; ok && explained[field].FarAbove(was) {
				c.fail(report.GateFailure{Check: job.CheckLeak, File: m.Name, Field: field},
					"%s explains %s of its labels, and at most %s on recent days, so it may be a leak: check that it is not computed after the outcome",
					c.called(field), show.Percent(explained[field].Share), show.Percent(was))
			}
		}
	}
}
