package correction

import (
	"math"
	"math/bits"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/shard"
)

// The effect of a value on the logit is the sum of a part that lasts hours, one that lasts days, and one that stays.
const parts = 3

var (
	// lives has the seconds in which each part fades by a factor of e.
	lives = [parts]float64{2 * 3600, 86400, 300 * 86400}
	// variances are those of the parts before any label. The fit scales the effects, so they need only be roughly right.
	variances = [parts]float64{0.1, 0.08, 0.2}
)

// Ages are rounded down to a float32 with ageBits bits of mantissa, so that a table can have all fadings.
const (
	ageBits  = 5
	ageShift = 23 - ageBits
	ageOfOne = 127 << ageBits
)

// fadings has what is left of each part: at the age 0, and then at all ages from 1 to 2^33 seconds.
var fadings = func() (table [1 + 33<<ageBits][parts]float32) {
	table[0] = [parts]float32{1, 1, 1}
	for i := 1; i < len(table); i++ {
		age := float64(math.Float32frombits(uint32(ageOfOne+i-1) << ageShift))
		for p, life := range lives {
			if age < 20*life { // smaller factors would lead to subnormal numbers, which are slow
				table[i][p] = float32(kernel.Exp64(-age / life))
			}
		}
	}
	return table
}()

func fading(seconds int64) *[parts]float32 {
	if seconds <= 0 {
		return &fadings[0]
	}
	return &fadings[min(1+int(math.Float32bits(float32(seconds))>>ageShift)-ageOfOne, len(fadings)-1)]
}

// effect is what the labels have told about one value, as of the second at.
type effect struct {
	key  shard.Key // 0: the place is free
	at   int64
	mean [parts]float32
	// explained is how far the variance of each part is below its entry in variances.
	explained [parts]float32
}

// filter is an extended Kalman filter with a diagonal covariance. The effects of a record's values share its residual, each by its
// uncertainty. So a storm that delays all flights is not blamed on every aircraft.
type filter struct {
	// effects is a hash table with linear probing. A lookup misses the cache once, and in a map it would miss it three times.
	effects []effect
	used    int
}

// find returns the effect of a key, or the free place for it, whose means are 0.
func (f *filter) find(key shard.Key) *effect {
	place, _ := bits.Mul64(uint64(key), uint64(len(f.effects)))
	for f.effects[place].key != key && f.effects[place].key != 0 {
		if place++; place == uint64(len(f.effects)) {
			place = 0
		}
	}
	return &f.effects[place]
}

// reserve makes room for the keys of one label, so that no effect moves while it is learned.
func (f *filter) reserve() {
	needed := f.used + fieldsMax + 1
	if 3*needed <= 2*len(f.effects) {
		return
	}
	old := f.effects
	f.effects = make([]effect, 5*needed/2)
	for _, e := range old {
		if e.key != 0 {
			*f.find(e.key) = e
		}
	}
}

// weighed returns the weighted sum of an effect's parts at a second.
func (e *effect) weighed(weights *[parts]float32, second int64) float32 {
	left := fading(second - e.at)
	return float32(weights[0]*left[0]*e.mean[0]) + float32(weights[1]*left[1]*e.mean[1]) + float32(weights[2]*left[2]*e.mean[2])
}

// advance returns the effect of a value, after fading it until a second.
func (f *filter) advance(key shard.Key, second int64) *effect {
	e := f.find(key)
	if e.key == 0 {
		e.key, e.at = key, second
		f.used++
	}
	if second > e.at {
		for p, left := range fading(second - e.at) {
			e.mean[p] *= left
			e.explained[p] *= left * left
		}
		e.at = second
	}
	return e
}

// learn takes in a label. offset is added to its frozen logit.
func (f *filter) learn(l *Label, offset float64) {
	f.reserve()
	var effects [fieldsMax + 1]*effect
	// covariances are those of each part with the record's logit.
	var covariances [fieldsMax + 1][parts]float64
	second := l.At / 1e6
	mean, variance := logit(l.probability())+offset, 0.0
	for i, key := range l.Keys {
		e := f.advance(key, second)
		effects[i] = e
		for p, left := range fading(e.at - second) { // a late label tells less about the present
			covariances[i][p] = float64(left) * (variances[p] - float64(e.explained[p]))
			mean += float64(e.mean[p] * left)
			variance += float64(float64(left) * covariances[i][p])
		}
	}
	// This is MacKay's approximation of the mean of a sigmoid.
	predicted := float64(kernel.Sigmoid(float32(mean / math.Sqrt(1+float64(math.Pi/8*variance)))))
	information := float64(predicted * (1 - predicted))
	gain := 1 / (1 + float64(information*variance))
	step := gain * (l.truth() - predicted)
	for i, e := range effects[:len(l.Keys)] {
		for p, covariance := range covariances[i] {
			e.mean[p] += float32(covariance * step)
			e.explained[p] += float32(covariance * covariance * information * gain)
		}
	}
}
