package job

import (
	"fmt"
	"sort"

	"github.com/fathom-train/fathom/compute/optim"
)

// Sequence says which samples every global step has. An epoch passes the parts of the
// training split one after the other, and no batch has samples of two parts: the last
// one of a part may be smaller. Without an order of time all rows are one part.
//
// While the batch grows, a full batch is trained in several steps, each with a piece of every
// lane. So the lanes read the same records in the same order as with a constant batch.
type Sequence struct {
	epochs, batch, lanes int64
	growth               optim.Growth
	// stops is in how many pieces the steps of a part are trained.
	stops int64
	// rows and batches are those of an epoch in front of every part, then all of them.
	rows, batches []int64
}

// Sequence returns the steps of the job for a training split whose parts have so many
// rows; a part without rows has no steps.
func (j *Job) Sequence(parts ...int64) *Sequence {
	t := &j.Spec.Train
	s := &Sequence{epochs: int64(t.Epochs), batch: int64(t.BatchSize), lanes: int64(t.Lanes), stops: int64(t.Monitor.PerEpoch),
		growth: j.Growth(), rows: make([]int64, 1, len(parts)+1), batches: make([]int64, 1, len(parts)+1)}
	for i, rows := range parts {
		rows = max(rows, 0)
		s.rows = append(s.rows, s.rows[i]+rows)
		s.batches = append(s.batches, s.batches[i]+(rows+s.batch-1)/s.batch)
	}
	return s
}

// PerEpoch returns how many steps an epoch takes at the full batch size, Steps how many there are in all.
func (s *Sequence) PerEpoch() int64 { return s.batches[len(s.batches)-1] }
func (s *Sequence) Steps() int64    { return s.growth.StepsOf(s.epochs * s.PerEpoch()) }

// at cuts the steps that are done into whole epochs, whole parts of the next one (there is
// always one that is not complete), and whole batches in the part that follows.
func (s *Sequence) at(done int64) (epochs int64, part int, batches int64) {
	batches, _, _ = s.growth.Piece(done + 1)
	epochs, batches = batches/s.PerEpoch(), batches%s.PerEpoch()
	part = sort.Search(len(s.batches)-1, func(i int) bool { return s.batches[i+1] > batches })
	return epochs, part, batches - s.batches[part]
}

// Place returns the epoch and the part, both from 1, of a step from 1.
func (s *Sequence) Place(step int64) (epoch int64, part int) {
	epochs, part, _ := s.at(step - 1)
	return epochs + 1, part + 1
}

// Part returns the rows [lo, hi) of the training split that a part, from 1, has.
func (s *Sequence) Part(part int) (lo, hi int64) { return s.rows[part-1], s.rows[part] }

// Samples returns how many training samples the first steps consume.
func (s *Sequence) Samples(steps int64) int64 {
	if s.PerEpoch() == 0 {
		return 0
	}
	epochs, part, batches := s.at(steps)
	_, piece, pieces := s.growth.Piece(steps + 1)
	return epochs*s.rows[len(s.rows)-1] + s.rows[part] + batches*s.batch + s.before(s.batch, piece, pieces)
}

// before returns how many samples all lanes of a batch have in front of one of their pieces.
func (s *Sequence) before(batch, piece, pieces int64) int64 {
	base, longer := batch/s.lanes, batch%s.lanes
	return longer*((base+1)*piece/pieces) + (s.lanes-longer)*(base*piece/pieces)
}

// Stop returns the first step after the given one at which the training stands still to
// be scored: at even distances within the records of a part, and at its end.
func (s *Sequence) Stop(step int64) int64 {
	epochs, part, done := s.at(step)
	batches := s.batches[part+1] - s.batches[part]
	for stop := int64(1); ; stop++ {
		if at := (stop*batches + s.stops - 1) / s.stops; at > done {
			return s.growth.StepsOf(epochs*s.PerEpoch() + s.batches[part] + at)
		}
	}
}

// Lane returns what one lane (from 0) of a global step (from 1) consists of:
// the positions [lo, hi) of the epoch's order, which may be none, the epoch
// (from 1), and the samples of the whole global batch. The first batch%lanes
// lanes have one sample more than the others.
func (s *Sequence) Lane(step int64, lane int) (epoch, lo, hi, batch int64) {
	if s.PerEpoch() == 0 || step < 1 || lane < 0 || int64(lane) >= s.lanes {
		panic(fmt.Sprintf("job: BUG: lane %d of %d, step %d of %d", lane, s.lanes, step, s.Steps()))
	}
	epochs, part, done := s.at(step - 1)
	first := s.rows[part] + done*s.batch
	batch = min(s.batch, s.rows[part+1]-first)
	base, longer := batch/s.lanes, batch%s.lanes
	lo = first + int64(lane)*base + min(int64(lane), longer)
	if int64(lane) < longer {
		base++
	}
	_, piece, pieces := s.growth.Piece(step)
	return epochs + 1, lo + base*piece/pieces, lo + base*(piece+1)/pieces, s.before(batch, piece+1, pieces) - s.before(batch, piece, pieces)
}
