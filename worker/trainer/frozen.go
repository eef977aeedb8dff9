package trainer

import (
	"context"
	"slices"
)

// unchanged reports whether a dense tensor is the same at two versions.
type unchanged func(id int, from, to uint64) bool

// frozenLayers tells the tensors that train.freeze holds; nil: all are always pulled. Their gradients are pushed all the
// same: they count for clip_norm.
func (t *Trainer) frozenLayers(ctx context.Context) (unchanged, error) {
	if t.cfg.Job.Spec.Train.Freeze == nil || t.cfg.Job.Async() {
		return nil, nil
	}
	dense, err := t.cfg.Job.Dense()
	if err != nil {
		return nil, err
	}
	schema, _, err := t.cfg.Client.Describe(ctx, t.cfg.Base)
	return func(id int, from, to uint64) bool {
		for from < to && schema.Frozen(dense[id].Layer, from+1) {
			from++
		}
		return from == to
	}, err
}

// wanted are the tensors of a set that have to be pulled; the others are nil.
func (d *denseSet) wanted() [][]float32 {
	if len(d.kept) == 0 {
		return d.values
	}
	some := slices.Clone(d.values)
	for _, id := range d.kept {
		some[id] = nil
	}
	return some
}

// follow notes which tensors a set can take from the one of the step before.
func (d *denseSet) follow(before *denseSet, same unchanged) {
	for id := 0; before != nil && same != nil && id < len(d.values); id++ {
		if same(id, before.version, d.version) {
			d.before, d.kept = before, append(d.kept, id)
		}
	}
}

// finish ends the pull of a set. The one before is not used again until this one is ready.
func (d *denseSet) finish(err error) error {
	if d.before != nil && err == nil {
		<-d.before.ready
		err = d.before.err
		for _, id := range d.kept {
			copy(d.values[id], d.before.values[id])
		}
	}
	d.before, d.err = nil, err
	close(d.ready)
	return err
}
