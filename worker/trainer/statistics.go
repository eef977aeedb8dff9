package trainer

import (
	"context"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// statistics is what a slot has for the fields with statistics (embedding.Counter).
type statistics struct {
	// read are the samples as they were read. The slot's data have the fixed keys of such fields instead.
	read embedding.Samples
	// events are selected from them at the same time.
	events embedding.Events
	// counters are the last of the slot's rows, and keys are theirs in order of occurrence.
	counters []tableRows
	keys     [][]shard.Key
	// folds are those of the samples in training, and empty in scoring.
	folds []uint8
	// counts says that the samples are added to the counters.
	counts bool
}

// carriesCounters reports whether the counters are those of a search's supernet, which has counted all records.
func (t *Trainer) carriesCounters(ctx context.Context) (bool, error) {
	if len(t.plan.Counters) == 0 || t.cfg.Base == 0 {
		return false, nil
	}
	schema, _, err := t.cfg.Client.Describe(ctx, 0, t.cfg.Base)
	for _, c := range schema.Carry {
		if int(c.Table) == len(t.plan.Tables) {
			return true, err
		}
	}
	return false, err
}

// drawFolds gives each sample of a lane its fold. It follows from the record's identity, so it is
// the same in every epoch and says nothing about its label. Records are counted in the first epoch only.
func (t *Trainer) drawFolds(s *slot) {
	if len(t.plan.Counters) == 0 {
		return
	}
	c := &s.statistics
	c.counts = s.epoch == 1 && !t.counted
	if s.records.found != recalled {
		c.folds = t.order.Folds(c.folds[:0], &s.data, t.cfg.Job.Spec.Train.Seed, s.epoch, s.lo, s.hi)
	}
}

// expand swaps the slot's samples for those that the model sees, and sets the keys of their counters.
func (t *Trainer) expand(s *slot) {
	c := &s.statistics
	seen := c.read // for its memory
	c.read, seen.Events = s.samples(), c.events
	t.plan.Expand(&seen, c.read)
	s.data.Keys, s.data.Weights, s.data.Offsets, c.events = seen.Keys, seen.Weights, seen.Offsets, seen.Events
	c.keys = t.plan.CounterKeys(c.keys, c.read)
}

// asRead returns the slot's samples with the values of all fields.
func (s *slot) asRead() *dataset.Batch {
	b := s.data
	if c := &s.statistics; len(c.read.Offsets) > 0 {
		b.Keys, b.Weights, b.Offsets = c.read.Keys, c.read.Weights, c.read.Offsets
	}
	return &b
}

// findCounters expands the samples, and sets the counters that they read, without their values.
func (t *Trainer) findCounters(s *slot) {
	if !t.plan.Expands() {
		return
	}
	if s.records.found != recalled {
		t.expand(s)
	}
	c := &s.statistics
	for i := range c.counters {
		var keys []shard.Key
		if s.records.found != recalled {
			keys = c.keys[i]
		}
		r := &c.counters[i]
		r.unique.Build(keys)
		r.width, r.values = embedding.CounterWidth, grow(r.values, len(r.unique.Keys)*embedding.CounterWidth)
	}
}

// weigh computes the statistics of a slot's samples from the counters that it has pulled.
func (t *Trainer) weigh(s *slot) {
	if c := &s.statistics; len(c.counters) > 0 && s.records.found != recalled {
		t.plan.Weigh(s.samples(), c.read, planned(c.counters), c.folds)
	}
}

// losesRows reports whether rows can leave a table of counters.
func (t *Trainer) losesRows(c embedding.Counter) bool {
	return t.cfg.Job.Spec.Budget.Training != "" || c.ExpireSteps > 0
}

// tally sets what a lane pushes to the counters. Where rows can leave, later epochs push zeros to keep them.
func (t *Trainer) tally(s *slot) {
	c := &s.statistics
	for i := range c.counters {
		r := &c.counters[i]
		if r.grads = r.grads[:0]; c.counts || t.losesRows(t.plan.Counters[i]) {
			r.grads = grow(r.grads, len(r.values))
			clear(r.grads)
		}
	}
	if c.counts && t.cfg.Job.Spec.Data.Rules >= job.RulesRecords {
		t.plan.TallyWeighted(planned(c.counters), c.read, s.data.Truth(0, s.data.N), s.data.Samples, c.folds)
	} else if c.counts {
		t.plan.Tally(planned(c.counters), c.read, s.data.Labels, c.folds)
	}
	t.restCounters(c)
}

// pushed appends what tally has set; first is the id of the first counter table.
func (c *statistics) pushed(dst []client.RowGradients, first int) []client.RowGradients {
	for i := range c.counters {
		if r := &c.counters[i]; len(r.grads) > 0 {
			dst = append(dst, client.RowGradients{Table: uint16(first + i), Width: r.width, Keys: r.unique.Keys, Counts: r.unique.Counts, Values: r.grads})
		}
	}
	return dst
}
