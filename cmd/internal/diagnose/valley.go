package diagnose

import (
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// ErrOther means that two models cannot be compared weight by weight.
var ErrOther = errors.New("the models have different shapes")

// ridge is the largest relative rise of the loss between two models that still count as lying in one valley (basin).
const ridge = 0.02

// Valley describes the loss along the straight line between the weights of two models.
type Valley struct {
	Models  [2]string `json:"state_hashes"`
	Records int64     `json:"records"`
	Total   int64     `json:"total_records"`
	// Line has the scores on the way from the first to the second.
	Line []Point `json:"line"`
	// Matched says that the second one's hidden units, and its embeddings where that changes nothing, were turned to
	// those of the first.
	Matched bool `json:"matched"`
	// Barrier is by which share the loss rises above that of both ends, mixed.
	Barrier float64 `json:"barrier"`
	One     bool    `json:"one_valley"`
	Advice  string  `json:"advice"`

	average *mixed
}

// Point is a model on the line: Share is the second one's.
type Point struct {
	Share float64 `json:"share"`
	*probe.Score
}

// Between scores the models on the line between two of one shape.
func Between(ctx context.Context, a, b *Model, records *probe.Records) (*Valley, error) {
	if err := a.sameShape(b); err != nil {
		return nil, err
	}
	if s := a.Job.Spec; len(s.Data.Tasks)+len(s.Data.Dense)+len(s.Model.Blocks)+len(b.Job.Spec.Data.Tasks) > 0 || s.Data.HasSequences() {
		return nil, &dataset.InputError{Msg: "only built-in models without tasks, sequences and dense inputs can be aligned and averaged: diagnose the two one by one"}
	}
	if _, err := records.Labels(); err != nil {
		return nil, err
	}
	v := &Valley{Models: [2]string{a.Artifact.Manifest.StateHash, b.Artifact.Manifest.StateHash}, Records: records.N, Total: records.Total}
	v.Line = []Point{{Share: 0}, {Share: 0.25}, {Share: 0.5}, {Share: 0.75}, {Share: 1}}
	for i, m := range []*Model{a, b} {
		var err error
		if v.Line[4*i].Score, err = probe.ScoreOf(ctx, m.Job, m.Rows, m.Dense, records.Pieces); err != nil {
			return nil, err
		}
	}
	// One that went on from the other has its parts where they were. Of others that is seen only once they are matched.
	asIs := &mixed{a: a, b: b, share: 0.5, dense: b.Dense}
	matched, err := a.matched(ctx, b, records)
	if err != nil {
		return nil, err
	}
	middle, way := &v.Line[2], asIs
	for i, m := range []*mixed{asIs, matched} {
		s, made, err := m.at(ctx, 0.5, records)
		if err != nil {
			return nil, err
		}
		if i == 0 || s.LogLoss < middle.LogLoss {
			middle.Score, way, v.average, v.Matched = s, m, made, i == 1
		}
	}
	for _, p := range []*Point{&v.Line[1], &v.Line[3]} {
		if p.Score, _, err = way.at(ctx, float32(p.Share), records); err != nil {
			return nil, err
		}
	}
	v.judge()
	return v, nil
}

// judge says what the line means.
func (v *Valley) judge() {
	first, middle, last := v.Line[0], v.Line[2], v.Line[4]
	for _, p := range v.Line {
		level := (1-p.Share)*first.LogLoss + p.Share*last.LogLoss
		v.Barrier = max(v.Barrier, p.LogLoss/level-1)
	}
	v.One = v.Barrier <= ridge
	better, best := "first", first
	if last.LogLoss < first.LogLoss {
		better, best = "second", last
	}
	ensemble := 0.0 // the log loss of the mean of the predictions
	for i, l := range first.Losses {
		ensemble -= first.Weights[i] * math.Log((math.Exp(-l)+math.Exp(-last.Losses[i]))/2) / float64(len(first.Losses))
	}
	switch {
	case v.One && middle.AUC > max(first.AUC, last.AUC) && middle.LogLoss < best.LogLoss:
		v.Advice = "one valley, and their average is better than both: write it with --average DIR"
	case v.One:
		v.Advice = "one valley, but their average is not better than both: keep the " + better + " model"
	case ensemble < (1-leastLoss)*best.LogLoss:
		v.Advice = "different valleys: do not average their weights. The mean of their predictions has a lower log loss than either"
	default:
		v.Advice = "different valleys: do not average their weights, and keep the " + better + " model"
	}
}

// WriteAverage writes the model in the middle as an artifact.
func (v *Valley) WriteAverage(ctx context.Context, dir string) (*artifact.Manifest, error) {
	return v.average.write(ctx, dir)
}

// fieldsOf are the fields of a job as far as records that were read for it depend on them.
func fieldsOf(j *job.Job) (all []job.Field) {
	for _, f := range j.Spec.Data.ResolvedFields() {
		all = append(all, job.Field{Name: f.Name, Type: f.Type, Transform: f.Transform, Pooling: f.Pooling, ValueWeight: f.ValueWeight, Share: f.Share,
			Bins: f.Bins, Edges: f.Edges, Mean: f.Mean, Deviation: f.Deviation, Part: f.Part, Until: f.Until, Cross: f.Cross, Statistic: f.Statistic})
	}
	return all
}

// sameShape fails unless both models have the same fields, tables and tensors.
func (m *Model) sameShape(o *Model) error {
	if !reflect.DeepEqual(fieldsOf(m.Job), fieldsOf(o.Job)) {
		return fmt.Errorf("%w: their fields differ, or the order of them; train both with one spec.data.fields", ErrOther)
	}
	if min(max(m.Job.Spec.Data.Rules, job.RulesFirst), job.RulesPortable) != min(max(o.Job.Spec.Data.Rules, job.RulesFirst), job.RulesPortable) {
		return fmt.Errorf("%w: their values were read by different spec.data.rules, and so have different rows; train both with the same", ErrOther)
	}
	if m.Job.Spec.Embedding.Selector != nil || o.Job.Spec.Embedding.Selector != nil {
		return fmt.Errorf("%w: those of a search with ihas choose their dimensions, which have no average", ErrOther)
	}
	same := func(a, b artifact.Table) bool {
		return a.Schema.Name == b.Schema.Name && slices.EqualFunc(a.Schema.Columns, b.Schema.Columns, func(c, d table.Column) bool { return c.Name == d.Name && c.Width == d.Width })
	}
	a, b := m.Artifact.Manifest, o.Artifact.Manifest
	if !slices.EqualFunc(a.Tables, b.Tables, same) {
		return fmt.Errorf("%w: their tables differ in name or dimension; train both with one spec.model and spec.embedding", ErrOther)
	}
	if !slices.EqualFunc(a.Tensors, b.Tensors, func(c, d artifact.Tensor) bool { return c.Name == d.Name && slices.Equal(c.Shape, d.Shape) }) {
		return fmt.Errorf("%w: the layers of their networks differ; train both with one spec.model", ErrOther)
	}
	return nil
}

// matched brings the second model as close to the first as it goes without changing what it says.
func (m *Model) matched(ctx context.Context, b *Model, records *probe.Records) (*mixed, error) {
	x := &mixed{a: m, b: b, share: 0.5}
	for _, t := range b.Dense {
		x.dense = append(x.dense, slices.Clone(t))
	}
	of := newMLP(m.Artifact.Manifest.Tensors, x.dense)
	if m.turns() {
		var err error
		if x.turn, err = m.rotation(ctx, b, records); err != nil {
			return nil, err
		}
		turnFirst(x.dense[of.at["mlp.0.weight"]], x.turn)
	}
	match(newMLP(m.Artifact.Manifest.Tensors, m.Dense), of)
	return x, nil
}

// at scores the model at a share, and returns it. x.dense are the second model's tensors.
func (x *mixed) at(ctx context.Context, share float32, records *probe.Records) (*probe.Score, *mixed, error) {
	m := &mixed{a: x.a, b: x.b, share: share, turn: x.turn}
	for i, t := range x.a.Dense {
		t = slices.Clone(t)
		blend(t, x.dense[i], share)
		m.dense = append(m.dense, t)
	}
	rows := probe.NewRows(m, len(x.a.Artifact.Manifest.Tables))
	if err := m.observe(ctx, rows, records); err != nil {
		return nil, nil, err
	}
	s, err := probe.ScoreOf(ctx, x.a.Job, rows, m.dense, records.Pieces)
	return s, m, err
}

// observed is how many pieces of records the statistics of batch norms are taken from.
const observed = 10

// observe replaces the running statistics of batch norms by those of the mixed network: theirs are not the mean of the
// two.
func (x *mixed) observe(ctx context.Context, rows *probe.Rows, records *probe.Records) error {
	if !slices.ContainsFunc(x.a.Artifact.Manifest.Tensors, func(t artifact.Tensor) bool { return t.Running }) {
		return nil
	}
	net, err := x.a.Job.Network()
	if err != nil {
		return err
	}
	seen := make([][]float32, len(x.dense))
	gradients := make([][]float32, len(x.dense))
	for i, t := range x.dense {
		seen[i], gradients[i] = make([]float32, len(t)), make([]float32, len(t))
	}
	pieces := records.Pieces[:min(observed, len(records.Pieces))]
	for n, b := range pieces {
		columns, err := probe.Input(ctx, x.a.Plan, rows, embedding.Samples{N: b.N, Keys: b.Keys, Weights: b.Weights, Offsets: b.Offsets})
		if err != nil {
			return err
		}
		net.Forward(x.dense, model.Input{N: b.N, Columns: columns, Train: true, Share: 1 / float32(len(pieces)), Stream: uint64(n)})
		ofInput := make([][]float32, len(columns))
		for c := range columns {
			ofInput[c] = make([]float32, len(columns[c]))
		}
		net.Backward(x.dense, make([]float32, b.N), gradients, ofInput) // the statistics come with the gradients, which are 0
		for i, t := range x.a.Artifact.Manifest.Tensors {
			if t.Running {
				for j, g := range gradients[i] {
					seen[i][j] += g
				}
			}
		}
	}
	for i, t := range x.a.Artifact.Manifest.Tensors {
		if t.Running {
			x.dense[i] = seen[i]
		}
	}
	return nil
}
