package eval

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"sync"
)

// Scratch is a temporary file.
type Scratch interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
}

// Collector takes numbered blocks in any order and gives the result of Merge, in bounded memory. What does not fit goes
// to a temporary file: 4 bytes for a sample, or 17 if it has a group, and 8 or 25 with weights. It is safe for concurrent use.
type Collector struct {
	// Memory is how many bytes of samples are held. With 0 all are, and the other two fields are not used.
	Memory int
	// Create makes the file.
	Create func() (Scratch, error)
	// Warn is called once if the file cannot be written. All further samples are then held in memory.
	Warn func(error)

	mu               sync.Mutex
	losses           []float64   // by block, because they are summed in that order
	sums             [][]float64 // likewise
	parts            []*Collector
	has              []bool
	samples, invalid uint64
	pairs            sorter[pair]
	members          sorter[member]
	file             Scratch
	fileSize         int64
	bins             []logitBin
	unit             float64 // the weight of one effective sample

	keepsSlope  bool
	keepsMean   bool
	trustsSlope bool
}

// Add takes a block, unless it has one of that number.
func (c *Collector) Add(block int, a *Accumulator) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.has) <= block {
		c.has, c.losses, c.sums = append(c.has, false), append(c.losses, 0), append(c.sums, nil)
	}
	if c.has[block] {
		return
	}
	c.pairs.order, c.members.order = pairOrder, memberOrder
	c.has[block], c.losses[block] = true, a.lossSum
	c.addParts(block, a)
	c.samples, c.invalid = c.samples+uint64(len(a.pairs)+len(a.grouped)), c.invalid+a.invalid
	c.pairs.held, c.members.held = append(c.pairs.held, a.pairs...), append(c.members.held, a.grouped...)
	for _, m := range a.grouped {
		c.pairs.held = append(c.pairs.held, m.pair)
	}
	if c.Memory > 0 && len(c.pairs.held)*pairOrder.stored+len(c.members.held)*memberOrder.stored > c.Memory {
		if err := c.spill(); err != nil {
			c.Memory = 0
			c.Warn(err)
		}
	}
}

func (c *Collector) spill() (err error) {
	if c.file == nil {
		file, err := c.Create()
		if err != nil {
			return err
		}
		c.file = file
	}
	if c.fileSize, err = c.pairs.spill(c.file, c.fileSize); err == nil {
		c.fileSize, err = c.members.spill(c.file, c.fileSize)
	}
	return err
}

// Result combines the blocks, and frees their memory and the file. It is called once.
func (c *Collector) Result() (r Result, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pairs.order, c.members.order = pairOrder, memberOrder
	r = Result{Samples: c.samples, Invalid: c.invalid}
	for _, loss := range c.losses {
		r.LogLoss += loss
	}
	c.bins = r.rank(c.pairs.ascending(&err))
	c.unit, r.LogLoss = r.Weight/r.Effective, r.LogLoss/cmp.Or(r.Weight, 1)
	r.measureGroups(c.members.ascending(&err))
	if c.file != nil {
		err = errors.Join(err, c.file.Close())
	}
	c.pairs, c.members, c.file = sorter[pair]{}, sorter[member]{}, nil
	if err != nil {
		return Result{}, fmt.Errorf("read the scores back from their temporary file: %w", err)
	}
	err = c.mergeParts(&r)
	return r, err
}
