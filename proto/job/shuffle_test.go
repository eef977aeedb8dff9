package job

import (
	"slices"
	"testing"
)

func TestAJobKeepsTheSampleOrderThatItBeganWith(t *testing.T) {
	j, err := Parse("job.yaml", []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: a}, spec: {data: {format: csv, train: [a.csv], fields: [{name: a}]}}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	small, large := j.ForRows(DefaultShuffleWindowRows), j.ForRows(DefaultShuffleWindowRows+1)
	if !j.SharesData() || small.Spec.Data.ShuffleVersion != 0 || small.SharesData() || large.Spec.Data.ShuffleVersion != ShuffleByLane || !large.SharesData() {
		t.Errorf("versions %d and %d", small.Spec.Data.ShuffleVersion, large.Spec.Data.ShuffleVersion)
	}
	// What an earlier release has stored, before and after it counted the rows.
	waiting := j.apart()
	waiting.Spec.Auto = slices.DeleteFunc(slices.Clone(j.Spec.Auto), func(path string) bool { return path == autoShuffle })
	for _, stored := range []*Job{waiting, waiting.ForRows(10 * DefaultShuffleWindowRows), large} {
		again := j.AsSubmitted(stored)
		if again.Digest() != stored.Digest() || !SameModel(j, stored) || again.SharesData() != (stored == large) {
			t.Errorf("the file of a job with version %d is another job now, with version %d", stored.Spec.Data.ShuffleVersion, again.Spec.Data.ShuffleVersion)
		}
	}
}
