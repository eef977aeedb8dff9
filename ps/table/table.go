package table

import (
	"fmt"
	"math"
	"math/bits"
	"sync/atomic"
	"unsafe"

	"github.com/zeebo/xxh3"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/shard"
)

const (
	// pageMax bounds a page, unless it holds a single row.
	pageMax  = 256 << 10
	keyBytes = 8
	// rowsMax keeps row number plus one in 32 bits.
	rowsMax = math.MaxUint32 - 1
)

// column is a Column with its place in the row.
type column struct {
	init       random.Init
	optimizer  optim.Optimizer
	weights    int // first weight
	slots      int // first slot, counted from the start of the row
	width      int
	slotsWidth int
	everyRow   bool    // steps that miss a row update this column all the same
	inBlocks   bool    // Table.blocks updates it, and not optimizer
	trust      float32 // ratio of the updates to come, 0: each row's own
	factor     float32 // of their rates, 0: none
}

// Table holds the rows of one table. See the package comment for what may run
// at the same time.
type Table struct {
	schema    Schema
	seed      uint64
	columns   []column
	width     int
	rowFloats int  // of a row as it is stored
	stride    int  // bytes of a row in a page
	rowBits   uint // log2 of the rows of a page

	// wholeFloats is the length of a row in float32. With a State, runs say how it is stored, and opened is room for one.
	wholeFloats int
	runs        []run
	opened      []float32

	// uses is where a row counts the occurrences of its value, 0: nowhere. regions then has the rows of each shard.Region.
	uses    int
	regions []uint32

	pool *pool
	base []unsafe.Pointer // of the pages

	rows  int
	index index
	hash  [2]uint64
	// terms has the hashes of the first rows, or zeros where they are not known. See Expect.
	terms []xxh3.Uint128
	// changes is nil unless they are tracked.
	changes *changes

	// waiting counts the values that have no row yet; nil where none has to wait.
	waiting *Table
	// line is the shape of its rows if they are the lines of a sketch.
	line      shard.Line
	estimated atomic.Pointer[estimate]
	// sifted says that the values of the update under way are counted already, and sifter has the memory for that.
	sifted bool
	sifter sifter
	// commonBits has the bit of each common key, by its low bits.
	commonBits [commonBitCount / 64]uint64
	// seen is where a row has the last step with its value; 0: nowhere.
	seen    int
	expired uint64

	// age is where a row counts its updates, 0: nowhere. unpaced has room for the weights of a row.
	age     int
	unpaced []float32

	// blocks is nil unless some columns are updated in blocks of rows. updater is the writer's own.
	blocks *optim.Rows
	// counts is Schema.onlyCounts.
	counts  bool
	updater updater
	claimed []claimed // scratch of UpdateRowsOn

	// Of a lazy table: the step applied last, and a gradient of nothing.
	lazy    bool
	now     uint64
	since   uint64 // the steps up to this one are not a row's that has none yet
	factors []Factor
	// Of a lazy table that replays the missed steps:
	zeros []float32
	turns []byte // when Sweep reaches each row; it appends those of new rows
}

// New returns an empty table. Unset fields of the optimizers take their
// defaults.
func New(s Schema, seed uint64) (*Table, error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}
	t := &Table{schema: s, seed: seed, width: s.Width(), counts: s.onlyCounts()}
	t.updater.table = t
	t.rowFloats = t.width
	for _, k := range s.Common {
		t.commonBits[k%commonBitCount/64] |= 1 << (k % 64)
	}
	at := 0
	for _, c := range s.Columns {
		o, err := optim.New(c.Optimizer.WithDefaults())
		if err != nil {
			return nil, fmt.Errorf("table %d %q: column %q: %w", s.ID, s.Name, c.Name, err)
		}
		if c.Frozen {
			o = freezes(o)
		}
		n := o.Slots(c.Width)
		t.columns = append(t.columns, column{
			init: c.Init, optimizer: o, weights: at, width: c.Width,
			slots: t.rowFloats, slotsWidth: n, everyRow: c.Optimizer.EveryRow,
		})
		at += c.Width
		t.rowFloats += n
		if c.Optimizer.EveryRow {
			t.lazy, t.since = true, uint64(c.Optimizer.Since)
		}
	}
	numbers := t.rowFloats
	if s.ExpireSteps > 0 {
		t.seen = t.rowFloats
		t.rowFloats++
	}
	if s.Uses {
		t.uses, t.regions = t.rowFloats, make([]uint32, shard.Regions)
		t.rowFloats += usesWords
	}
	if s.countsUpdates() {
		t.age = t.rowFloats
		t.rowFloats++
	}
	if t.lazy {
		t.rowFloats++ // the last step the row has seen
	}
	if t.useBlocks(numbers); t.replays() {
		t.zeros = make([]float32, t.width)
	}
	if t.wholeFloats = t.rowFloats; s.State != "" {
		runs, words := t.packing()
		t.runs, t.opened, t.rowFloats = runs, make([]float32, t.wholeFloats), t.rowFloats-numbers+words
	}
	t.stride = 4 * t.rowFloats
	// A power of two, so that finding a row takes no division.
	t.rowBits = uint(bits.Len(uint(max(1, pageMax/(t.stride+keyBytes)))) - 1)
	// Whole cache lines, so that rows of whole lines lie on no more of them.
	t.pool = &pool{pageBytes: ((t.stride<<t.rowBits+7)&^7 + keyBytes<<t.rowBits + 63) &^ 63}
	t.pool.enter(nil)
	if s.MinCount > 1 {
		waiting, err := New(s.Waiting(), seed)
		if err != nil {
			t.Close()
			return nil, err
		}
		t.waiting = waiting
		t.line = s.line()
	}
	return t, nil
}

