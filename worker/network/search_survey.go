package network

import (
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

// Survey measures a trained supernet for its search. pull fills the dense tensors that are not nil, and scan calls rows with all
// rows that are to be measured of a table. clusters may be nil.
func (net *Network) Survey(clusters *Clustering, pull func(dense [][]float32) error, scan func(table int, rows func(keys []shard.Key, weights []float32) error) error) (*strategy.Survey, error) {
	p := net.search.super
	if p == nil {
		return nil, fmt.Errorf("job %s trains no supernet", net.cfg.Job.Metadata.Name)
	}
	s := &strategy.Survey{Tables: make([]strategy.TableSurvey, len(net.Plan.Tables)), ByDimension: net.cfg.Job.Spec.Search.ByDimension()}
	if err := net.surveyTensors(pull, s); err != nil {
		return nil, err
	}
	if clusters != nil {
		net.surveyGates(clusters, s)
	}
	if planted := net.cfg.Data.PlantedWidths(); planted != nil {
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
		err := scan(i, func(keys []shard.Key, weights []float32) error {
			width := len(weights) / len(keys)
			for u, k := range keys {
				instead := net.Plan.Tables[i].OOV && k == embedding.OOVKey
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
func (net *Network) surveyTensors(pull func(dense [][]float32) error, s *strategy.Survey) (err error) {
	p := net.search.super
	if h := p.thresholds; h != nil && h.tensor >= 0 {
		if s.Thresholds, err = net.tensor(pull, h.tensor); err != nil {
			return err
		}
		if h.soft {
			kernel.SigmoidSlice(s.Thresholds, s.Thresholds)
		}
	}
	if net.search.softGates == nil {
		return nil
	}
	values, err := net.tensor(pull, net.search.softGates.tensor)
	if err != nil {
		return err
	}
	s.Gates = make([][]float32, len(s.Tables))
	per := len(values) / net.search.softGates.Fields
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
func (net *Network) surveyGates(k *Clustering, s *strategy.Survey) {
	clusters, shares := k.result()
	s.Clusters, s.ByDimension, s.Gates = clusters, true, make([][]float32, len(s.Tables))
	for f, table := range net.search.super.tables {
		if s.Gates[table] == nil {
			s.Gates[table] = make([]float32, net.search.super.dim)
		}
		for d := range s.Gates[table] {
			s.Gates[table][d] = max(s.Gates[table][d], shares[f*net.search.super.dim+d])
		}
	}
}

// tensor pulls one dense tensor.
func (net *Network) tensor(pull func(dense [][]float32) error, id int) ([]float32, error) {
	dense := make([][]float32, len(net.sizes))
	dense[id] = make([]float32, net.sizes[id])
	return dense[id], pull(dense)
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
