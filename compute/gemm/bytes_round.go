package gemm

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/random"
)

// Rounded is a matrix that is rounded to bytes twice, because a layer sums once along its rows and once along its columns.
//
// The largest magnitude of a line becomes byteMax. Noise may be added before rounding, so that a number far below that still counts
// on average, while 0 stays 0. A line with a NaN or an infinity gets the scale NaN, so all its products are NaN.
type Rounded struct {
	// Rows has a line for each row, and Columns for each column.
	Rows, Columns Bytes
	// Outliers are the columns that count as 0 in Rows. The caller adds their terms in float32.
	Outliers []int

	inverses []float32 // of the scales of the rows, and then of the columns
	masks    []uint32
	tail     []float32
}

// Role says which of the two forms of a Rounded are the left operand A of their product, and which noise they get.
type Role struct {
	// rows and columns are the offsets of the bytes.
	rows, columns int8
	noise         *noiseTable
	hasOutliers   bool
}

// The roles in a layer, whose products are inputs times weights, gradients times weights, and gradients times inputs.
// Weights go to the nearest level: all samples share their error, so noise would not average out within a lane.
var (
	Weights   = Role{noise: new(noiseTable)}
	Inputs    = Role{rows: byteMax, noise: &noise, hasOutliers: true}
	Gradients = Role{rows: byteMax, columns: byteMax, noise: &noise}
)

const (
	// The kernels round a patch of four rows and eight columns at a time.
	patchRows, patchColumns = wordTerms, 8
	// noiseLevels is the number of different amounts of noise.
	noiseLevels = 256
	// noiseStep scatters the places at which the patches of consecutive rows begin to read the noise.
	noiseStep = 0x9e3779b9
	// outlierRatio is above how many times the mean magnitude a column is an outlier. So under a sixth of the columns can be.
	outlierRatio = 6
	// leastMagnitude keeps the product of two scales a normal number.
	leastMagnitude = 0x1p-50
)

// noiseTable has what is added to the rows of patches.
type noiseTable [noiseLevels + patchRows][patchColumns]float32

// noise has all levels between -0.5 and 0.5 in each column, in a shuffled order. Its first rows are repeated at the end.
var noise = func() (rows noiseTable) {
	for column := range patchColumns {
		for i := range noiseLevels {
			other := random.Word(uint64(column), uint64(i)) % uint64(i+1)
			rows[i][column] = rows[other][column]
			rows[other][column] = float32(2*i+1-noiseLevels) / (2 * noiseLevels)
		}
	}
	copy(rows[noiseLevels:], rows[:])
	return rows
}()

// Round sets r to x [rows, cols], which is not empty. The seed chooses the noise.
func (r *Rounded) Round(x []float32, rows, cols int, role Role, seed uint64) {
	r.round(chosenByteKernel(), x, rows, cols, role, seed)
}

func (r *Rounded) round(k byteKernel, x []float32, rows, cols int, role Role, seed uint64) {
	r.Rows.reset(rows, cols, role.rows)
	r.Columns.reset(cols, rows, role.columns)
	high, wide := padded(rows), padded(cols)
	r.inverses = resized(r.inverses, high+wide)
	r.setMasks(cols)
	body := rounding{x: x, stride: cols, wide: wide, masks: r.masks, rows: r.Rows, columns: r.Columns,
		rowInverses: r.inverses[:high], columnInverses: r.inverses[high:], noise: role.noise, seed: uint32(seed)}

	// The kernels read whole strips, and so into the next row. The last rows are therefore copied, and get zeros behind them.
	body.end = max(0, rows-(wide-1)/cols) / patchRows * patchRows
	r.tail = resized(r.tail, (high-body.end)*cols+wide)
	clear(r.tail[copy(r.tail, x[body.end*cols:rows*cols]):])
	tail := body
	tail.x, tail.first, tail.end = r.tail, body.end, high

	k.measure(&body)
	k.measure(&tail)
	r.Outliers = r.Outliers[:0]
	if role.hasOutliers {
		r.setAsideOutliers(k, &body, &tail)
	}
	r.Rows.setScales(body.rowInverses)
	r.Columns.setScales(body.columnInverses)
	k.round(&body)
	k.round(&tail)
	if role.rows == 0 {
		r.Rows.clearPadding()
	}
	for _, column := range r.Outliers {
		r.Rows.clearTerm(column)
	}
}

