package network

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/supernet"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
)

// Candidates are the smaller models that a search wants scored with the weights of its supernet. All threads share them.
type Candidates struct {
	strategy.ScoreRequest
	// dropped has by candidate and field the dimensions that it does not see, and gates is for sampleGates.scored.
	dropped [][][]int
	gates   []float32
}

// NewCandidates returns the candidates of a request.
func (net *Network) NewCandidates(o strategy.ScoreRequest) (_ *Candidates, err error) {
	if err := net.checkRequest(o); err != nil {
		return nil, err
	}
	all := &Candidates{ScoreRequest: o}
	for i := range o.Candidates {
		all.dropped = append(all.dropped, net.search.super.dropped(o, i))
	}
	if c := net.search.sampleGates; c != nil {
		all.gates, err = c.numbers(o.Clusters)
	}
	return all, err
}

// AppendPredictions appends the predictions of each candidate for the samples of a slot.
func (o *Candidates) AppendPredictions(dst []float32, net *Network, s *Slot) []float32 {
	for i := range o.Candidates {
		o.Gather(net, s, i, i > 0)
		dst = append(dst, net.score(s, net.Head)...)
	}
	return dst
}

// Gather fills a network's input with what candidate i sees of a slot. again says that the last call was for candidate i-1 and the same slot.
func (o *Candidates) Gather(net *Network, s *Slot, i int, again bool) {
	p := net.search.super
	if !again || len(o.Above) > 0 && !slices.Equal(o.Above[i], o.Above[i-1]) || len(o.Precisions) > 0 || net.Plan.HasSequences() {
		if c := net.search.sampleGates; c != nil {
			c.scored = o.gates
		}
		if len(o.Above) > 0 {
			p.uses.above = o.Above[i]
		}
		if len(o.Precisions) > 0 {
			p.roundings.as = storedAs(o.ScoreRequest, i)
		}
		net.gather(s, false)
		p.full = append(p.full[:0], net.input[p.column]...)
	}
	copy(net.input[p.column], p.full)
	net.drop(s, o.dropped[i])
}

// ForgetCandidates undoes what Candidates.Gather has done to the network.
func (net *Network) ForgetCandidates() {
	if c := net.search.sampleGates; c != nil {
		c.scored = nil
	}
	if c := net.search.super.uses; c != nil {
		c.above = nil
	}
	if c := net.search.super.roundings; c != nil {
		c.as = nil
	}
	model.OnlyDimensions(net.model, nil)
	net.ranker = nil
}

// drop zeroes some dimensions of each field in the model's input.
func (net *Network) drop(s *Slot, dims [][]int) {
	supernet.MaskDims(net.input[net.search.super.column], s.Data.N, net.search.super.dim, dims)
	net.Plan.EachEvent(net.input, s.samples(), func(_, field int, vector []float32) {
		for _, d := range dims[field] {
			vector[d] = 0
		}
	})
	model.OnlyDimensions(net.model, net.search.super.used(dims))
}

// checkRequest refuses an order that does not fit the job's tables.
func (net *Network) checkRequest(o strategy.ScoreRequest) error {
	if net.search.super == nil {
		return fmt.Errorf("job %s trains no supernet", net.cfg.Job.Metadata.Name)
	}
	switch n := len(o.Candidates); {
	case len(o.Above) > 0 && net.search.super.uses == nil:
		return fmt.Errorf("candidates that drop rows, which job %s does not rank", net.cfg.Job.Metadata.Name)
	case len(o.Above) > 0 && len(o.Above) != n:
		return fmt.Errorf("%d candidates with the kept rows of %d", n, len(o.Above))
	case len(o.Precisions) > 0 && net.search.super.roundings == nil:
		return fmt.Errorf("candidates with rounded weights, which job %s does not choose", net.cfg.Job.Metadata.Name)
	case len(o.Precisions) > 0 && len(o.Precisions) != n:
		return fmt.Errorf("%d candidates with the precisions of %d", n, len(o.Precisions))
	case len(o.Dims) > 0 && len(o.Dims) != n:
		return fmt.Errorf("%d candidates with the dimensions of %d", n, len(o.Dims))
	}
	tables := len(net.Plan.Tables)
	for i, c := range o.Candidates {
		switch {
		case c.Fields() != tables:
			return fmt.Errorf("candidate %d has %d widths, there are %d tables", i, c.Fields(), tables)
		case len(o.Above) > 0 && len(o.Above[i]) != tables:
			return fmt.Errorf("candidate %d has the kept rows of %d tables, there are %d", i, len(o.Above[i]), tables)
		case len(o.Precisions) > 0 && len(o.Precisions[i]) != tables:
			return fmt.Errorf("candidate %d has the precisions of %d tables, there are %d", i, len(o.Precisions[i]), tables)
		case len(o.Dims) > 0 && len(o.Dims[i]) != tables:
			return fmt.Errorf("candidate %d has the dimensions of %d tables, there are %d", i, len(o.Dims[i]), tables)
		}
	}
	return nil
}

// dropped are the dimensions that a candidate of an order does not see, by field.
func (p *super) dropped(o strategy.ScoreRequest, candidate int) [][]int {
	var all [][]int
	for _, table := range p.tables {
		var dims []int
		for d := range p.dim {
			sees := d < o.Candidates[candidate].Width(table)
			if len(o.Dims) > 0 {
				sees = slices.Contains(o.Dims[candidate][table], d)
			}
			if !sees {
				dims = append(dims, d)
			}
		}
		all = append(all, dims)
	}
	return all
}

// used are the dimensions that are not dropped, [fields*dim].
func (p *super) used(dropped [][]int) []bool {
	used := slices.Repeat([]bool{true}, len(dropped)*p.dim)
	for f, dims := range dropped {
		for _, d := range dims {
			used[f*p.dim+d] = false
		}
	}
	return used
}
