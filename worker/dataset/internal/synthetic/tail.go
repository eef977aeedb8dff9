package synthetic

import (
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/random"
)

// tail is a categorical field all of whose ids bear on the label (job.Synthetic.LongTail). It has no tables, because there
// may be billions of ids: their frequencies and their weights are computed when they are drawn.
type tail struct {
	seed, field uint64
	day         int
	vocabulary  int64
	// power is 1 minus the exponent of the frequencies, and span the integral of the frequencies over all ids.
	power, span float64
	// linear and latent scale the weights.
	linear, latent float64
}

func (t *Teacher) newTail(field int) *tail {
	c := t.Conf
	l := &tail{seed: c.Seed, field: uint64(field), vocabulary: c.Vocabulary, power: 1 - c.Zipf, linear: 1, latent: 1}
	l.span = kernel.Ln(float64(c.Vocabulary + 1))
	if math.Abs(l.power) < 1e-6 {
		l.power = 0
	} else {
		l.span = kernel.Exp64(float64(l.power*l.span)) - 1
	}
	return l
}

// draw returns the id for a random word, by inverting the distribution of a continuous power law.
func (l *tail) draw(word uint64) int32 {
	logarithm := float64(float64(word>>11) / (1 << 53) * l.span)
	if l.power != 0 {
		logarithm = kernel.Ln(1+logarithm) / l.power
	}
	return int32(min(max(int64(kernel.Exp64(logarithm)), 1), l.vocabulary) - 1)
}

// lookUp returns what an id is called on the day, and writes its first-order weight and then its latent vector.
func (l *tail) lookUp(id int32, weights []float32) (value int32) {
	came := cameOn(random.Stream(l.seed, random.Teacher, 3, l.field, 0), int(id), l.day)
	stream := random.Stream(l.seed, random.Teacher, 5+uint64(came), l.field, uint64(id))
	keeps, takes := turned(l.day)
	scale := l.linear
	for i := range weights {
		w := float64(bell(random.Word(stream, uint64(2*i+1))))
		if l.day > 0 {
			w = float64(keeps*w) + float64(takes*float64(bell(random.Word(stream, uint64(2*i+2)))))
		}
		weights[i] = float32(w * scale)
		scale = l.latent
	}
	if came == 0 {
		return id
	}
	return ^int32(random.Word(stream, 0) >> 33) // negative, so that it is none of the first day's
}
