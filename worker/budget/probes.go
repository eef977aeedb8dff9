package budget

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/matrix"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/network"
)

// sensitivity says what errors in the rows of a table cost. An error e in a row with the weight w raises the mean log
// loss by about w × e'He, where H is the curvature (the Gauss-Newton approximation, scaled to a trace of 1).
//
// Few rows are read often enough to measure their own weight. So rows are put into classes of about the same frequency in
// training, and the probes measure how much each class is read. That also shows which classes hardly come again.
type sensitivity struct {
	// curvature is left empty for rows wider than rotatedWidthMax, which only have its diagonal.
	curvature matrix.Square
	diagonal  []float64
	classes   map[int]*class
	// unknown is the weight of all values without a row, and absent is what they read.
	unknown float64
	absent  []float32
	// reads counts the values in the probes, and known those of them with a row.
	reads, known float64
	// perFrequency is the weight that the frequencies of training alone give a row, divided by its frequency.
	perFrequency float64
}

// class is the rows of about one frequency.
type class struct {
	rows, frequency float64 // sums over its rows
	reads, squares  float64 // how often the probes have read them, and the sum of the squared gradients
	weight          float64 // of one row
}

// rotatedWidthMax bounds the rows whose principal components are found, which takes a time of width³.
const rotatedWidthMax = 130

func newSensitivity(width int) *sensitivity {
	s := &sensitivity{diagonal: make([]float64, width), classes: map[int]*class{}}
	if width <= rotatedWidthMax {
		s.curvature = matrix.NewSquare(width)
	}
	return s
}

// count adds rows to their class, with the sum of their frequencies.
func (s *sensitivity) count(number int, rows, frequency float64) {
	c := s.classes[number]
	if c == nil {
		c = &class{}
		s.classes[number] = c
	}
	c.rows, c.frequency = c.rows+rows, c.frequency+frequency
}

// read adds the gradient of a row of a class, which is 0 for a value without a row.
func (s *sensitivity) read(number int, gradient []float32) {
	var squares float64
	for i, g := range gradient {
		s.diagonal[i] += square(float64(g))
		squares += square(float64(g))
	}
	if s.reads++; s.curvature.N > 0 {
		s.curvature.AddOuter(1, gradient, gradient)
	}
	if c := s.classes[number]; c != nil && number != 0 {
		c.reads, c.squares, s.known = c.reads+1, c.squares+squares, s.known+1
	} else {
		s.unknown += squares
	}
}

const (
	// priorReads is how many reads the frequencies of training count for in each class.
	priorReads = 20
	// trustedShare is the part of a weight that comes from held-out records. Tomorrow's records differ from them.
	trustedShare = 0.9
	// damping keeps the directions that the probes happen not to show from being free.
	damping = 1e-4
)

// settle turns the sums over some records into weights. Training records tell nothing about which classes come again.
// Those of one day may lack a whole segment, so a row is then worth at least what its frequency over all days says.
func (s *sensitivity) settle(records int64, heldOut, oneDay bool) {
	trace, frequency := 1e-30, 1e-30
	for _, d := range s.diagonal {
		trace += d
	}
	for i := range s.curvature.V {
		s.curvature.V[i] /= trace
	}
	for i := range s.diagonal {
		if s.diagonal[i] = s.diagonal[i]/trace + damping/float64(len(s.diagonal)); s.curvature.N > 0 {
			s.curvature.Row(i)[i] = s.diagonal[i]
		}
	}
	for _, number := range slices.Sorted(maps.Keys(s.classes)) {
		frequency += s.classes[number].frequency
	}
	perRead, perRecord := trace/max(1, s.reads), 0.5/float64(records)
	for _, c := range s.classes {
		expected := (s.known + 1) * c.frequency / frequency
		squares := float64(expected * perRead)
		if heldOut {
			measured := (c.squares + float64(priorReads*perRead)) * expected / (expected + priorReads)
			trusted := float64(trustedShare*measured) + float64((1-trustedShare)*squares)
			if !oneDay || trusted > squares {
				squares = trusted
			}
		}
		c.weight = squares * perRecord / c.rows
	}
	s.unknown *= perRecord
	s.perFrequency = (s.known + 1) / frequency * perRead * perRecord
}

// borrow takes the place of settle, with what was measured on the same table of the model before its final stage.
func (s *sensitivity) borrow(from *sensitivity) {
	s.curvature, s.diagonal, s.unknown = from.curvature, from.diagonal, from.unknown
	for number, c := range s.classes {
		c.weight = from.perFrequency * c.frequency / c.rows
		if was := from.classes[number]; was != nil {
			c.weight = was.weight
		}
	}
}

// loss is e'He.
func (s *sensitivity) loss(e []float32) (sum float64) {
	for i, x := range e {
		for j, h := range s.curvature.Row(i) {
			sum += float64(h * float64(x) * float64(e[j]))
		}
	}
	return sum
}

// curvature replaces the logits of a piece of the records by the root of the loss's second derivative.
func (m *full) curvature(logits []float32, b *dataset.Batch, piece uint64) {
	head := m.Job.Head()
	switch {
	case head.Retrieval != nil: // the gradient stands in for it (the empirical Fisher information)
		unweighted := *b
		unweighted.Samples = nil
		new(network.InBatch).Loss(&m.Job.Spec.Data, logits, slices.Clone(logits), &unweighted, 1)
	case !head.Plain:
		head.Curvature(logits, head.Predict(nil, logits), piece)
	default:
		slope, offset := float64(cmp.Or(m.Job.Spec.Calibration.Slope, 1)), float64(m.Job.Spec.Calibration.Offset)+kernel.Ln(m.Job.Spec.Data.NegativeRate)
		for i, z := range logits {
			odds := kernel.Exp64(-math.Abs(float64(slope*float64(z)) + offset))
			logits[i] = float32(slope * math.Sqrt(odds) / (1 + odds))
		}
	}
	for i, w := range b.Samples {
		kernel.Scale(float32(math.Sqrt(float64(w))), logits[i*head.Logits:][:head.Logits])
	}
}
