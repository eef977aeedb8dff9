package model

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/layer"
)

// Column is one part of the embedding row of a key.
type Column struct {
	Name string
	// Width is the number of values per key.
	Width int
}

// Names of the columns.
const (
	Linear    = "linear"    // the weight of the key itself
	Embedding = "embedding" // its vector
)

// The kinds of dense tensors.
const (
	Weight  = layer.Weight
	Running = layer.Running
)

// Param describes one dense tensor.
type Param = layer.Param

// Spans divides events among samples.
type Spans = layer.Spans

// Input is one lane's samples as the model sees them.
type Input struct {
	// N is the number of samples; zero is valid.
	N int
	// Columns has for every column c of the model, after gather and pooling, the
	// values [N, fields*width_c]. They must stay unchanged until Backward is done.
	Columns [][]float32
	// Events says which events of each of the model's Histories belong to each sample. Their embeddings follow the columns.
	Events []Spans
	// Dense has the dense inputs side by side, [N, sum of their sizes].
	Dense []float32
	// Shared is how many of the first fields have the same values in all samples, as far as it is
	// known; only models with OnlyScores make use of it.
	Shared int
	// Context may say the same of every field, and behind them of every dense input.
	Context []bool
	// Train selects the lane's own BatchNorm statistics and dropout; Backward may
	// only follow a Forward in training.
	Train bool
	// Unrounded makes a model with Int8 compute in float32, as it always does outside of training.
	Unrounded bool
	// Share is N divided by the samples of the global batch.
	Share float32
	// Stream is the lane's random stream, of (seed, step, lane).
	Stream uint64
}

// Model computes the logits of samples: one each, unless its Signature has more outputs. Tensors p and their gradients dp are in
// the order of Params, columns and their gradients dx in the order of Columns.
type Model interface {
	// Columns lists the columns of the embedding rows.
	Columns() []Column
	// Params lists the dense tensors; the order is fixed.
	Params() []Param
	// Forward returns the logits [N, outputs], valid until the next call, and keeps what
	// Backward needs.
	Forward(p [][]float32, x Input) []float32
	// Backward overwrites dp and dx with the gradients of the last Forward's
	// input, given those of its logits. For a Running tensor dp is the lane's
	// statistic times Input.Share.
	Backward(p [][]float32, dLogits []float32, dp [][]float32, dx [][]float32)
}

// Separate is a model whose samples have nothing to do with each other, so that
// a lane's may go forward and backward some at a time, in their order. The bits
// are those of all at once, but see MultipliesBytes.
type Separate interface {
	Model
	// Continue says that the samples of the next Forward follow those of the last
	// one: its Backward goes on with the sums in dp instead of overwriting them.
	Continue()
	// PieceSamples is how many samples at a time leave what a pass keeps in a near
	// cache.
	PieceSamples() int
}

// fewSamples is PieceSamples of models that keep little but the embeddings.
const fewSamples = 16

// Signature says what a network reads and what it computes.
type Signature struct {
	// Fields are looked up in the embedding tables, and Dense are passed in as numbers.
	Fields, Dense []Port
	// Tasks are the outputs. Without any, there is one logit.
	Tasks []Port
	// Used says which dimensions of the embeddings the fields have, [fields*width]. Only Spec.NarrowInputs needs it.
	Used []bool
}

// Port is a named input or output of a network.
type Port struct {
	Name string
	// Size is how many numbers a dense input or a task has for a sample.
	Size int
	// Optional marks a field that the network may ignore, because other fields are made from it.
	Optional bool
	// Unused marks a field that no block reads, even if it lists the field.
	Unused bool
	// Sequence and Share are those of a field in the job.
	Sequence, Share string
	// Item marks a retrieval task, and the inputs that describe its item.
	Item bool
}

// Build builds the model of a specification with defaults filled in.
func Build(s Spec, sig Signature) (Graphed, error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}
	fields := len(sig.Fields)
	if fields < 1 || fields > FieldsMax {
		return nil, fmt.Errorf("%w: %d fields, not in [1, %d]", ErrSpec, fields, FieldsMax)
	}
	d, _ := find(s.Name)
	if d.network && len(s.Hidden) > 0 && s.Hidden[0] > ElementsMax/(fields*s.EmbeddingDim) {
		return nil, fmt.Errorf("%w: hidden[0]: a %d x %d matrix has more than %d elements",
			ErrSpec, s.Hidden[0], fields*s.EmbeddingDim, ElementsMax)
	}
	if d.faults != nil {
		if faults := d.faults(s, fields); len(faults) > 0 {
			return nil, fmt.Errorf("%w: %s", ErrSpec, faults[0])
		}
	}
	if len(sig.Tasks) == 0 {
		sig.Tasks = []Port{{Name: "label", Size: 1}}
	}
	if outputs := totalSize(sig.Tasks); outputs > 1 && !d.tasks {
		return nil, fmt.Errorf("%w: name: model %s has one output, and the tasks need %d; use shared_bottom, mmoe, ple or a custom network", ErrSpec, s.Name, outputs)
	}
	if err := s.checkHistory(sig); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSpec, err)
	}
	if s.Name != Custom && (s.Name == TwoTower) != sig.Tasks[0].Item {
		return nil, fmt.Errorf("%w: name: a task of type retrieval needs model %s or a custom network, and %[2]s needs such a task", ErrSpec, TwoTower)
	}
	w := &wiring{Spec: s, Signature: sig}
	d.wire(w)
	m, err := connect(w.Spec, sig)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSpec, err)
	}
	if !slices.ContainsFunc(m.nodes, func(b *node) bool { return len(b.params) > 0 && b.goOn == nil || b.wholeLanes }) {
		return separate{m}, nil
	}
	return m, nil
}

func totalSize(ports []Port) (size int) {
	for _, p := range ports {
		size += p.Size
	}
	return size
}

// Probabilities turns logits into probabilities; dst and logits may be the same.
func Probabilities(dst, logits []float32) {
	kernel.SigmoidSlice(dst, logits)
}

// Calibrate turns the probabilities of a model that was trained on all positives
// and a share of the negatives into those of the data as they were: the odds
// are multiplied with the share.
func Calibrate(probabilities []float32, negativeRate float32) {
	if negativeRate == 1 {
		return
	}
	for i, p := range probabilities {
		kept := float32(negativeRate * p)
		probabilities[i] = kept / (kept + (1 - p))
	}
}
