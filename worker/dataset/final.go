package dataset

import (
	"context"

	"github.com/fathom-train/fathom/proto/job"
)

// TrainOnHeldOut makes the records of a job's final stage the training split, for good. Nothing may be read meanwhile.
func (s *Set) TrainOnHeldOut(ctx context.Context, j *job.Job) error {
	if j.Spec.Data.Events != nil { // see job.Data.Records
		return s.trainOn(ctx, j.Spec.Data, "test")
	}
	return s.trainOn(ctx, j.Spec.Data, j.FinalSplits()...)
}

// ReadFinalStageAhead calls TrainOnHeldOut. If those records are one shuffle window, every lane needs all of them for its first
// step, so it decodes them if the cache has room.
func (s *Set) ReadFinalStageAhead(ctx context.Context, j *job.Job) error {
	if err := s.TrainOnHeldOut(ctx, j); err != nil || s.final == nil || s.final.Rows() > s.windowRows || s.final.bytes > s.cache.capacity {
		return err
	}
	_, err := s.cache.getAll(ctx, s.final.units)
	return err
}

func (s *Set) trainOn(ctx context.Context, d job.Data, splits ...string) error {
	if s.final != nil {
		return nil
	}
	all := &Split{set: s, name: "held-out records"}
	for _, name := range splits {
		if p := s.splits[name]; p != nil {
			all.units = append(all.units, p.units...)
		}
	}
	if len(all.units) == 0 {
		return nil
	}
	all.finish()
	if s.items != nil {
		if _, _, err := s.countItems(ctx, all, d); err != nil {
			return err
		}
	}
	s.final = all
	return nil
}
