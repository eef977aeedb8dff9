package embedding

import "github.com/fathom-train/fathom/compute/kernel"

// The statistics that a field can have in the place of its value.
const (
	Count  = "count"
	Target = "target"
)

// Tally is a number of training records, by label.
type Tally struct{ Negatives, Positives float64 }

// Formula turns the tally of a value into the weights of the rows of a field with a statistic.
// Training, scoring and the ONNX export all take them from here.
type Formula struct {
	kind string
	// prior is the records at the base rate that are added to those of every value.
	prior Tally
	// lnRecords is ln(1 + all records), and at least 1.
	lnRecords float64
}

// priorWeight is the Fisher information of the prior about the log odds: the same at every base rate.
const priorWeight = 0.3

// NewFormula returns the formula of a statistic, given the tally of all records.
func NewFormula(kind string, all Tally) Formula {
	records := all.Negatives + all.Positives
	rate := (all.Positives + 0.5) / (records + 1)
	return Formula{kind: kind, prior: Tally{priorWeight / rate, priorWeight / (1 - rate)}, lnRecords: max(1, kernel.Ln(1+records))}
}

// statisticRows is the number of rows of a field with a statistic, for each of so many counters.
func statisticRows(kind string, counters int) int {
	switch {
	case kind == Count:
		return 1
	case counters > 1: // the others would be the same for all
		return 2
	}
	return 4
}

// Add adds scale times the weights of a value to dst, which has one element for each row.
func (f *Formula) Add(dst []float32, value Tally, scale float32) {
	records := value.Negatives + value.Positives
	if f.kind == Count {
		dst[0] += float32(scale * float32(kernel.Ln(1+records)/f.lnRecords))
		return
	}
	// The smoothed log odds of the value minus those of the base rate, if each record counts so many times.
	odds := func(times float64) float64 {
		return kernel.Ln((1 + float64(times*value.Positives)/f.prior.Positives) / (1 + float64(times*value.Negatives)/f.prior.Negatives))
	}
	// How far a rate can be trusted differs from field to field. The model learns that from two smoothings and the count.
	all := [...]float64{odds(1), odds(8) / 2, records / (records + 1), kernel.Ln(1+records) / 4}
	for i, x := range all[:min(len(dst), len(all))] {
		dst[i] += float32(scale * float32(x))
	}
}
