package correction

import (
	"math"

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
	at   int64
	mean [parts]float32
	// explained is how far the variance of each part is below its entry in variances.
	explained [parts]float32
}

// filter is an extended Kalman filter with a diagonal covariance. The effects of a record's values share its residual, each by its
// uncertainty. So a storm that delays all flights is not blamed on every aircraft.
type filter struct {
	places  map[shard.Key]int32
	effects []effect
}

// of returns the parts of a value's effect at a time in microseconds.
func (f *filter) of(key shard.Key, at int64) (mean [parts]float32) {
	place, known := f.places[key]
	if !known {
		return mean
	}
	e := &f.effects[place]
	for p, left := range fading(at/1e6 - e.at) {
		mean[p] = e.mean[p] * left
	}
	return mean
}

// advance returns the place of a value's effect, after fading it until a second.
func (f *filter) advance(key shard.Key, second int64) int32 {
	place, known := f.places[key]
	if !known {
		place = int32(len(f.effects))
		f.places[key] = place
		f.effects = append(f.effects, effect{at: second})
	}
	if e := &f.effects[place]; second > e.at {
		for p, left := range fading(second - e.at) {
			e.mean[p] *= left
			e.explained[p] *= left * left
		}
		e.at = second
	}
	return place
}

// learn takes in a label. offset is added to its frozen logit.
func (f *filter) learn(l *Label, offset float64) {
	var places [fieldsMax + 1]int32
	// covariances are those of each part with the record's logit.
	var covariances [fieldsMax + 1][parts]float64
	second := l.At / 1e6
	mean, variance := logit(l.probability())+offset, 0.0
	for i, key := range l.Keys {
		places[i] = f.advance(key, second)
		e := &f.effects[places[i]]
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
	for i := range l.Keys {
		e := &f.effects[places[i]]
		for p, covariance := range covariances[i] {
			e.mean[p] += float32(covariance * step)
			e.explained[p] += float32(covariance * covariance * information * gain)
		}
	}
}
