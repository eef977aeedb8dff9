package report

import (
	"encoding/json"
	"math"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto"
)

// A week of training has a bounded number of moments, closest where the loss falls fastest.
func TestAWeekHasAFewThousandMoments(t *testing.T) {
	t.Parallel()
	begin := time.Unix(1000, 0)
	s := &proto.JobStatus{Phase: proto.Phase_PHASE_TRAINING, CreatedUnixNano: begin.UnixNano(), Loss: 0.5}
	var all []Moment
	for at := time.Duration(0); at < 7*24*time.Hour; at += time.Second {
		s.Step++
		all = AddMoment(all, s, begin.Add(at))
	}
	if n := len(all); n < 1000 || n > 5000 {
		t.Errorf("%d moments", n)
	}
	if all[1].Seconds-all[0].Seconds > 1 {
		t.Errorf("the first ones are %v and %v s in", all[0].Seconds, all[1].Seconds)
	}
}

func TestOnlyWhatIsNewIsAMoment(t *testing.T) {
	t.Parallel()
	begin := time.Unix(1000, 0)
	s := &proto.JobStatus{Phase: proto.Phase_PHASE_STARTING, CreatedUnixNano: begin.UnixNano()}
	var all []Moment
	tell := func(seconds int) { all = AddMoment(all, s, begin.Add(time.Duration(seconds)*time.Second)) }
	tell(1) // it does not train yet
	s.Phase = proto.Phase_PHASE_TRAINING
	tell(2) // no loss is known
	s.Step, s.Loss, s.Stage = 10, 0.7, "supernet"
	tell(3)
	tell(4) // the same step
	s.Stage, s.Step = "retrain", 1
	tell(5) // the loss is still the supernet's
	s.Step, s.Loss = 2, 0.8
	tell(6) // the winner's steps count from 0
	if len(all) != 2 || all[0].Seconds != 3 || all[1].Step != 2 {
		t.Errorf("moments %+v", all)
	}
}

// What is measured of fields gets rarer as a training goes on, and begins anew with the winner of a search.
func TestFieldsOfALongTrainingAreFew(t *testing.T) {
	t.Parallel()
	field := &proto.FieldStatus{Norm: 2}
	s := &proto.JobStatus{Stage: "supernet", FirstStep: 1000, Fields: []*proto.FieldStatus{field}}
	var all []FieldNorms
	for field.Step = 64; field.Step < 100e6; field.Step += 640 {
		all = AddFieldNorms(all, s)
	}
	if n := len(all); n < 50 || n > 150 || all[0].Step > 640 {
		t.Errorf("%d measures, the first at step %d", n, all[0].Step)
	}
	if text, err := json.Marshal(AddFieldNorms(nil, &proto.JobStatus{Fields: []*proto.FieldStatus{{Step: 1, Gradient: float32(math.Inf(1))}}})); err != nil {
		t.Errorf("%s: %v", text, err)
	}
	s.Stage, s.FirstStep = "retrain", field.Step
	if same := AddFieldNorms(all, s); len(same) != len(all) {
		t.Error("a measure of the supernet counts as the winner's")
	}
	field.Step += 64
	if all = AddFieldNorms(all, s); len(all) != 1 || all[0].Step != 64 {
		t.Errorf("of the winner: %+v", all)
	}
}
