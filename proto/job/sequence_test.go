package job

import (
	"testing"

	"pgregory.net/rapid"
)

// TestPartsFollowOneAnother: in every epoch the batches cover the parts in their order, none has samples of
// two, and the training stops at the end of each.
func TestPartsFollowOneAnother(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		j := &Job{Spec: Spec{Train: Train{
			Epochs:    rapid.IntRange(1, 3).Draw(t, "epochs"),
			BatchSize: rapid.IntRange(1, 50).Draw(t, "batch"),
			Lanes:     rapid.IntRange(1, 9).Draw(t, "lanes"),
			Monitor:   Monitor{PerEpoch: 1},
		}}}
		parts := rapid.SliceOfN(rapid.Int64Range(0, 200), 1, 20).Draw(t, "parts")
		parts[0]++ // one has rows
		s := j.Sequence(parts...)
		step, samples := int64(0), int64(0)
		for epoch := range int64(j.Spec.Train.Epochs) {
			next := int64(0)
			for i, rows := range parts {
				if rows == 0 {
					continue
				}
				if lo, hi := s.Part(i + 1); lo != next || hi != next+rows {
					t.Fatalf("part %d has rows [%d, %d), want [%d, %d)", i+1, lo, hi, next, next+rows)
				}
				end := s.Stop(step)
				for step < end {
					step++
					if e, part := s.Place(step); e != epoch+1 || part != i+1 {
						t.Fatalf("step %d is of epoch %d part %d, want %d and %d", step, e, part, epoch+1, i+1)
					}
					first := next
					for lane := range j.Spec.Train.Lanes {
						_, lo, hi, batch := s.Lane(step, lane)
						if lo != next || hi < lo || hi > first+batch {
							t.Fatalf("step %d lane %d: [%d, %d) behind %d", step, lane, lo, hi, next)
						}
						next = hi
					}
					if samples += next - first; s.Samples(step) != samples {
						t.Fatalf("%d samples up to step %d, want %d", s.Samples(step), step, samples)
					}
				}
				if _, hi := s.Part(i + 1); next != hi {
					t.Fatalf("stop at row %d of part %d, which ends at %d", next, i+1, hi)
				}
			}
		}
		if step != s.Steps() {
			t.Fatalf("%d steps, want %d", s.Steps(), step)
		}
	})
}
