package job

import (
	"cmp"

	"github.com/fathom-train/fathom/compute/random"
)

// autoSample is the setting that bounds the evaluations by which a training is only steered.
const autoSample = "train.monitor.records"

const (
	// sampleMost is enough to compare two models on the same records, and to fit a calibration.
	sampleMost = 2_000_000
	// sampleBudget is what all validations score together, as long as each keeps sampleLeast records.
	sampleBudget, sampleLeast = 16_000_000, 100_000
	// HeldOutMax is about the most records that fathom init holds out for one split.
	HeldOutMax = 10_000_000
)

var sampleRule = defaultRule{autoSample,
	cases{{"The validation split has more records than this, or an update with a random holdout and a final stage has.",
		"16 million divided by the number of validations, from 100,000 to 2 million"}},
	"Training stands still during a validation, so its time must not grow with the data.",
	func(r resolver) any {
		validations := int64(max(1, r.Train.Epochs*r.Train.Monitor.PerEpoch))
		sample := min(max(sampleLeast, sampleBudget/validations), sampleMost)
		scored := cmp.Or(r.Valid, r.Data.ExpectedRecords("valid", r.Records))
		if r.is(kindWarm) && r.Train.FinalStage != nil && r.Data.Holdout.Random() { // its level is fitted on the training records
			scored = max(scored, r.Records)
		}
		return only(scored > sample, sample)
	}}

// ExpectedRecords is about the size of the split valid or test, beside so many training records. Where the job does not tell,
// it is what fathom init would hold out.
func (d *Data) ExpectedRecords(split string, train int64) int64 {
	var generated int64
	var share float64
	if s := d.Synthetic; s != nil {
		generated = map[string]int64{"valid": s.ValidRows, "test": s.TestRows}[split]
	}
	if h := d.Holdout; h != nil {
		share = map[string]float64{"valid": h.Valid + h.Newest, "test": h.Test}[split] / (1 - h.Valid - h.Newest - h.Test)
	}
	switch {
	case !d.Has(split) || d.Events != nil:
		return 0
	case generated > 0:
		return generated
	case share > 0 && share < 1e3: // the job may not have been checked yet
		return int64(share * float64(train))
	}
	return min(train/8, HeldOutMax)
}

// SampledBlocks returns the ascending numbers of the evaluation blocks that stand for so many records, or nil if all of them
// are scored. One block is drawn from each of equal stretches, so that the sample covers sorted records evenly and does not
// follow a cycle in them.
func (m Monitor) SampledBlocks(records int64) []uint64 {
	if m.Records <= 0 || records <= m.Records {
		return nil
	}
	all := uint64((records + EvaluationBlockRows - 1) / EvaluationBlockRows)
	sample := make([]uint64, max(1, m.Records/EvaluationBlockRows))
	n := uint64(len(sample))
	for i := range n {
		lo := i * all / n
		hi := (i + 1) * all / n
		sample[i] = lo + random.Word(all, i)%(hi-lo)
	}
	return sample
}