// Schema returns the table's schema.
func (t *Table) Schema() Schema { return t.schema }

// Width returns the weights of one row.
func (t *Table) Width() int { return t.width }

// RowFloats returns the 32-bit words of one row as it is stored.
func (t *Table) RowFloats() int { return t.rowFloats }

// RowBytes returns the bytes of one row in a block of View.Block and Load.
func (t *Table) RowBytes() int { return BlockRow(t.rowFloats) }

// Rows returns the number of rows.
func (t *Table) Rows() int { return t.rows }

// Bytes returns the memory held for rows and index.
func (t *Table) Bytes() int {
	n := t.pool.size() + t.index.size()
	if t.waiting != nil {
		n += t.waiting.Bytes()
	}
	return n
}

// Hash returns the sum over all rows of a 128-bit hash of key, weights and
// slots: low word, high word. The sums of the shards of a table add up (with
// wrap-around at 128 bits) to that of the whole table. Values that wait count, too.
func (t *Table) Hash() [2]uint64 {
	if t.waiting != nil {
		return AddHash(t.hash, t.waiting.hash)
	}
	return t.hash
}

// Close frees the memory once the last view is released. The table must not be
// used afterwards.
func (t *Table) Close() {
	if t.waiting != nil {
		t.waiting.Close()
	}
	t.pool.leave(nil, nil)
	t.index.release()
	t.base = nil
	t.terms = nil
	t.rows, t.hash = 0, [2]uint64{}
}

// Row returns the whole row of a key, slots included. It must not be changed
// and is valid until the next Update, View or Close.
func (t *Table) Row(k shard.Key) ([]float32, bool) {
	row := t.find(k, spread(k))
	if row == none {
		return nil, false
	}
	return t.Whole(t.floats(t.at(row))), true
}

// Has reports whether a key has a row.
func (t *Table) Has(k shard.Key) bool { return t.find(k, spread(k)) != none }

// Init writes the initial weights of a key: element j of a column depends only
// on seed, column, key and j. Not on the table, so that a field whose rows move
// to a narrower table of their own begins with the same values.
func (t *Table) Init(dst []float32, k shard.Key) {
	for i := range t.columns {
		c := &t.columns[i]
		stream := random.Stream(t.seed, random.InitRow, 0, uint64(i), uint64(k))
		c.init.Fill(dst[c.weights:c.weights+c.width], stream)
	}
}

// Update applies one step's gradient (of all columns) to a row, creating it
// when it is absent.
func (t *Table) Update(k shard.Key, g []float32, step optim.Step) {
	if len(g) != t.width {
		panic(fmt.Sprintf("ps/table: BUG: gradient of %d elements for rows of width %d", len(g), t.width))
	}
	t.update(nil, k, none, g, &step)
	t.updater.end(step)
	t.takeHash(&t.updater)
}

// updateColumns updates the columns of a whole row that are not updated in blocks.
func (t *Table) updateColumns(row, g []float32, step optim.Step, pace float32) {
	if t.schema.Columns[0].Optimizer.AverageSteps > 0 { // the weights may change places with their average, which is no update
		step.Rate, pace = step.Rate*pace, 1
	}
	if pace != 1 {
		t.unpaced = append(t.unpaced[:0], row[:t.width]...)
	}
	for i := range t.columns {
		if c := &t.columns[i]; !c.inBlocks {
			c.optimizer.Update(row[c.weights:c.weights+c.width], row[c.slots:c.slots+c.slotsWidth], g[c.weights:c.weights+c.width], c.stepOf(step))
		}
	}
	if pace != 1 {
		t.scaleUpdate(row, pace)
	}
}

