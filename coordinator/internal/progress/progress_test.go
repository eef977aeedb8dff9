package progress

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"github.com/fathom-train/fathom/proto"
)

// Workers report measures in any order, and those of a job before this one may be of other fields.
func TestFieldsHaveTheNewestMeasures(t *testing.T) {
	t.Parallel()
	var m Meter
	for _, step := range []uint64{64, 128, 2} {
		m.NoteFields(&proto.FieldMeasures{Step: step, Norms: []float32{float32(step), 1}, Gradients: []float32{2, 3}})
	}
	m.NoteFields(nil)
	fields := []*proto.FieldStatus{{Name: "user", Values: 7}, {Name: "item"}}
	m.AddTo(fields)
	want := []*proto.FieldStatus{{Name: "user", Values: 7, Step: 128, Norm: 128, Gradient: 2}, {Name: "item", Step: 128, Norm: 1, Gradient: 3}}
	if diff := cmp.Diff(want, fields, protocmp.Transform()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	other := []*proto.FieldStatus{{Name: "user"}}
	if m.AddTo(other); other[0].GetStep() != 0 {
		t.Errorf("measures of two fields for one: %v", other)
	}
}

func TestSpeedFollowsTheWindowAndStalls(t *testing.T) {
	var m Meter
	now := time.Unix(1000, 0)
	m.Restart()
	m.NoteSamples(now, 0)
	if m.Rate(now) != 0 {
		t.Error("a speed without a step")
	}
	for i := range 40 { // 100 samples a second for 20 s, then 200
		now = now.Add(time.Second)
		m.NoteSamples(now, uint64(100*(i+1)+100*max(0, i-19)))
	}
	if got := m.Rate(now); got != 200 {
		t.Errorf("speed %g, want that of the last seconds, 200", got)
	}
	fast := m.Rate(now)
	now = now.Add(time.Minute)
	m.NoteSamples(now, m.done[len(m.done)-1].samples)
	if got := m.Rate(now); got >= fast/5 {
		t.Errorf("speed %g after a minute without a step", got)
	}
	for i := range 3 * pointsMax {
		m.NoteSamples(now, uint64(1e6+i))
	}
	if len(m.done) > pointsMax {
		t.Errorf("%d points are kept", len(m.done))
	}
}

func TestLossIsTheMeanOfWhatWasReportedLately(t *testing.T) {
	var m Meter
	now := time.Unix(1000, 0)
	report := func(known bool, sum float64, samples uint64) {
		m.NoteLanes(now, "w", &proto.WorkerReport{Lanes: []*proto.LaneReport{
			{Lane: 0, LossSum: sum, Samples: samples}, {Lane: 9, LossSum: 1e9, Samples: 1}}}, known, 2)
	}
	check := func(want float64) {
		t.Helper()
		if m.last != want {
			t.Errorf("loss %g, want %g", m.last, want)
		}
	}
	report(false, 700, 100) // made before this leader: not known when
	check(0)
	report(true, 710, 110)
	check(1)
	report(true, 710, 110)
	check(1)
	report(true, 740, 120)
	check(2)
	now = now.Add(lossWindow + time.Second)
	report(true, 745, 130)
	check(0.5)
	report(false, 3, 1) // the worker was restarted
	check(0.5)
	report(true, 7, 2)
	check((5 + 4) / 11.0)
	for i := range 2 * pointsMax {
		report(true, float64(10+i), uint64(10+i))
	}
	if len(m.loss) > pointsMax {
		t.Errorf("%d points are kept", len(m.loss))
	}
}
