package order

import (
	"fmt"
	"hash/fnv"
	"math"
	"testing"

	"github.com/fathom-train/fathom/compute/random"
)

// unitsOf returns n units of about so many rows, of which rate says how many are positive, with the noise of a sample.
func unitsOf(n, rows int, rate func(unit int) float64) []Unit {
	units := make([]Unit, n)
	for i := range units {
		u := &units[i]
		u.Rows = rows - i%3
		for r := range u.Rows {
			if random.Unit64(random.Word(uint64(i+1), uint64(r))) < rate(i) {
				u.Positives++
			}
		}
		for m := range u.Marks {
			u.Marks[m] = uint16(30000 + random.Word(uint64(1000+m), uint64(i))%200)
		}
	}
	return units
}

// everyRow calls each with every position of a deal.
func everyRow(d *Deal, each func(lane, window, unit, row int)) {
	for pos := int64(0); pos < d.rows; pos++ {
		lane, at, _ := d.Place(pos)
		k := d.WindowOf(lane, at)
		w := d.Window(lane, k)
		w.Locate(w.Stream(3, 1, 0, lane), at, at+1, func(slice, row int) { each(lane, k, w.Slices[slice].Unit, row) })
	}
}

func byLabel(units int) func(int) float64 {
	return func(i int) float64 { return float64(i / (units - units/50)) }
}

func TestADealHasEveryRowOnce(t *testing.T) {
	for _, c := range []struct {
		units, rows, batch, lanes int
		window                    int64
	}{{1, 5, 8, 8, 1}, {7, 30, 64, 5, 100}, {50, 100, 7, 3, 1}, {50, 100, 100_000, 64, 700}, {100, 60, 256, 4, 1000}} {
		for _, rate := range []func(int) float64{func(int) float64 { return 0.3 }, byLabel(c.units)} {
			units := unitsOf(c.units, c.rows, rate)
			d, seen := NewDeal(units, c.batch, c.lanes, c.window), map[[2]int]bool{}
			everyRow(d, func(_, _, unit, row int) {
				if seen[[2]int{unit, row}] || row >= units[unit].Rows {
					t.Fatalf("%+v: row %d of unit %d comes twice, or is not there", c, row, unit)
				}
				seen[[2]int{unit, row}] = true
			})
		}
	}
}

func TestOnlySortedDataAreReadAtSeveralPlaces(t *testing.T) {
	even := func(int) float64 { return 0.03 }
	drifting := unitsOf(200, 8192, even)
	for i := range drifting {
		drifting[i].Marks[2] += uint16(i)
	}
	for name, c := range map[string]struct {
		units   []Unit
		streams int
	}{
		"shuffled":            {unitsOf(200, 8192, even), 1},
		"drifting labels":     {unitsOf(200, 8192, func(i int) float64 { return 0.03 + float64(i)/20000 }), 7},
		"drifting values":     {drifting, 7},
		"many sorted files":   {unitsOf(640, 2000, func(i int) float64 { return 0.03 + float64(i%20)/500 }), 7},
		"rare positives last": {unitsOf(200, 8192, func(i int) float64 { return float64(i / 199) }), 14},
	} {
		if got := NewDeal(c.units, 4096, 8, 1<<20).Streams(); got != c.streams {
			t.Errorf("%s: %d streams, want %d", name, got, c.streams)
		}
	}
}

// A lane is normalized by itself, so every one of its windows needs the positives of a file that is sorted by label, and all
// times of one that is sorted by time.
func TestEveryWindowOfALaneHasTheMixOfTheWhole(t *testing.T) {
	const n = 500
	units := unitsOf(n, 8192, byLabel(n))
	for _, lanes := range []int{4, 64} {
		d := NewDeal(units, 16384, lanes, 1<<20)
		for lane := range lanes {
			for k := range int(d.lanes[lane].windows) {
				w := d.Window(lane, k)
				var positives, time float64
				for i, s := range w.Slices {
					end := w.To - w.From
					if i+1 < len(w.Slices) {
						end = w.Slices[i+1].at
					}
					share := float64(end-s.at) / float64(w.To-w.From)
					positives, time = positives+share*float64(units[s.Unit].Positives)/float64(units[s.Unit].Rows), time+share*float64(s.Unit)/n
				}
				if math.Abs(positives-0.02) > 0.001 || math.Abs(time-0.5) > 0.1 {
					t.Fatalf("window %d of lane %d of %d has %.4f positives, and its mean place in the file is %.3f", k, lane, lanes, positives, time)
				}
			}
		}
	}
}

// Checkpoints continue with this order, so another one needs another job.Data.ShuffleVersion.
func TestADealKeepsItsOrder(t *testing.T) {
	h := fnv.New64a()
	for _, rate := range []func(int) float64{func(int) float64 { return 0.3 }, byLabel(100)} {
		everyRow(NewDeal(unitsOf(100, 60, rate), 250, 4, 1000), func(lane, _, unit, row int) { fmt.Fprintln(h, lane, unit, row) })
	}
	if got := h.Sum64(); got != 0x5b49f2fd00f78a47 {
		t.Errorf("the order has the checksum %#x", got)
	}
}
