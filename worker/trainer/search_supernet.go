package trainer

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
func (t *Trainer) addSupernet() {
	j, spec := t.cfg.Job, t.cfg.Job.Spec.Search
	if spec == nil {
		return
	}
	p := &super{column: -1, norm: j.RowNorm()}
	for c, col := range t.columns {
		if col.Name == model.Embedding {
			p.column, p.dim = c, col.Width
			break
		}
		p.off += col.Width
	}
	for _, parts := range t.plan.Fields {
		p.tables = append(p.tables, parts[0].Table)
	}
	t.search.super = p
	if spec.Pruning != nil {
		p.thresholds = newThresholds(spec.Pruning, t, p)
		t.ofRows = append(t.ofRows, p.thresholds)
	}
	if len(spec.Rows) > 0 {
		p.uses = &uses{t: t, of: p}
		t.ofRows = append(t.ofRows, p.uses)
	}
	if spec.HeldGates() {
		t.search.softGates = newSoftGates(t, p)
		t.ofInput = append(t.ofInput, t.search.softGates)
	}
	sampler := t.sampler()
	if sampler.Sampling == supernet.EveryWidth {
		t.search.everyWidth = &everyWidth{t: t, sampler: sampler, distillation: spec.Distillation}
		return
	}
	drawn, fields := &prefixes{sampler: sampler, column: p.column, dim: p.dim, plan: t.plan}, j.Spec.Data.ResolvedFields()
	for _, f := range fields {
		drawn.owners = append(drawn.owners, slices.IndexFunc(fields, func(other job.Field) bool { return other.Name == cmp.Or(f.Share, f.Name) }))
	}
	t.ofInput = append(t.ofInput, drawn)
}

// sampler draws the widths that the job's supernet is trained at.
func (t *Trainer) sampler() supernet.Sampler {
	j, spec := t.cfg.Job, t.cfg.Job.Spec.Search
	steps := j.Steps(t.train.Rows())
	s := supernet.Sampler{
		Seed: j.Spec.Train.Seed, Sampling: supernet.Sampling(spec.Sampling), Full: spec.FullWidth, FullLast: spec.FullWidthLast,
		Narrowing: uint64(float64(spec.Progressive) * float64(steps)),
	}
	if spec.FullWidth > 0 {
		s.Steps = uint64(steps)
	}
	for range t.plan.Fields {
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

func (p *prefixes) open(s *slot, input [][]float32, train bool) {
	if !train {
		return
	}
	p.widths = grow(p.widths, s.data.N*s.data.Fields)
	p.sampler.Draw(p.widths, s.step, uint64(s.lane), s.data.N)
	p.gradient(s, input) // masking is its own backward pass
}

func (p *prefixes) gradient(s *slot, dInput [][]float32) {
	supernet.MaskPrefixes(dInput[p.column], p.dim, p.widths)
	p.plan.EachEvent(dInput, s.samples(), func(sample, field int, vector []float32) {
		clear(vector[p.widths[sample*s.data.Fields+p.owners[field]]:])
	})
}
