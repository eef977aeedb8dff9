package schema

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
)

var vectorWords = strings.Fields(`vec vector vectors emb embed embedding embeddings pixels`)

// vectorLike matches the start of a vector in brackets.
var vectorLike = regexp.MustCompile(`^[\w.]*[\[({]`)

// hasVectors reports whether lists of equally many numbers are vectors. Whole numbers are ids, unless the user says otherwise, or the
// name and their scales suggest measurements, or they are quantized: they fit in a byte, and several are negative or the name says so.
func (c *column) hasVectors(h *container, given bool) bool {
	fractions, negatives := false, map[float64]bool{}
	for _, entries := range h.entries {
		for _, e := range entries {
			fractions = fractions || math.Abs(e.Number-math.Trunc(e.Number)) > 0
			if e.Number < 0 && len(negatives) < 2 { // one may be padding
				negatives[e.Number] = true
			}
		}
	}
	if (h.size == 2 || h.size == 3 && !fractions) && c.shareLike(vectorLike) < 0.5 {
		return false
	}
	_, largest := h.rest()
	quantized := largest < 256 && (len(negatives) > 1 || c.named(vectorWords...))
	measured := c.named("features", "numbers", "counts", "stats") && !h.embedding()
	return fractions || quantized || measured || given
}

// dimensionsMin is the least length of an embedding.
const dimensionsMin = 4

// embedding reports whether the dimensions of some vectors need no scale of their own. Real ones may have a few outliers.
func (h *container) embedding() bool {
	var deviations []float64
	offset := 0
	for _, k := range h.keys {
		if k.min < k.max {
			deviations = append(deviations, k.deviation())
			offset += int(indicator(math.Abs(k.mean()) > plainMax*k.deviation()))
		}
	}
	if h.size > unpackedMax || len(deviations) == 0 {
		return true
	}
	slices.Sort(deviations)
	outliers := len(deviations) / 16
	largest := deviations[len(deviations)-1]
	low, high := deviations[outliers], deviations[len(deviations)-1-outliers]
	return h.size >= dimensionsMin && offset <= outliers && high < scaleRatio*low && largest < plainMax*high
}

// addVector makes a column a dense input, which needs no field. Its vectors get the mean length 1, so that their unit does
// not decide how much they weigh beside the embeddings.
func (d *Draft) addVector(c *column) []field {
	in := job.DenseInput{Name: c.name, Size: c.held.size}
	var all keyNumbers
	var scales []float64
	for _, k := range c.held.keys {
		all.records += k.records
		all.sum += k.sum
		all.squares += k.squares
		scales = append(scales, k.scale())
	}
	slices.Sort(scales)
	switch largest := scales[len(scales)-1]; {
	case all.deviation() == 0:
	case largest > 255 && largest > plainMax*scales[len(scales)/2]: // too many measurements to unpack
		in.Transform, in.Deviation = "log", scaleRatio
		d.tell("the numbers of %s have very different scales, so the model gets their logarithms; standardize each position, or store the important ones as columns", quote(c.name))
	default:
		in.Transform = job.TransformStandard
		in.Mean = float32(all.mean())
		in.Deviation = float32(all.deviation() * math.Sqrt(float64(in.Size)))
	}
	d.data.Dense = append(d.data.Dense, in)
	return nil
}

// accompanyVectors keeps a constant column if only vectors are left, because every model needs a field.
func (d *Draft) accompanyVectors() error {
	if d.used() > 0 || len(d.data.Dense) == 0 {
		return nil
	}
	for i, f := range d.fields {
		if f.of != nil && !f.given && len(f.of.distinct) == 1 {
			d.fields[i].left, d.fields[i].why = false, "constant, but a model needs one field beside its vectors"
			return nil
		}
	}
	return fmt.Errorf("a model needs one field beside vectors such as %q, and no other column is of use: add a column that is always 1", d.data.Dense[0].Name)
}

func (d *Draft) writeDense(w *writer) {
	for i, in := range d.data.Dense {
		if i == 0 {
			w.line(2, "dense:  # vectors that go into the network without an embedding")
		}
		w.line(3, "- {"+denseSettings(in)+"}")
	}
}

// denseSettings returns the settings that a dense input has, as they are written in a job file.
func denseSettings(in job.DenseInput) string {
	all := fmt.Sprintf("name: %s, size: %d", quote(in.Name), in.Size)
	if in.Transform != "" {
		all += fmt.Sprintf(", transform: %s, mean: %s, deviation: %s", in.Transform, plainNumber(in.Mean), plainNumber(in.Deviation))
	}
	return all
}

// plainNumber writes a number with four digits, and without an exponent.
func plainNumber(x float32) string {
	return strconv.FormatFloat(number(fmt.Sprintf("%.4g", x)), 'f', -1, 64)
}
