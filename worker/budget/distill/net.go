// Package distill cuts smaller models out of a trained one, and teaches them its outputs.
//
// The supernet is the full model with one small matrix behind each table. The tables stay frozen, and the matrices begin as
// rotations that put the important dimensions first (rotate.go). A cut removes fields, last dimensions or hidden units (cut.go),
// lets the remaining weights stand in for them (refit.go), and trains briefly (tune.go). Every cut starts from the weights of
// the one before, as in the progressive shrinking of Once-for-All (Cai et al., 2020).
package distill

import (
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/job"
)

// Net is the supernet, or a model that was cut out of it. Its passes are for one goroutine, and others use copies (threads.go).
type Net struct {
	Job  *job.Job
	Plan *embedding.Plan
	frontier.Shape

	network model.Model
	// tables, columns and their gradients are those of the last batch.
	tables                    []embedding.TableRows
	columns, dColumns, dDense [][]float32
	// idle has the copies that are not in use.
	idle chan *Net
}

func newNet(j *job.Job, s frontier.Shape) (n *Net, err error) {
	s.Spec = j.JSON()
	n = &Net{Job: j, Shape: s, idle: make(chan *Net, threadsMax)}
	if n.Plan, err = j.Embedding(); err != nil {
		return nil, err
	}
	if n.network, err = NetworkOf(j); err != nil {
		return nil, err
	}
	n.tables = make([]embedding.TableRows, len(n.Plan.Tables))
	return n, nil
}

// NetworkOf returns one that computes as in scoring, and can go backward.
func NetworkOf(j *job.Job) (model.Model, error) {
	scored := *j // only a pass for training can go backward
	scored.Spec.Model = scored.Spec.Model.AsScored()
	return scored.Network()
}

// Whole returns a trained model as it is.
func Whole(j *job.Job, dense [][]float32) (*Net, error) {
	n, err := newNet(j, frontier.Shape{Dense: dense})
	if err != nil {
		return nil, err
	}
	for t := range len(n.Plan.Tables) + len(n.Plan.Counters) {
		n.Sources, n.Maps = append(n.Sources, t), append(n.Maps, nil)
	}
	return n, nil
}

// Project returns the rows of a table, given those of its source. They are in the memory of dst unless the two are the same.
func (n *Net) Project(dst []float32, table int, rows []float32) []float32 {
	if len(n.Maps[table]) == 0 {
		return rows
	}
	return Project(dst, n.Maps[table], n.Plan.Tables[table].Width, rows)
}

// Project is Net.Project for one of its Maps, which leads to rows of so many weights.
func Project(dst, m []float32, to int, rows []float32) []float32 {
	if len(m) == 0 {
		return rows
	}
	from := len(m) / to
	if dst = resized(dst, len(rows)/from*to); len(dst) > 0 {
		gemm.Gemm(false, false, len(rows)/from, to, from, rows, from, m, to, dst, to, false)
	}
	return dst
}

func (n *Net) forward(b *batch) []float32 {
	for t := range n.tables {
		from := b.tables[n.Sources[t]]
		n.tables[t].Values, n.tables[t].Index = n.Project(n.tables[t].Values, t, from.Values), from.Index
	}
	n.columns = n.Plan.Room(n.columns, b.seen)
	n.Plan.Gather(n.columns, b.seen, n.tables)
	logits := n.network.Forward(n.Dense, model.Input{N: b.N, Columns: n.columns, Events: b.seen.Spans, Dense: b.Dense, Train: true, Share: 1})
	if len(n.Folds) > 0 {
		logits = slices.Clone(logits)
		n.addFolded(logits, b, 1)
	}
	return logits
}

func (n *Net) backward(b *batch, dLogits []float32) {
	if n.dDense == nil {
		n.dDense = cloned(n.Dense)
	}
	n.dColumns = n.Plan.Room(n.dColumns, b.seen)
	n.network.Backward(n.Dense, dLogits, n.dDense, n.dColumns)
}

// Open returns the model of a stored shape.
func Open(s frontier.Shape) (*Net, error) {
	j, err := job.FromJSON(s.Spec)
	if err != nil {
		return nil, err
	}
	return newNet(j, s)
}

func resized[T any](buf []T, n int) []T { return slices.Grow(buf[:0], n)[:n] }

func cloned(all [][]float32) (copies [][]float32) {
	for _, v := range all {
		copies = append(copies, slices.Clone(v))
	}
	return copies
}

func identity(n int) []float32 {
	m := make([]float32, n*n)
	for i := range n {
		m[i*n+i] = 1
	}
	return m
}
