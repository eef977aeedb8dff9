package job

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/compute/supernet"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
)

// OOVKey is the key of the row that dropped rows read as, with OOV.
const OOVKey = embedding.OOVKey

// ThresholdTensor is the name of the dense tensor of the thresholds, one per
// table, behind those of the network.
const ThresholdTensor = "supernet.thresholds"

// GateTensor is the name of the dense tensor of the gates, behind the thresholds.
const GateTensor = "supernet.gates"

// SoftStart is s at the start: a threshold of 3e-7 (PEP's for MovieLens).
const SoftStart = -15

// Shared is how many numbers of the tensor of thresholds belong to one table.
func (p *Pruning) Shared(dim int) int {
	switch {
	case p.Per == PerDimension:
		return dim
	case p.Per == PerField, p.Kind == Hard:
		return 1
	}
	return 0
}

// Own is how many weights of a row (ThresholdColumn) are about its thresholds.
func (p *Pruning) Own(dim int) int {
	switch p.Per {
	case PerFeature:
		return 1
	case PerValue:
		return dim
	}
	return 0
}

// gateKinds are the gates that are trained on the validation split, by Gates.Kind.
var gateKinds = map[string]supernet.GateKind{GatePrefix: supernet.PrefixGate, GateDimension: supernet.ElementGate, "": supernet.ChoiceGate}

// HeldGates reports whether there are gates that are trained on the validation split.
func (s *Search) HeldGates() bool { return strategy.Find(s.Strategy).Learns == strategy.HeldGates }

// sampleGates reports whether there are gates of single samples.
func (s *Search) sampleGates() bool { return strategy.Find(s.Strategy).Learns == strategy.SampleGates }

// ByDimension reports whether single dimensions are chosen, instead of prefixes: by gates,
// or by what thresholds leave of them.
func (s *Search) ByDimension() bool {
	return s.Gates != nil && s.Gates.Kind == GateDimension || s.Pruning.byDimension()
}

// byDimension reports whether weights of one row have thresholds of their own.
func (p *Pruning) byDimension() bool {
	return p != nil && (p.Per == PerDimension || p.Per == PerValue)
}

// Gates describes the soft gates of a supernet that has them, for so many fields.
func (j *Job) Gates(fields int) supernet.Gates {
	return supernet.Gates{Kind: gateKinds[j.Spec.Search.Gates.Kind], Fields: fields, Width: j.Spec.Model.EmbeddingDim, Choices: j.Choices()}
}

// Learns says what the supernet learns and counts beside the model. The search of another
// job can go on with it if it says the same of its own.
func (j *Job) Learns() string {
	s := j.Spec.Search
	var all []string
	add := func(format string, a ...any) { all = append(all, fmt.Sprintf(format, a...)) }
	switch {
	case s.sampleGates():
		add("gates of samples in %d clusters by %d hidden numbers", s.Gates.Clusters, s.Gates.Hidden)
	case !s.HeldGates():
	case s.Gates.Kind == GateDimension:
		add("a gate per dimension")
	case s.Gates.Kind == GatePrefix:
		add("a soft width per field")
	default:
		add("probabilities of the widths %v", j.Choices())
	}
	if p := s.Pruning; p != nil {
		add("%s thresholds per %s by norm %s", p.Kind, p.Per, p.Norm)
	}
	if len(s.Rows) > 0 {
		add("how often values occur")
	}
	if s.OOV {
		add("a vector in the place of dropped rows")
	}
	if len(all) == 0 {
		return "widths only"
	}
	return strings.Join(all, ", ")
}

// Supernet is the job of the first stage: the same, for as long as the supernet
// is trained, over which its rates fall as they do over the epochs of the winner.
func (j *Job) Supernet() *Job { return j.Stretched(j.Spec.Search.Epochs) }

// Stretched is the job with another number of epochs, and its decay_steps in proportion.
func (j *Job) Stretched(epochs int) *Job {
	s := *j
	t := &s.Spec.Train
	stretch := func(o *optim.Config) {
		once := int64(0) // the steps of the schedule that do not come with every epoch
		if extra := j.Growth().ExtraSteps(); extra > 0 && o.DecaySteps > extra {
			once = extra - o.WarmupSteps
		}
		o.DecaySteps = min(once+((o.DecaySteps-once)*int64(epochs)+int64(t.Epochs)-1)/int64(t.Epochs), optim.StepsMax)
	}
	stretch(&t.Optimizer)
	if t.DenseOptimizer != nil {
		dense := *t.DenseOptimizer
		stretch(&dense)
		t.DenseOptimizer = &dense
	}
	t.Epochs = epochs
	return &s
}

