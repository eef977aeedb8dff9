package order

import (
	"math/bits"
	"slices"
	"sort"

	"github.com/fathom-train/fathom/compute/random"
)

// Unit is what a deal depends on of a unit.
type Unit struct {
	Rows, Positives int
	// Marks are means over its keys: units with the same mix of values have about the same.
	Marks [4]uint16
}

// Deal is the order of one part in which every lane has rows of its own, so that a worker reads only those of its lanes.
//
//  1. The rows are cut into stripes: a single one if the units are alike wherever they lie, and otherwise several, with
//     separate ones for the units that have far more positives than the others.
//  2. Every stripe is cut into one stream of consecutive rows per lane.
//  3. A lane's windows take the next rows of all its streams, in proportion to their lengths. So each has the mix of the
//     whole part, which matters because batch normalization works on a lane.
//  4. The rows of a window are permuted. Only this depends on the seed and the epoch, so that a worker's cache serves
//     every epoch.
//
// Streams are long, because to begin in the middle of a Parquet row group costs its dictionaries.
type Deal struct {
	// Run is how many consecutive rows stay together in step 4. It may be set before the first use.
	Run int64

	batch, rows int64
	// units are in the order in which the stripes have them; start has the rows before each, then all rows.
	units []int32
	start []int64
	lanes []lane
}

type lane struct {
	rows, windows int64
	streams       []stream
}

// stream is the n rows from at on, in the order of Deal.units.
type stream struct{ at, n int64 }

// stripesFor returns how many stripes sorted data have: fewer for many lanes, since every stream takes memory. They are
// primes, so that the streams do not all begin where a file does, if many equal files are each sorted by time.
func stripesFor(lanes int) int {
	switch {
	case lanes <= 4:
		return 13
	case lanes <= 8:
		return 7
	}
	return 5
}

// NewDeal deals the units of a part for steps of batch rows, which are cut into lanes as job.Sequence cuts them. The
// windows of all lanes together have windowRows rows.
func NewDeal(units []Unit, batch, lanes int, windowRows int64) *Deal {
	d := &Deal{batch: int64(batch), start: make([]int64, 1, len(units)+1), lanes: make([]lane, lanes)}
	strata, stripes := stratify(units), 1
	if len(strata) > 1 || drifts(units, min(len(units)/sectionUnits, sectionsCoarse)) || drifts(units, len(units)/sectionUnits) {
		stripes = stripesFor(lanes)
	}
	for _, stratum := range strata {
		for _, u := range stratum {
			d.rows += int64(units[u].Rows)
			d.units, d.start = append(d.units, u), append(d.start, d.rows)
		}
	}
	room := make([]int64, lanes)
	for i := range d.lanes {
		l := &d.lanes[i]
		l.rows = d.rows/d.batch*d.width(d.batch, i) + d.width(d.rows%d.batch, i)
		window := max(1, windowRows/int64(lanes))
		l.windows, room[i] = (l.rows+window-1)/window, l.rows
	}
	first := 0
	for _, stratum := range strata {
		lo, hi := d.start[first], d.start[first+len(stratum)]
		first += len(stratum)
		// As many in every stratum: where labels are sorted within times, a lane's positives and negatives are of the same ones.
		n := int64(stripes)
		for s := range n {
			d.divide(lo+scale(hi-lo, s, n), lo+scale(hi-lo, s+1, n), room, s%2 == 1)
		}
	}
	return d
}

// divide cuts the stripe [lo, hi) in proportion to the room that the lanes have left. Every second stripe is dealt
// backwards, so that no lane has the early rows of all.
func (d *Deal) divide(lo, hi int64, room []int64, backwards bool) {
	var passed int64
	at := lo
	for i := range room {
		if backwards {
			i = len(room) - 1 - i
		}
		if passed += room[i]; room[i] == 0 {
			continue
		}
		if n := lo + scale(hi-lo, passed, d.rows-lo) - at; n > 0 {
			d.lanes[i].streams = append(d.lanes[i].streams, stream{at, n})
			at, room[i] = at+n, room[i]-n
		}
	}
}

// scale returns n*a/b, rounded down.
func scale(n, a, b int64) int64 {
	hi, lo := bits.Mul64(uint64(n), uint64(a))
	q, _ := bits.Div64(hi, lo, uint64(b))
	return int64(q)
}

// width returns how many of the rows of a step a lane has.
func (d *Deal) width(rows int64, lane int) int64 {
	lanes := int64(len(d.lanes))
	return (rows + lanes - 1 - int64(lane)) / lanes
}

// Streams returns from how many places the first lane reads.
func (d *Deal) Streams() int { return len(d.lanes[0].streams) }

// Place returns the lane of a position in the part, how many rows the lane has before it, and how many positions from
// this one on are the lane's.
func (d *Deal) Place(pos int64) (lane int, at, n int64) {
	step, in := pos/d.batch, pos%d.batch
	rows, lanes := min(d.batch, d.rows-step*d.batch), int64(len(d.lanes))
	base, longer := rows/lanes, rows%lanes
	if edge := longer * (base + 1); in < edge {
		lane, in = int(in/(base+1)), in%(base+1)
	} else {
		lane, in = int(longer+(in-edge)/base), (in-edge)%base
	}
	return lane, step*d.width(d.batch, lane) + in, d.width(rows, lane) - in
}

