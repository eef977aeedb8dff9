// Package network runs a job's model on records: from the embedding rows and the dense tensors to the predictions, and in
// training back to the gradients. It reads no parameter server itself. Training (package trainer), validation, fathom predict and
// fathom serve all run this code, so their scores have the same bits.
//
// A Network is the model with the buffers of one thread, and a Slot is a batch of records with the rows that it reads. A caller
// fills Slot.Data, calls Find, pulls the rows that Slot.Request names, and then calls either PrepareTraining, Compute and
// SumRows, or PrepareScoring and Predict. A Scorer does these steps for an exported model. In training, several lanes take all these
// steps but Compute as a group (group.go).
//
// The rows reach the model's input in one of two ways, which give the same bits. New takes the first that applies.
//
//   - By an index of the batch's values (index.go, lines.go, events.go). Most jobs train and validate this way. It needs whole rows
//     that the model sees as they are stored, so it excludes retrieval, searches, rounded or substituted rows,
//     fields that are narrowed or read several rows, and the inference server, whose requests are too small for an index.
//   - By embedding.Plan.Gather, which handles every plan.
//
// The strategies of spec.search add stages between the rows and the model (stage.go, search_*.go).
package network

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Config is what a Network is built from.
type Config struct {
	Job *job.Job
	// Data has the job's training and validation records. It is nil if the Network only scores.
	Data *dataset.Set
	// Start is the version that the first epoch begins with.
	Start uint64
	// Fields is told how the embeddings of the fields do, at a few steps. It may be nil.
	Fields func(FieldMeasures)
	// Unindexed makes the Network gather all rows by the embedding plan, even if it could use an index.
	Unindexed bool
}

// Network is a job's model with the buffers of one thread. It has no weights: these come with each Slot.
//
// The methods that run the model must not overlap. Clone, and the methods that only prepare a Slot (LoadCached, Find, LoadHeld,
// PrepareTraining, PrepareScoring and Keep), may be called by several goroutines at any time.
type Network struct {
	// Plan says which rows of which tables the samples read.
	Plan *embedding.Plan
	// Head turns logits into the job's calibrated predictions.
	Head *model.Head

	cfg     Config
	train   *dataset.Split // nil without Config.Data
	model   model.Model
	columns []model.Column
	// plain says that each value reads one row of one table, which is as wide as all columns together.
	plain bool
	// lines is nil unless the slots are indexed (index.go).
	lines *lines
	// packings has the wire format of each table. If it is empty, rows come as float32.
	packings []wire.Packing
	// ofRows and ofInput are the stages in front of the gather and behind it.
	ofRows, ofInput []stage
	search          searchStages
	// separate is the model if a lane's samples go through it in pieces, else nil.
	separate model.Separate
	// sizes and names describe the dense tensors, by id.
	sizes   []int
	names   []string
	learned calibration
	// resting and untrained are the job's RestingFields and UntrainedFields.
	resting, untrained []int
	// unrounded is set while a lane that has failed in int8 is computed again.
	unrounded bool

	input   [][]float32 // see Plan.Room
	dInput  [][]float32
	dLogits []float32
	logits  []float32 // of all pieces
	probs   []float32
	mapped  []float32 // calibrated logits
	weights []float32 // of the samples, where they are not the data's own
	targets []float32 // of the listwise term
	measure fieldMeasure
	inBatch InBatch
	ranker  *Ranker // has the buffers of Rank

	// parts share each lane if there are more threads than lanes, and deferred has what each part leaves to be summed.
	parts    []*part
	deferred []*layer.Deferred
}

// searchStages are what spec.search adds to a Network. Each is nil unless the job's strategy uses it.
type searchStages struct {
	super       *super
	sampleGates *sampleGates
	softGates   *softGates
	everyWidth  *everyWidth
}

// New builds the model of a job.
func New(cfg Config) (*Network, error) {
	j := cfg.Job
	m, err := j.Network()
	if err != nil {
		return nil, fmt.Errorf("build the model: %w", err)
	}
	if err := model.SetCompute(m, j.Spec.Model.Name, j.Spec.Train.Compute); err != nil {
		return nil, fmt.Errorf("build the model: %w", err)
	}
	plan, err := j.Embedding()
	if err != nil {
		return nil, fmt.Errorf("plan the embedding: %w", err)
	}
	model.OnlyDimensions(m, plan.Used())
	net := &Network{Plan: plan, cfg: cfg, model: m, columns: m.Columns(), plain: plan.Plain()}
	net.resting, net.untrained = j.RestingFields(), j.UntrainedFields()
	if cfg.Data != nil {
		net.train, _ = cfg.Data.Split("train")
	}
	net.Head = j.Head().ForLabel(j.Spec.Calibration.Slope, j.Spec.Calibration.Offset, net.negativeRate())
	net.learned = calibrationInTraining(j, net.Head)
	for _, p := range m.Params() {
		net.sizes = append(net.sizes, p.Size())
		net.names = append(net.names, p.Name)
	}
	net.addSampleGates()
	net.addSupernet()
	net.addSubstitutes()
	net.addRoundings()
	if net.search.super == nil {
		for i := range plan.Tables {
			net.packings = append(net.packings, packingOf(&plan.Tables[i], j.Sketches()))
		}
	}
	asTheyAre := len(net.ofRows)+len(net.ofInput) == 0 && net.Head.Retrieval == nil
	searches := net.search != searchStages{}
	if !cfg.Unindexed && asTheyAre && !searches && plan.Whole() {
		net.lines = newLines(net.columns, plan)
	}
	histories, _ := model.Histories(m)
	// A product in bfloat16 cannot go on with the sums of another.
	if net.lines != nil && j.Spec.Train.Listwise == 0 && len(histories) == 0 && j.Spec.Train.Compute != model.BF16 {
		net.separate, _ = m.(model.Separate)
	}
	net.input = make([][]float32, len(net.columns)+len(histories))
	net.dInput = make([][]float32, len(net.input))
	return net, nil
}

// Clone returns a Network of the same job for another thread.
func (net *Network) Clone() (*Network, error) { return New(net.cfg) }

// Numbers reports whether Number can fill a cache with the training records. Statistics and histories rule that out.
func (net *Network) Numbers() bool { return net.lines != nil && !net.Plan.Expands() }

// Indexed reports whether the slots get an index of their values, which a RecordCache needs.
func (net *Network) Indexed() bool { return net.lines != nil }

// InPieces reports whether Compute takes a lane through the model a few samples at a time.
func (net *Network) InPieces() bool { return net.separate != nil }

// Params describes the model's dense tensors, by id. The tensors of a search follow them.
func (net *Network) Params() []model.Param { return net.model.Params() }

// Sizes returns the size of every dense tensor, by id. The caller may change the result.
func (net *Network) Sizes() []int { return slices.Clone(net.sizes) }

// NewDense allocates one buffer for each dense tensor.
func (net *Network) NewDense() [][]float32 {
	d := make([][]float32, len(net.sizes))
	for i, n := range net.sizes {
		d[i] = make([]float32, n)
	}
	return d
}
