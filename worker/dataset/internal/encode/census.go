package encode

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// Census counts the good records of a unit as they were read: before the holdout, the sampling and all that is fitted.
type Census struct {
	// Rows includes the records of weight 0, which scoring keeps. Nothing else does.
	Rows   int
	Hashes []uint64
	// Tallies are those of all records, of the positives, of the records that lack each field and each dense input, and of the
	// labels and the positives of each task.
	Tallies []Tally
	// Strict says that a record is bad for its label or weight, so that scoring may count others than training does.
	Strict bool
}

// Tally has the number of some records, and the sums of their weights and of the squares of these.
type Tally struct{ Records, Weight, Squares float64 }

func (t *Tally) add(w float64) {
	if w > 0 {
		*t = Tally{t.Records + 1, t.Weight + w, t.Squares + float64(w*w)}
	}
}

// count adds a record batch, once e.Bad marks the rows that no split has.
func (e *Encoder) count(c *Census) {
	s, rows := e.Schema, len(e.Bad)
	if c.Tallies == nil {
		c.Tallies = make([]Tally, 2+len(s.Fields)+len(s.Dense)+2*len(s.Tasks))
	}
	hashes, weights := make([]uint64, rows), make([]float64, rows)
	for r, label := range e.Labels {
		if !s.Retrieval || label == block.LabelPositive {
			weights[r] = 1
		}
	}
	for r, m := range e.maturity {
		if m != matured && s.Window.Checked == job.MaturedRecords {
			weights[r] = 0
		}
	}
	for _, f := range e.Faults {
		weights[f.Row] = 0
		c.Strict = c.Strict || f.Col == 0 || s.Weight != nil && f.Col == 1+s.Weight.Col ||
			slices.ContainsFunc(s.Tasks, func(t schema.Task) bool { return f.Col == 1+t.Col })
	}
	for r, good := range weights {
		if c.Rows += int(good); good > 0 && len(e.samples) > 0 {
			weights[r] = float64(e.samples[r])
		}
		if c.Tallies[0].add(weights[r]); e.Labels[r] == block.LabelPositive {
			c.Tallies[1].add(weights[r])
		}
	}
	var missing []int32
	for i := range s.Fields {
		e.Cols[i].addTo(hashes, mix(0, uint64(i)), 1)
		missing = e.Cols[i].rowsWith(missing, s.Fields[i].Hash.Missing(), rows)
		tally := c.Tallies[2+i]
		for _, r := range missing {
			tally.add(weights[r])
		}
		c.Tallies[2+i] = tally
	}
	c.Hashes = slices.Grow(c.Hashes, rows)
	for r, w := range weights {
		if w > 0 {
			c.Hashes = append(c.Hashes, e.countNumbers(c.Tallies[2+len(s.Fields):], r, w, mix(hashes[r], uint64(e.Labels[r]))))
		}
	}
}

// countNumbers counts the dense inputs and the tasks' labels of a row, and mixes them into its hash.
func (e *Encoder) countNumbers(tallies []Tally, r int, w float64, hash uint64) uint64 {
	dense := block.Rows(e.dense, len(e.Bad), r, r+1)
	for k := range e.Schema.Dense {
		in, present := &e.Schema.Dense[k], false
		for _, x := range dense[in.At:][:in.Size] {
			// The model gets zeros for a missing input, so it cannot tell the two apart unless the input is standardized.
			hash, present = mix(hash, uint64(math.Float32bits(x))), present || x == x && (x != 0 || in.Standardized)
		}
		if !present {
			tallies[k].add(w)
		}
	}
	tallies = tallies[len(e.Schema.Dense):]
	for k, y := range block.Rows(e.Targets, len(e.Bad), r, r+1) {
		if hash = mix(hash, uint64(math.Float32bits(y))); y == y {
			tallies[2*k].add(w)
		}
		if y == 1 {
			tallies[2*k+1].add(w)
		}
	}
	return hash
}
