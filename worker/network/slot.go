package network

import (
	"sync/atomic"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Slot is a batch of records on its way through a Network, with the embedding rows that it reads and, in training, its gradients.
// Its memory is reused for the next batch. The zero value is ready to use.
type Slot struct {
	// Data has the records, and Dense the model's dense tensors by id, which the Network only reads.
	Data  dataset.Batch
	Dense [][]float32
	// Records connects the slot with a RecordCache.
	Records CachedRecords
	// Folds has each sample's fold, whose labels its target statistics leave out. It is empty for records that are not trained on.
	Folds []uint8

	// In training, the slot is one lane of one step, and has the positions [Lo, Hi) of the epoch's order.
	Step, Epoch uint64
	Lane        int
	Lo, Hi      int64
	// BatchSize counts the samples of all lanes of the step.
	BatchSize int64
	// Counts says that the samples are added to the counters of the statistics.
	Counts bool
	// Held has the validation records on which a search trains its soft gates, and is otherwise nil.
	Held *Slot

	// DDense has a buffer for the gradient of each dense tensor. Compute fills these, and sets LossSum to the sum of the samples' losses.
	DDense  [][]float32
	LossSum float64

	// first is the first slot of the group (group.go). It has the group's lines, by strip, and notes whether their sum is unusable.
	first    *Slot
	lines    []kernel.Lines
	unusable atomic.Bool
	// dLines has the slot's gradients of those lines, from Compute until SumRows.
	dLines *[]kernel.Lines

	index   index
	shared  int    // the first fields that all samples have in common, if a Scorer knows
	context []bool // see model.Input
	// rows has the rows of all tables by id that the slot pulls and pushes. The embedding tables come first. tables has the embedding
	// tables of the group's first slot, which all its slots read.
	rows, tables []tableRows
	statistics   statistics
	// keys has the keys of the rows by table, in order of occurrence.
	keys   [][]shard.Key
	asked  []client.Rows
	pushed []client.RowGradients
}

// PrepareTraining turns the rows that a group has pulled into what Compute reads, and sets what its lanes add to the counters.
func (net *Network) PrepareTraining(group ...*Slot) {
	first := group[0]
	net.readCommon(first)
	net.countOnce(group)
	net.round(first)
	net.fillLines(group)
	if len(net.Plan.Counters) == 0 {
		return
	}
	parallel.For(len(group), laneThreads(group), func(_, i int) {
		s := group[i]
		net.weigh(s)
		net.tally(s)
		if s.Held != nil {
			net.weigh(s.Held)
		}
	})
}

// PrepareScoring turns the rows that a slot has pulled into what Predict reads.
func (net *Network) PrepareScoring(s *Slot) {
	net.readCommon(s)
	net.round(s)
	net.fillLines([]*Slot{s})
	net.weigh(s)
}