// stepOf returns a step with the column's trust ratio and factor.
func (c *column) stepOf(step optim.Step) optim.Step {
	step.Trust = c.trust
	if c.factor != 0 {
		step.Rate *= c.factor
	}
	return step
}

// Insert creates the row of a key that has none, closed or not: with its initial
// weights, which set may then change. Its slots are zero.
func (t *Table) Insert(k shard.Key, set func(weights []float32)) {
	mem := t.create(k, spread(k))
	row := t.open(mem)
	w := row[:t.width]
	t.Init(w, k)
	t.see(row, t.now)
	if set != nil {
		set(w)
	}
	t.assumeUses(row)
	t.store(k, mem, t.now)
}

// InsertRow creates the row of a key that has none, as it is after the steps so far (SetNow)
// without an update. set may change all of it, weights and slots.
func (t *Table) InsertRow(k shard.Key, set func(row []float32)) {
	if t.waiting != nil && !t.sketched() {
		t.waiting.drop(k)
	}
	mem := t.create(k, spread(k))
	row := t.open(mem)
	t.Init(row, k)
	if t.lazy {
		t.lead(row, t.now)
	}
	t.see(row, t.now)
	set(row)
	t.assumeUses(row)
	t.store(k, mem, t.now)
}

// ChangeRow lets set change the row of a key that has one, weights and slots.
func (t *Table) ChangeRow(k shard.Key, set func(row []float32)) {
	mem := t.writable(t.find(k, spread(k)))
	t.unhash(k, mem)
	set(t.open(mem))
	t.store(k, mem, t.now)
}

// Part is where a column stands in a row.
type Part struct{ Weights, Slots []float32 }

// Part returns a column of a whole row.
func (t *Table) Part(column int, row []float32) Part {
	c := &t.columns[column]
	return Part{row[c.weights : c.weights+c.width], row[c.slots : c.slots+c.slotsWidth]}
}

// create appends a row of zeros for a key that has none.
func (t *Table) create(k shard.Key, h uint64) unsafe.Pointer {
	if t.rows >= rowsMax {
		panic(fmt.Sprintf("ps/table: table %q has %d rows, the most a shard can hold: use more shards", t.schema.Name, t.rows))
	}
	n := uint32(t.rows)
	if t.rows == len(t.base)<<t.rowBits {
		t.base = append(t.base, t.pool.get())
	}
	if t.rows++; t.uses > 0 {
		t.regions[shard.Region(k)]++
	}
	mem := t.writable(n) // a view may have a row that stood here before
	clear(unsafe.Slice((*byte)(mem), t.stride))
	*t.key(n) = k
	t.index.insert(h, n)
	return mem
}

// key returns the place of a row's key.
func (t *Table) key(row uint32) *shard.Key {
	return &t.keysOf(t.base[row>>t.rowBits])[row&(1<<t.rowBits-1)]
}

// at returns the memory of a row for reading.
func (t *Table) at(row uint32) unsafe.Pointer {
	return unsafe.Add(t.base[row>>t.rowBits], int(row&(1<<t.rowBits-1))*t.stride)
}

// keysOf returns the keys of a page, which stand behind its rows.
func (t *Table) keysOf(page unsafe.Pointer) []shard.Key {
	return unsafe.Slice((*shard.Key)(unsafe.Add(page, (t.stride<<t.rowBits+7)&^7)), 1<<t.rowBits)
}

// writable is at for writing: views keep the row as it is before.
func (t *Table) writable(row uint32) unsafe.Pointer {
	mem := t.at(row)
	if int(row) < len(t.terms) {
		t.terms[row] = xxh3.Uint128{}
	}
	if t.changes != nil {
		t.changes.mark(row)
	}
	if views := t.pool.views.Load(); views != nil {
		for _, v := range *views {
			v.keep(row, mem)
		}
	}
	return mem
}

// floats returns the words of a row's memory.
func (t *Table) floats(mem unsafe.Pointer) []float32 {
	return unsafe.Slice((*float32)(mem), t.rowFloats)
}

// Slots returns the optimizer slots of a column of one row.
func (t *Table) Slots(column int) int { return t.columns[column].slotsWidth }

// StateBytes returns what the weights and slots of a column of one row take.
func (t *Table) StateBytes(column int) int {
	if t.runs == nil {
		return 4 * (t.columns[column].width + t.Slots(column))
	}
	slots := t.runs[len(t.columns)+2*column:]
	return t.runs[column].bytes() + slots[0].bytes() + slots[1].bytes()
}
