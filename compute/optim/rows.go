package optim

import (
	"fmt"
	"math"
	"slices"
	"sync"
)

// InBlocks reports whether Rows can update a column with this optimizer. With EveryRow it then crosses the steps that a
// row has missed in closed form, at a cost that does not depend on their number.
func (c Config) InBlocks() bool {
	return c.Version >= 2 && c.WithDefaults().HasMoments() && (c.EveryRow || c.AverageSteps == 0)
}

// RowColumn is a column of a table that Rows updates.
type RowColumn struct {
	// Config must be valid, have its defaults, and be InBlocks.
	Config Config
	// Weights and Slots are where the column's weights and slots begin in a row.
	Weights, Slots int
	Width          int
	// Frozen says that one more slot follows. Rows in which it is not zero keep the column as it is.
	Frozen bool
}

// Rows updates the rows of a table, up to BlockRows at a time. The result for a row does not depend on the others in its
// block. It is safe for concurrent use, and each goroutine needs a Block of its own.
type Rows struct {
	columns []rowColumn
	// A row has width weights, and with their slots so many numbers.
	width, numbers int
	timetables     []*timetable
	blocks         sync.Pool
	frozen         bool // some column may be
}

type rowColumn struct {
	RowColumn
	// timetable is the place in Rows.timetables.
	timetable int
	factors   stepFactors
	constants constantLanes
	// untrusted are the constants for a step that brings its trust ratio along.
	untrusted constantLanes
}

// NewRows returns the optimizer of rows that begin with width weights, and have so many numbers with their slots. Numbers
// that belong to none of the columns are only flushed.
func NewRows(columns []RowColumn, width, numbers int) *Rows {
	r := &Rows{width: width, numbers: numbers}
	for _, c := range columns {
		if !c.Config.InBlocks() {
			panic(fmt.Sprintf("compute/optim: BUG: %s of version %d cannot update blocks", c.Config.Name, c.Config.Version))
		}
		steps := c.Config
		steps.WeightDecay = 0
		at := slices.IndexFunc(r.timetables, func(t *timetable) bool { return t.c == steps })
		if at < 0 {
			at = len(r.timetables)
			r.timetables = append(r.timetables, newTimetable(steps))
		}
		column := rowColumn{RowColumn: c, timetable: at, factors: c.Config.constantFactors()}
		column.setConstants()
		r.frozen = r.frozen || c.Frozen
		r.columns = append(r.columns, column)
	}
	return r
}

// ReadCurrent is Block.Read for the stored weights of a row that has missed no step, and reports whether it could do without a block.
func (r *Rows) ReadCurrent(dst, weights []float32) bool {
	dst = dst[:len(weights)]
	for i, w := range weights {
		word := math.Float32bits(w)
		if word&math.MaxInt32 < math.Float32bits(leastWeight) { // compiled without a branch
			word = 0
		}
		dst[i] = math.Float32frombits(word)
	}
	return !r.frozen
}

func (c *rowColumn) setConstants() {
	f := &c.factors
	k := constantLanes{
		beta1: everyLane(f.Beta1), rest1: everyLane(f.Rest1), beta2: everyLane(f.Beta2), rest2: everyLane(f.Rest2),
		epsilon: everyLane(f.Epsilon), decay: everyLane(f.Decay), coupled: everyLane(f.Coupled),
		pull:  everyLane(float32(f.Coupled*f.Rest1) / (1 - f.Beta1)),
		least: everyLane(1), most: everyLane(1), half: everyLane(0.5), one: everyLane(1),
	}
	if c.rowWise() { // Block.nextSecond has updated the second moment already
		k.beta2, k.rest2 = everyLane(1), everyLane(0)
	}
	c.constants, c.untrusted = k, k
	if f.layerwise != 0 {
		c.constants.floor, c.constants.least, c.constants.most = everyLane(f.floor), everyLane(f.least), everyLane(f.most)
	}
}

// rowWise reports whether several weights share a second moment.
func (c *rowColumn) rowWise() bool { return c.Config.RowWise && c.Width > 1 }

// secondWidth is how many second moments a row has.
func (c *rowColumn) secondWidth() int {
	if c.rowWise() {
		return 1
	}
	return c.Width
}

// end is where the slots of the optimizer end, and the mark of a frozen row is.
func (c *rowColumn) end() int {
	end := c.Slots + c.Width + c.secondWidth()
	if c.Config.AverageSteps > 0 {
		end += c.Width
	}
	return end
}
