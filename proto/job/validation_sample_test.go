package job

import (
	"slices"
	"testing"
)

const sampledJob = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: job}, spec: {defaults: 2,
data: {format: csv, train: [train.csv], valid: [valid.csv], fields: [{name: a}, {name: b}]}, model: {name: lr}}}`

func TestValidationsTogetherHaveACeiling(t *testing.T) {
	open, err := Parse("/job.yaml", []byte(sampledJob), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, train := range []int64{1000, 100_000, 1_000_000, 10_000_000, 4_000_000_000} {
		for _, valid := range []int64{1000, 500_000, 1_250_000, 4_000_000, 400_000_000} {
			settled := open.Resolve(Facts{Records: train, Valid: valid, Positives: 0.5})
			m := settled.Spec.Train.Monitor
			validations := int64(settled.Spec.Train.Epochs * m.PerEpoch)
			each := valid
			if blocks := m.SampledBlocks(valid); blocks != nil {
				each = int64(len(blocks)) * EvaluationBlockRows
			}
			if each > 2_000_000 || validations*each > 16_000_000 {
				t.Errorf("%d and %d records: %d validations of %d", train, valid, validations, each)
			}
			if below := valid <= 2_000_000 && validations*valid <= 16_000_000; below != (m.Records == 0) {
				t.Errorf("%d and %d records: monitor.records is %d", train, valid, m.Records)
			}
		}
	}
}

func TestAJobThatHasBegunKeepsItsWholeValidations(t *testing.T) {
	file, err := Parse("/job.yaml", []byte(sampledJob), nil)
	if err != nil {
		t.Fatal(err)
	}
	queued := file.without(autoSample) // as an earlier release has read the file
	begun := queued.Resolve(Facts{Records: 40_000_000, Valid: 4_000_000, Positives: 0.5})
	if n := file.Like(begun).Spec.Train.Monitor.Records; n != 0 || !SameModel(file, begun) || !SameModel(file, queued) {
		t.Errorf("the file is another job now, with monitor.records %d", n)
	}
}

func TestTheSampleCoversTheSplit(t *testing.T) {
	for _, records := range []int64{2_000_001, 4_000_000, 400_000_000} {
		blocks := Monitor{Records: 2_000_000}.SampledBlocks(records)
		last := uint64((records - 1) / EvaluationBlockRows)
		different := len(slices.Compact(slices.Clone(blocks)))
		if different != 122 || !slices.IsSorted(blocks) || blocks[0] > last/100 || blocks[121] < last-last/100 || blocks[121] > last {
			t.Errorf("%d records: %v", records, blocks)
		}
	}
}
