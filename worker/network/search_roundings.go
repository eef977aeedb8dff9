package network

import (
	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
)

// roundings is a stage of the rows, the last one: candidates that say in which format a table
// would be stored are scored with the weights that it would have then.
type roundings struct {
	of *super
	// as says so for every table; nil: the model sees the rows as they are.
	as []stored
}

// stored is how the embeddings of a table would be stored: their first dimensions, or some.
type stored struct {
	precision string
	width     int
	dims      []int
}

// addRoundings adds them if the job's search chooses precisions.
func (net *Network) addRoundings() {
	if net.search.super != nil && len(net.cfg.Job.Spec.Search.Precisions) > 0 {
		net.search.super.roundings = &roundings{of: net.search.super}
		net.ofRows = append(net.ofRows, net.search.super.roundings)
	}
}

// storedAs is how a candidate of a request would be stored, by table.
func storedAs(o strategy.ScoreRequest, candidate int) []stored {
	all := make([]stored, len(o.Precisions[candidate]))
	for table, precision := range o.Precisions[candidate] {
		all[table] = stored{precision: precision, width: o.Candidates[candidate].Width(table)}
		if len(o.Dims) > 0 {
			all[table].dims = o.Dims[candidate][table]
		}
	}
	return all
}

func (g *roundings) open(s *Slot, _ [][]float32, _ bool) {
	for i, as := range g.as {
		if as.precision == embedding.F32 || as.width == 0 {
			continue
		}
		r := &s.tables[i]
		if len(r.seen) == 0 {
			r.seen = append(r.seen, r.values...)
		}
		for at := g.of.off; at < len(r.seen); at += r.width {
			as.round(r.seen[at:][:g.of.dim])
		}
	}
}

// round replaces the dimensions of a row that are stored.
func (s stored) round(row []float32) {
	if s.dims == nil {
		embedding.Round(s.precision, row[:s.width])
		return
	}
	some := make([]float32, len(s.dims))
	for k, d := range s.dims {
		some[k] = row[d]
	}
	embedding.Round(s.precision, some)
	for k, d := range s.dims {
		row[d] = some[k]
	}
}

// gradient does nothing: candidates are scored, not trained.
func (g *roundings) gradient(*Slot, [][]float32) {}
