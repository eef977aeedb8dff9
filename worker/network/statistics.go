package network

import (
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto/job"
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
}

// expand swaps the slot's samples for those that the model sees, and sets the keys of their counters.
func (net *Network) expand(s *Slot) {
	c := &s.statistics
	seen := c.read // for its memory
	c.read, seen.Events = s.samples(), c.events
	net.Plan.Expand(&seen, c.read)
	s.Data.Keys, s.Data.Weights, s.Data.Offsets, c.events = seen.Keys, seen.Weights, seen.Offsets, seen.Events
	c.keys = net.Plan.CounterKeys(c.keys, c.read)
}

// asRead returns the slot's samples with the values of all fields.
func (s *Slot) asRead() *dataset.Batch {
	b := s.Data
	if c := &s.statistics; len(c.read.Offsets) > 0 {
		b.Keys, b.Weights, b.Offsets = c.read.Keys, c.read.Weights, c.read.Offsets
	}
	return &b
}

// expandSamples gives a slot the samples that the model sees, and the counters that they read, without their values.
func (net *Network) expandSamples(s *Slot) {
	c, read := &s.statistics, s.Records.found != recalled
	if read {
		net.expand(s)
	}
	for i := range c.counters {
		var keys []shard.Key
		if read {
			keys = c.keys[i]
		}
		r := &c.counters[i]
		r.unique.Build(keys)
		r.width, r.values = embedding.CounterWidth, Grow(r.values, len(r.unique.Keys)*embedding.CounterWidth)
	}
	if read && net.lines != nil && net.Plan.HasSequences() {
		padEmpty(&s.Data)
	}
}

// weigh computes the statistics of a slot's samples from the counters that it has pulled.
func (net *Network) weigh(s *Slot) {
	if c := &s.statistics; len(c.counters) > 0 && s.Records.found != recalled {
		net.Plan.Weigh(s.samples(), c.read, planned(c.counters), s.Folds)
	}
}

// LosesRows reports whether rows can leave a table of counters.
func (net *Network) LosesRows(c embedding.Counter) bool {
	return net.cfg.Job.Spec.Budget.Training != "" || c.ExpireSteps > 0
}

// tally sets what a lane pushes to the counters. Where rows can leave, later epochs push zeros to keep them.
func (net *Network) tally(s *Slot) {
	c := &s.statistics
	for i := range c.counters {
		r := &c.counters[i]
		if r.grads = r.grads[:0]; s.Counts || net.LosesRows(net.Plan.Counters[i]) {
			r.grads = Grow(r.grads, len(r.values))
			clear(r.grads)
		}
	}
	if s.Counts && net.cfg.Job.Spec.Data.Rules >= job.RulesRecords {
		net.Plan.TallyWeighted(planned(c.counters), c.read, s.Data.Truth(0, s.Data.N), s.Data.Samples, s.Folds)
	} else if s.Counts {
		net.Plan.Tally(planned(c.counters), c.read, s.Data.Labels, s.Folds)
	}
	for i := range c.counters { // resting fields count nothing
		if slices.Contains(net.resting, net.Plan.Counters[i].Statistics[0].Field) {
			clear(c.counters[i].grads)
		}
	}
}
