package blend

import (
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/radix"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
)

// The counts of an item. See events.Item.
const (
	ofTotal = iota
	ofRecent
	ofLatest
	ofTrend
	kinds = ofTrend + len(events.HalfLives)
)

type counts [kinds]float32

// stored returns the model's counts of an item. They are decoded each time, because a copy would take 36 MB for a million items.
func (b *Blender) stored(number int32) (c counts) {
	if int(number) >= b.counts.Len() { // the catalog is newer than the model
		return c
	}
	item := b.counts.Popularity(number)
	c = counts{item.Total, item.Recent, item.Latest}
	copy(c[ofTrend:], item.Trend[:])
	return c
}

// put writes the inputs that stand for the counts. Models without trends keep the exact logarithm, and so their scores.
func (c *counts) put(x *Weights, trends bool) {
	log := kernel.Log
	if trends {
		log = quickLog
	}
	x[total] = log(c[ofTotal] + 1)
	x[Recent] = log(c[ofRecent] + 0.1)
	x[latest] = log(c[ofLatest] + 0.1)
	for k, users := range c[ofTrend:] {
		x[trend+k] = quickLog(users + 0.1)
	}
}

// putStored writes the inputs that stand for the model's own counts beside live ones.
func (c *counts) putStored(x *Weights) {
	x[storedTotal] = quickLog(c[ofTotal] + 1)
	x[storedRecent] = quickLog(c[ofRecent] + 0.1)
	x[storedLatest] = quickLog(c[ofLatest] + 0.1)
}

// mantissaLogs has the logarithms of 1 to 2 in equal steps.
var mantissaLogs = func() (logs [257]float32) {
	for i := range logs {
		logs[i] = kernel.Log(float32(256+i) / 256)
	}
	return logs
}()

// quickLog interpolates the logarithm of a positive number to five decimals. A list needs about two thousand.
func quickLog(x float32) float32 {
	bits := math.Float32bits(x)
	step := bits >> 15 & 255
	share := float32(bits&(1<<15-1)) / (1 << 15)
	mantissa := mantissaLogs[step] + float32(share*(mantissaLogs[step+1]-mantissaLogs[step]))
	return float32(float32(int32(bits>>23)-127)*math.Ln2) + mantissa
}

const (
	// Each half-life gives fromTrend candidates among its trendingMax best items, and each of risingBy gives fromLive.
	fromTrend, fromLive = 10, 20
	trendingMax         = 500
)

// rank orders the places by the model's counts, and notes which have any and which have enough.
func (b *Blender) rank() {
	order := make([]radix.Entry, len(b.numberAt))
	for number, place := range b.places { // in the order of the file
		if place < 0 {
			continue
		}
		c := b.stored(int32(number))
		if c[ofTotal] > 0 {
			b.chosen.Add(int(place))
		}
		if c[ofTotal] >= trainedEvents {
			b.trained.Add(int(place))
		}
		recent := kernel.Log(c[ofRecent] + 0.1)
		order[place] = radix.Entry{Key: uint64(radix.Of32(-recent))<<32 | uint64(radix.Of32(-c[ofTotal])), Place: place}
	}
	radix.Sort(order)
	b.popular = make([]int32, len(order))
	for i, e := range order {
		b.popular[i] = e.Place
	}
	if b.counts.Span == nil {
		return
	}
	trend := make([]float32, len(order))
	for k := range events.HalfLives {
		for number, place := range b.places[:b.counts.Len()] {
			if place >= 0 {
				trend[place] = b.counts.Trend(int32(number), k)
			}
		}
		b.trending = append(b.trending, events.Best(b.popular, trendingMax, func(place int32) float32 { return trend[place] }))
	}
}

// popularAmong returns the candidates that many users have chosen. Items without events only fill up to q.K.
func (b *Blender) popularAmong(q *Query, live *present, allows func(place int) bool) (places []int32) {
	take := func(sorted []int32, n int) {
		for i := 0; i < len(sorted) && n > 0; i++ {
			place := int(sorted[i])
			if !q.Among.Has(place) {
				continue
			}
			if !b.Chosen(place) && len(places) >= q.K { // those without events come last
				return
			}
			if allows(place) {
				places = append(places, sorted[i])
				n--
			}
		}
	}
	take(b.popular, max(fromPopular, q.K))
	for _, sorted := range b.trending {
		take(sorted, max(fromTrend, q.K))
	}
	listed := func(item uint64) bool {
		n, known := b.numbers.Of(item)
		return known && b.places[n] >= 0 && allows(int(b.places[n]))
	}
	for by := 0; by < len(risingBy) && live != nil; by++ {
		for _, r := range live.best(by, max(fromLive, q.K), listed) {
			n, _ := b.numbers.Of(r.item)
			places = append(places, b.places[n])
		}
	}
	return places
}
