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
const priorWeight = 0.5

// NewFormula returns the formula of a statistic, given the tally of all records.
func NewFormula(kind string, all Tally) Formula {
	records := all.Negatives + all.Positives
	rate := (all.Positives + 0.5) / (records + 1)
	return Formula{kind: kind, prior: Tally{priorWeight / rate, priorWeight / (1 - rate)}, lnRecords: max(1, kernel.Ln(1+records))}
}

// statisticRows is the number of rows of a field with a statistic.
func statisticRows(string) int { return 1 }

// Add adds scale times the weights of a value to dst, which has one element for each row.
func (f *Formula) Add(dst []float32, value Tally, scale float32) {
	var x float64
	if f.kind == Count {
		x = kernel.Ln(1+value.Negatives+value.Positives) / f.lnRecords
	} else { // the smoothed log odds of the value, minus those of the base rate
		x = kernel.Ln((1 + value.Positives/f.prior.Positives) / (1 + value.Negatives/f.prior.Negatives))
	}
	dst[0] += float32(scale * float32(x))
}