// ForEpochs is Stretched, and also neither stops early nor leaves the number of epochs to the data.
func (j *Job) ForEpochs(epochs int) *Job {
	s := j.without(autoEpochs).without(autoStopping).Stretched(epochs)
	s.Spec.Train.EarlyStopping = nil
	return s
}

// WithoutSearch is the job without its search.
func (j *Job) WithoutSearch() *Job {
	r := *j
	r.Spec.Search = nil
	gone := []string{autoSearchEpochs}
	if j.Spec.Search != nil { // see NoFinalStage
		r.Spec.Train.FinalStage, gone = nil, append(gone, autoFinalEpochs, autoFinalRate)
	}
	r.Spec.Auto = slices.DeleteFunc(slices.Clone(j.Spec.Auto), func(path string) bool { return slices.Contains(gone, path) })
	return &r
}

// Retrain is the job of the last stage: without a search, every table as wide as
// found, or with the dimensions found where dims is not nil. Of width 0 only the
// first-order weights are left, and where rows may be dropped they have tables of their
// own, because a dropped row keeps its.
func (j *Job) Retrain(widths []int, dims [][]int) (*Job, error) {
	tables, err := j.Tables()
	if err != nil {
		return nil, err
	}
	r := j.WithoutSearch()
	r.Spec.Embedding.Fields, r.Spec.Embedding.Selector = nil, j.selectorSpec()
	for i, t := range tables {
		f := embedding.Field{Name: t.Name, Width: widths[i], OwnLinear: j.Spec.Search.DropsRows(), OOV: j.Spec.Search.OOV}
		if dims != nil {
			f.Dims = dims[i]
		}
		if widths[i] == 0 {
			f = embedding.Field{Name: t.Name, Method: embedding.None}
		}
		r.Spec.Embedding.Fields = append(r.Spec.Embedding.Fields, f)
	}
	if left, err := r.Tables(); err != nil || len(left) > 0 {
		return r, err
	}
	return nil, fmt.Errorf("all fields have the width 0, and model %s has no first-order weights: there is nothing to train; raise the budget, or leave the width 0 out of spec.search.widths", j.Spec.Model.Name)
}

// StoredIn returns the job of a search's winner whose tables with embeddings have these
// formats, in the order of those of the search; nil: they have that of the job.
func (j *Job) StoredIn(precisions []string) *Job {
	r := *j
	r.Spec.Embedding.Fields = slices.Clone(j.Spec.Embedding.Fields)
	for i, p := range precisions {
		if f := &r.Spec.Embedding.Fields[i]; f.Method != embedding.None && p != embedding.F32 {
			f.Precision = p
		}
	}
	return &r
}

// gates is the tensor of the soft gates, all open.
func (j *Job) gates(id, fields int) Dense {
	g := j.Gates(fields)
	rate := j.Spec.Search.Gates.LearningRate
	if rate == 0 {
		rate = 1 // the gradients are scaled: workers know the number of steps
	}
	d := Dense{ID: uint16(id), Name: GateTensor, Size: g.Size(), Optimizer: optim.Config{Name: optim.SGD, LearningRate: rate / supernet.GateUnit}}
	switch g.Kind {
	case supernet.PrefixGate:
		d.Init = random.Init{Kind: random.Constant, Scale: float32(g.Width)}
	case supernet.ElementGate:
		d.Init = random.Init{Kind: random.Constant, Scale: 1}
	}
	return d
}

// thresholds is the tensor of what tables share of the pruning thresholds of a
// supernet; the tensor has the given number.
func (j *Job) thresholds(id, size int) Dense {
	init, o := j.thresholdTraining()
	return Dense{ID: uint16(id), Name: ThresholdTensor, Size: size, Init: init, Optimizer: o}
}

// thresholdTraining is how thresholds begin and are trained. Soft ones, s, are those of
// PEP: weight decay makes them larger at every step.
func (j *Job) thresholdTraining() (random.Init, optim.Config) {
	p := j.Spec.Search.Pruning
	if p.Kind == Soft {
		return random.Init{Kind: random.Constant, Scale: SoftStart},
			optim.Config{Name: optim.Adam, LearningRate: p.LearningRate, WeightDecay: p.Weight}.WithDefaults()
	}
	return random.Init{}, optim.Config{Name: optim.SGD, LearningRate: p.LearningRate}
}
