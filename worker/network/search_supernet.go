package network

import (
	"cmp"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/supernet"
	"github.com/fathom-train/fathom/proto/job"
)

// super is the supernet that a job trains.
type super struct {
	// column is the model's column whose width is searched, dim its width, off where it
	// stands in a row.
	column, dim, off int
	// tables names the table of every field.
	tables []int
	// norm is what rows are measured by.
	norm supernet.Norm

	// thresholds and uses are nil where the search does without them.
	thresholds *thresholds
	uses       *uses
	// roundings is nil where no precisions are chosen.
	roundings *roundings
	// full is the searched column of the model's input before a candidate drops dimensions.
	full []float32
}

// addSupernet adds what the job's search trains beside the model, if there is one.
func (net *Network) addSupernet() {
	j, spec := net.cfg.Job, net.cfg.Job.Spec.Search
	if spec == nil {
		return
	}
	p := &super{column: -1, norm: j.RowNorm()}
	for c, col := range net.columns {
		if col.Name == model.Embedding {
			p.column, p.dim = c, col.Width
			break
		}
		p.off += col.Width
	}
	for _, parts := range net.Plan.Fields {
		p.tables = append(p.tables, parts[0].Table)
	}
	net.search.super = p
	if spec.Pruning != nil {
		p.thresholds = newThresholds(spec.Pruning, net, p)
		net.ofRows = append(net.ofRows, p.thresholds)
	}
	if len(spec.Rows) > 0 {
		p.uses = &uses{net: net, of: p}
		net.ofRows = append(net.ofRows, p.uses)
	}
	if spec.HeldGates() {
		net.search.softGates = newSoftGates(net, p)
		net.ofInput = append(net.ofInput, net.search.softGates)
	}
	sampler := net.sampler()
	if sampler.Sampling == supernet.EveryWidth {
		net.search.everyWidth = &everyWidth{net: net, sampler: sampler, distillation: spec.Distillation}
		return
	}
	drawn, fields := &prefixes{sampler: sampler, column: p.column, dim: p.dim, plan: net.Plan}, j.Spec.Data.ResolvedFields()
	for _, f := range fields {
		drawn.owners = append(drawn.owners, slices.IndexFunc(fields, func(other job.Field) bool { return other.Name == cmp.Or(f.Share, f.Name) }))
	}
	net.ofInput = append(net.ofInput, drawn)
}

// sampler draws the widths that the job's supernet is trained at.
func (net *Network) sampler() supernet.Sampler {
	j, spec := net.cfg.Job, net.cfg.Job.Spec.Search
	steps := j.Steps(net.train.Rows())
	s := supernet.Sampler{
		Seed: j.Spec.Train.Seed, Sampling: supernet.Sampling(spec.Sampling), Full: spec.FullWidth, FullLast: spec.FullWidthLast,
		Narrowing: uint64(float64(spec.Progressive) * float64(steps)),
	}
	if spec.FullWidth > 0 {
		s.Steps = uint64(steps)
	}
	for range net.Plan.Fields {
		s.Choices = append(s.Choices, j.Choices())
	}
	return s
}

// rows describes the part of a table's rows that is searched.
func (p *super) rows(values []float32, width int) supernet.Rows {
	return supernet.Rows{Values: values, Stride: width, Off: p.off, Width: p.dim}
}

// prefixes is a stage of the input: of every field a sample sees as many dimensions as were
// drawn, the first ones.
type prefixes struct {
	sampler     supernet.Sampler
	column, dim int
	widths      []uint16 // [n, fields], of the lane under way
	plan        *embedding.Plan
	owners      []int // of the rows of each field: events get the width of their candidate
}

func (p *prefixes) open(s *Slot, input [][]float32, train bool) {
	if !train {
		return
	}
	p.widths = Grow(p.widths, s.Data.N*s.Data.Fields)
	p.sampler.Draw(p.widths, s.Step, uint64(s.Lane), s.Data.N)
	p.gradient(s, input) // masking is its own backward pass
}

func (p *prefixes) gradient(s *Slot, dInput [][]float32) {
	supernet.MaskPrefixes(dInput[p.column], p.dim, p.widths)
	p.plan.EachEvent(dInput, s.samples(), func(sample, field int, vector []float32) {
		clear(vector[p.widths[sample*s.Data.Fields+p.owners[field]]:])
	})
}