// setAsideOutliers finds the columns that would leave the others hardly any levels, and measures the rows again without them.
// The length of a history, for example, is a hundred times as large as the embeddings beside it.
func (r *Rounded) setAsideOutliers(k byteKernel, body, tail *rounding) {
	magnitudes := r.Columns.scales[:r.Columns.lines]
	bound := kernel.Sum(magnitudes) * (outlierRatio / float32(len(magnitudes)))
	for column, most := range magnitudes {
		if most > bound {
			r.Outliers = append(r.Outliers, column)
			r.masks[column] = 0
		}
	}
	if len(r.Outliers) == 0 {
		return
	}
	k.measure(body)
	k.measure(tail)
	for _, column := range r.Outliers {
		r.masks[column] = math.MaxInt32
	}
}

func resized[T any](s []T, n int) []T { return slices.Grow(s[:0], n)[:n] }

func (b *Bytes) reset(lines, terms int, offset int8) {
	b.lines, b.terms, b.offset = lines, terms, offset
	b.data = resized(b.data, padded(lines)*padded(terms))
	b.scales = resized(b.scales, padded(lines))
	clear(b.scales)
}

func (r *Rounded) setMasks(cols int) {
	if len(r.masks) == cols {
		return
	}
	r.masks = make([]uint32, cols, padded(cols))
	for j := range r.masks {
		r.masks[j] = math.MaxInt32
	}
}

// setScales turns the largest magnitudes, which the scales hold so far, into the scales and their inverses.
func (b *Bytes) setScales(inverses []float32) {
	for i, most := range b.scales {
		if most < leastMagnitude {
			most = leastMagnitude
		} else if most > math.MaxFloat32 {
			most = float32(math.NaN())
		}
		b.scales[i] = most * (1.0 / byteMax)
		inverses[i] = byteMax / most
	}
}

// clearPadding removes what the kernels have read of the next row. In A that may stay, because B has zeros there.
func (b *Bytes) clearPadding() {
	for term := b.terms; term < padded(b.terms); term++ {
		b.clearTerm(term)
	}
}

// clearTerm makes a term 0 in all lines.
func (b *Bytes) clearTerm(term int) {
	for first := 0; first < b.lines; first += ByteStrip {
		strip := b.data[b.at(first, term):]
		for line := range ByteStrip {
			strip[line*wordTerms] = b.offset
		}
	}
}

// rounding is a call of a kernel for the rows [first, end) of a matrix, which are whole patches. x begins with the first of them.
type rounding struct {
	x                        []float32
	first, end, stride, wide int
	// masks take the sign from a number. Their capacity has zeros for the columns of padding.
	masks                       []uint32
	rows, columns               Bytes
	rowInverses, columnInverses []float32
	noise                       *noiseTable
	seed                        uint32
}

// measurePortable raises the scales of rows and columns to their largest magnitude. Bits are compared, so a NaN is the largest.
func (r *rounding) measurePortable() {
	for i := r.first; i < r.end; i++ {
		var most uint32
		for j, mask := range r.masks {
			magnitude := math.Float32bits(r.x[(i-r.first)*r.stride+j]) & mask
			most = max(most, magnitude)
			r.columns.scales[j] = math.Float32frombits(max(math.Float32bits(r.columns.scales[j]), magnitude))
		}
		r.rows.scales[i] = math.Float32frombits(most)
	}
}

// roundPortable defines the bytes.
func (r *rounding) roundPortable() {
	for i := r.first; i < r.end; i++ {
		start := int((r.seed + uint32(i/patchRows)) * noiseStep >> 24)
		for j, v := range r.x[(i-r.first)*r.stride:][:r.wide] {
			added := r.noise[(start+j/patchColumns*patchRows)%noiseLevels+i%patchRows][j%patchColumns]
			r.rows.data[r.rows.at(i, j)] = roundByte(v, r.rowInverses[i], added) + r.rows.offset
			r.columns.data[r.columns.at(j, i)] = roundByte(v, r.columnInverses[j], added) + r.columns.offset
		}
	}
}

func roundByte(v, inverse, added float32) int8 {
	return int8(math.RoundToEven(float64(kernel.FMA(v, inverse, added))))
}
