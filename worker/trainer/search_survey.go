package trainer

import (
	"context"
	"fmt"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/exact"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/supernet"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/shard"
)

// gramMax bounds the numbers of all Gram matrices of one survey.
const gramMax = 1 << 18

// Survey reports what a search goes by after the supernet is trained (phase SURVEYING): of every
// table the rows that one shard (its place in the routes) holds at the version, those that the
// thresholds keep, and what thresholds and gates have learned.
func (t *Trainer) Survey(ctx context.Context, version uint64, at int) (*strategy.Survey, error) {
	p := t.search.super
	if p == nil {
		return nil, fmt.Errorf("job %s trains no supernet", t.cfg.Job.Metadata.Name)
	}
	s := &strategy.Survey{Tables: make([]strategy.TableSurvey, len(t.plan.Tables)), ByDimension: t.cfg.Job.Spec.Search.ByDimension()}
	if err := t.surveyTensors(ctx, version, s); err != nil {
		return nil, err
	}
	if t.search.sampleGates != nil && at == 0 {
		if err := t.surveyGates(ctx, version, s); err != nil {
			return nil, err
		}
	}
	if planted := t.cfg.Data.PlantedWidths(); planted != nil {
		s.Planted = make([]int, len(s.Tables))
		for f, w := range planted {
			at := &s.Planted[p.tables[f]]
			*at = max(*at, w.Width)
		}
	}
	triangle := p.dim * (p.dim + 1) / 2
	for i := range s.Tables {
		of := &s.Tables[i]
		of.Moments = make([]exact.Sum, p.dim)
		if p.uses != nil {
			of.Classes = map[uint16]int64{}
		}
		if triangle*len(s.Tables) <= gramMax {
			of.Gram = make([]float64, triangle)
		}
		err := t.cfg.Client.Scan(ctx, at, version, uint16(i), func(keys []shard.Key, weights []float32) error {
			width := len(weights) / len(keys)
			for u, k := range keys {
				instead := t.plan.Tables[i].OOV && k == embedding.OOVKey
				p.surveyRow(of, s.Limits(i), weights[u*width:(u+1)*width], instead)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return s, nil
}

// surveyRow counts a row, which it may change, of a table whose rows share limits;
// instead: it is the one that dropped rows read as.
func (p *super) surveyRow(of *strategy.TableSurvey, limits, row []float32, instead bool) {
	of.Rows++
	if instead {
		of.Kept++ // whatever its norm
		return
	}
	e := row[p.off : p.off+p.dim]
	if p.thresholds != nil && !p.thresholds.keep(limits, row, e) {
		return
	}
	of.Kept++
	if p.uses != nil {
		of.Classes[strategy.Class(p.norm.Importance(e, row[len(row)-supernet.Uses:]))]++
	}
	for k, v := range e {
		of.Moments[k].Add(float64(v) * float64(v))
	}
	addOuter(of.Gram, e)
}

// surveyTensors sets the thresholds that rows share, and the soft gates.
func (t *Trainer) surveyTensors(ctx context.Context, version uint64, s *strategy.Survey) (err error) {
	p := t.search.super
	if h := p.thresholds; h != nil && h.tensor >= 0 {
		if s.Thresholds, err = t.tensor(ctx, version, h.tensor); err != nil {
			return err
		}
		if h.soft {
			kernel.SigmoidSlice(s.Thresholds, s.Thresholds)
		}
	}
	if t.search.softGates == nil {
		return nil
	}
	values, err := t.tensor(ctx, version, t.search.softGates.tensor)
	if err != nil {
		return err
	}
	s.Gates = make([][]float32, len(s.Tables))
	per := len(values) / t.search.softGates.Fields
	for f, table := range p.tables { // of fields that share a table, the first
		if s.Gates[table] == nil {
			s.Gates[table] = values[f*per : (f+1)*per]
		}
	}
	return nil
}

// surveyGates sets what the gates of samples have learned: the clusters, and for every table and
// dimension the share of the samples that have it open, of fields that share a table the
// largest.
func (t *Trainer) surveyGates(ctx context.Context, version uint64, s *strategy.Survey) error {
	clusters, shares, err := t.cluster(ctx, version)
	if err != nil {
		return err
	}
	s.Clusters, s.ByDimension, s.Gates = clusters, true, make([][]float32, len(s.Tables))
	for f, table := range t.search.super.tables {
		if s.Gates[table] == nil {
			s.Gates[table] = make([]float32, t.search.super.dim)
		}
		for d := range s.Gates[table] {
			s.Gates[table][d] = max(s.Gates[table][d], shares[f*t.search.super.dim+d])
		}
	}
	return nil
}

// tensor pulls one dense tensor.
func (t *Trainer) tensor(ctx context.Context, version uint64, id int) ([]float32, error) {
	dense := make([][]float32, len(t.sizes))
	dense[id] = make([]float32, t.sizes[id])
	return dense[id], t.cfg.Client.Pull(ctx, version, nil, dense)
}

// addOuter adds the lower triangle of e's outer product to sum, if there is one.
func addOuter(sum []float64, e []float32) {
	if len(sum) == 0 {
		return
	}
	k := 0
	for i, x := range e {
		for _, y := range e[:i+1] {
			sum[k] += float64(float64(x) * float64(y))
			k++
		}
	}
}