// before returns how many rows a lane has before a window.
func (l *lane) before(window int64) (rows int64) {
	for _, s := range l.streams {
		rows += scale(s.n, window, l.windows)
	}
	return rows
}

// WindowOf returns the window that has the row at of a lane.
func (d *Deal) WindowOf(lane int, at int64) int {
	l := &d.lanes[lane]
	return sort.Search(int(l.windows), func(w int) bool { return l.before(int64(w+1)) > at })
}

// Window is the rows [From, To) of a lane.
type Window struct {
	From, To int64
	// Last says that the lane has no further rows.
	Last bool
	// Slices hold the rows, stream after stream.
	Slices []Slice
	run    int64
}

// Slice is consecutive rows of a unit.
type Slice struct {
	// Row is the first one within the unit.
	Stream, Unit, Row int
	// at counts the rows of the slices before it.
	at int64
}

// Window returns a window of a lane.
func (d *Deal) Window(lane, window int) *Window {
	l, k := &d.lanes[lane], int64(window)
	w := &Window{From: l.before(k), To: l.before(k + 1), run: d.Run}
	w.Last = w.To == l.rows
	var at int64
	for number, s := range l.streams {
		lo, hi := s.at+scale(s.n, k, l.windows), s.at+scale(s.n, k+1, l.windows)
		for i := sort.Search(len(d.units), func(i int) bool { return d.start[i+1] > lo }); lo < hi; i++ {
			w.Slices = append(w.Slices, Slice{number, int(d.units[i]), int(lo - d.start[i]), at})
			n := min(hi, d.start[i+1]) - lo
			lo, at = lo+n, at+n
		}
	}
	return w
}

// Units returns the units in which a lane has rows. One may come several times.
func (d *Deal) Units(lane int) (units []int) {
	for window := range int(d.lanes[lane].windows) {
		for _, slice := range d.Window(lane, window).Slices {
			units = append(units, slice.Unit)
		}
	}
	return units
}

// Stream returns what permutes the rows of a window. first is the position at which its part begins.
func (w *Window) Stream(seed, epoch uint64, first int64, lane int) uint64 {
	return random.Stream(seed, random.ShuffleWindow, epoch, uint64(first+w.From), uint64(1+lane))
}

// Locate calls each with the slice and the row within its unit that the rows [lo, hi) of the lane map to.
func (w *Window) Locate(stream uint64, lo, hi int64, each func(slice, row int)) {
	permuteRange(stream, w.To-w.From, lo-w.From, hi-w.From, w.run, func(at int64) {
		slice := sort.Search(len(w.Slices), func(i int) bool { return w.Slices[i].at > at }) - 1
		each(slice, w.Slices[slice].Row+int(at-w.Slices[slice].at))
	})
}

// stratify returns the numbers of the units. Those in which the odds of a positive are four times those of all
// rows are a group of their own: in a file that is sorted by label they may be too few for every lane to get some otherwise.
func stratify(units []Unit) [][]int32 {
	const beyondChance = 32 // positives
	var rows, positives int64
	for _, u := range units {
		rows, positives = rows+int64(u.Rows), positives+int64(u.Positives)
	}
	strata := make([][]int32, 2)
	for i, u := range units {
		n, stratum := int64(u.Rows), 0
		if int64(u.Positives) > max(scale(n, 4*positives, rows+3*positives), scale(n, positives, rows)+beyondChance) {
			stratum = 1
		}
		strata[stratum] = append(strata[stratum], int32(i))
	}
	return slices.DeleteFunc(strata, func(s []int32) bool { return len(s) == 0 })
}

// Data are tested for drift in a few long sections, which shows a slow one, and in sections of a few units, which shows one
// that begins anew in every file.
const sectionsCoarse, sectionUnits = 32, 4

// drifts reports whether it matters where in the part a unit lies: whether, by its labels or by one of its marks, sections
// of consecutive units differ more from each other than their units do. That is an analysis of variance. With too few units
// to tell, it may matter.
func drifts(units []Unit, sections int) bool {
	const sectionsMin, ratio = 4, 4
	if sections < sectionsMin {
		return true
	}
	for measure := range 1 + len(Unit{}.Marks) {
		value := func(u Unit) float64 {
			if measure == 0 {
				return float64(u.Positives) / float64(u.Rows)
			}
			return float64(u.Marks[measure-1])
		}
		var within float64
		for s := range sections {
			within += spread(units[s*len(units)/sections:(s+1)*len(units)/sections], value)
		}
		between := spread(units, value) - within
		if between/float64(sections-1) > ratio*within/float64(len(units)-sections) {
			return true
		}
	}
	return false
}

// spread sums the squared distances of the units' values from their mean, weighted by their rows. Products are rounded
// by themselves, so that every processor finds the same.
func spread(units []Unit, value func(Unit) float64) (squares float64) {
	var sum, rows float64
	for _, u := range units {
		sum, rows = sum+float64(float64(u.Rows)*value(u)), rows+float64(u.Rows)
	}
	for _, u := range units {
		d := value(u) - sum/rows
		squares += float64(float64(u.Rows) * float64(d*d))
	}
	return squares
}
