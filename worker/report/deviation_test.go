package report

import (
	"math"
	"testing"
)

// The example of Hanley and McNeil (1982): an area of 0.893 from 51 abnormal and 58 normal images.
func TestDeviationOfAnAUC(t *testing.T) {
	t.Parallel()
	q := Quality{AUC: 0.893, Samples: 109}
	if q.Deviation() != 0 || q.withDeviation() != "0.8930" {
		t.Errorf("without labels %v, %s", q.Deviation(), q.withDeviation())
	}
	q.Calibrate(0.5, 51.0/109)
	if d := q.Deviation(); math.Abs(d-0.0325) > 0.0001 {
		t.Errorf("%v, want 0.0325", d)
	}
	if text := q.withDeviation(); text != "0.89 ± 0.03" {
		t.Error(text)
	}
	q.Calibrate(0.5, 1)
	if q.Deviation() != 0 {
		t.Error("one label has a deviation")
	}
}
