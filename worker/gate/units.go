package gate

import (
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/change"
	"github.com/fathom-train/fathom/worker/report"
)

// A number in another unit, such as a price in cents, leaves the bins or the scale that the model has fitted. So does a counter, or a
// temperature in the log's first winter, but those move gradually. A period therefore fails only if its numbers have also jumped.

// setQuartiles measures the size of the numbers of each numeric field and dense input, and notes those that have left their fit.
func (m *measured) setQuartiles(raw []*dataset.Batch, d job.Data) {
	m.Quartiles, m.misfits = map[string][2]float64{}, map[string]string{}
	for _, c := range dataset.NumberChecks(d, nil) {
		numbers := slices.DeleteFunc(c.InSample(raw), func(x float32) bool { return x != x })
		quartiles, ok := change.Quartiles(numbers, leastSizes)
		if !ok {
			continue
		}
		if isLogarithm(d, c.Name) {
			quartiles = [2]float64{kernel.Exp64(quartiles[0]) - 1, kernel.Exp64(quartiles[1]) - 1}
		}
		m.Quartiles[c.Name] = quartiles
		if how := c.Misfit(numbers); how != "" {
			m.misfits[c.Name] = how
		}
	}
}

// isLogarithm reports whether a raw sample has the logarithm of a field or a dense input.
func isLogarithm(d job.Data, name string) bool {
	for _, in := range d.Dense {
		if in.Name == name {
			return in.Transform == "log"
		}
	}
	return slices.ContainsFunc(d.Fields, func(f job.Field) bool { return f.Name == name && f.Transform == "log" })
}

// jump fails a number that has left its fit, if it has also jumped.
func (c checks) jump(m *measured, h history, field string) {
	quartile := func(i int) func(report.FileStats) (float64, bool) {
		return func(f report.FileStats) (float64, bool) {
			both, ok := f.Quartiles[field]
			return both[i], ok
		}
	}
	least, _, ok := h.extremes(quartile(0))
	_, most, _ := h.extremes(quartile(1))
	now, lo, hi := m.Quartiles[field], least.Quartiles[field][0], most.Quartiles[field][1]
	if ok && change.Jumped(now, [2]float64{lo, hi}) {
		c.fail(report.GateFailure{Check: job.CheckUnknown, File: m.Name, Field: field},
			"%s may have another unit: its typical size is %.4g to %.4g, and was %.4g to %.4g on recent days; %s", c.called(field), now[0], now[1], lo, hi, m.misfits[field])
	}
}
