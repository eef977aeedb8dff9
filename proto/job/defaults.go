package job

import (
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/random"
)

// Defaults of how data are read.
const (
	DefaultShuffleWindowRows = 1 << 20
	DefaultCacheBytes        = 1 << 30
)

// WithDefaults returns the job with every value filled in that was left out.
// It is idempotent, and it shares no memory with j that it changes. Defaults that
// learn whatever the rows are those of Parse (leaveOpen): a job that was stored has
// all its values, and must keep them.
func (j Job) WithDefaults() Job {
	setDefault(&j.APIVersion, APIVersion)
	setDefault(&j.Kind, Kind)
	j.eventDefaults()
	j.finalDefaults()
	j.timeDefaults()
	j.updatesDefaults()
	if j.Spec.Search != nil { // it needs a table for every field
		j.Spec.Data.Fields = slices.DeleteFunc(slices.Clone(j.Spec.Data.Fields), func(f Field) bool { return f.Clock && f.Unused })
	}
	j.Spec.Data = j.Spec.Data.withDefaults()
	if j.Spec.Train.Listwise > 0 {
		setDefault(&j.Spec.Data.ShuffleRunRows, DefaultRunRows)
	}
	setDefault(&j.Spec.Model.Name, j.defaultModel())
	j.Spec.Model = j.Spec.Model.WithDefaults()
	if j.Spec.Search != nil || j.rowsComeAndGo() || j.Spec.Model.FieldScales {
		setDefault(&j.Spec.Embedding.Tables, embedding.PerField)
	}
	j.budgetDefaults()
	j.Spec.Embedding = j.Spec.Embedding.WithDefaults()
	if j.Spec.Data.Retrieval() != nil {
		setDefault(&j.Spec.Train.Monitor.Metric, eval.NDCG)
	} else if !j.Spec.Data.allBinary() {
		setDefault(&j.Spec.Train.Monitor.Metric, MetricLogLoss)
	}
	j.Spec.Train = j.Spec.Train.withDefaults()
	if j.Spec.Search != nil {
		s := j.Spec.Search.withDefaults(j.Spec.Train)
		j.Spec.Search = &s
	}
	j.Spec.Cluster = j.Spec.Cluster.withDefaults()
	setDefault(&j.Spec.Checkpoint.Keep, 3)
	if j.Spec.Gate != nil {
		j.Spec.Gate = new(j.Spec.Gate.Filled())
	}
	if j.Spec.From != nil {
		from := *j.Spec.From
		setDefault(&from.Schedule, ScheduleRestart)
		j.Spec.From = &from
	}
	return j
}

func setDefault[T comparable](v *T, value T) {
	var zero T
	if *v == zero {
		*v = value
	}
}

func (d Data) withDefaults() Data {
	if d.Synthetic != nil {
		s := d.Synthetic.WithDefaults()
		d.Synthetic = &s
	}
	f := d.format()
	if delimited(f) && d.Header == nil {
		yes := true
		d.Header = &yes
	}
	setDefault(&d.Delimiter, f.Delimiter)
	setDefault(&d.Quotes, d.DefaultQuotes())
	if f.Columns && len(d.Tasks) == 0 {
		setDefault(&d.Label, "label")
	}
	setDefault(&d.NegativeRate, 1)
	setDefault(&d.ShuffleWindowRows, DefaultShuffleWindowRows)
	setDefault(&d.CacheBytes, DefaultCacheBytes)
	d = d.apart()
	d.Fields = d.ResolvedFields()
	for i, t := range d.Tasks {
		d.Tasks[i] = t.WithDefaults()
	}
	for i, in := range d.Dense {
		d.Dense[i] = in.WithDefaults()
	}
	return d
}

// ResolvedFields returns the fields of the model with their defaults. Synthetic
// data that lists no fields has all it generates: i1, i2, ... numeric and
// bucketed, then c1, c2, ... categorical.
func (d Data) ResolvedFields() []Field {
	fields := d.Fields
	if len(fields) == 0 && d.Format == FormatSynthetic && d.Synthetic != nil {
		fields = d.Synthetic.Fields()
	}
	resolved := make([]Field, 0, len(fields))
	for _, f := range fields {
		resolved = append(resolved, f.withDefaults())
	}
	return resolved
}

func (f Field) withDefaults() Field {
	if !f.Crossed() {
		setDefault(&f.Column, f.Name)
	}
	if setDefault(&f.Type, "categorical"); f.Sequence != "" {
		setDefault(&f.MaxValues, defaultEvents)
		if setDefault(&f.KeepValues, KeepLast); f.Type == "numeric" {
			setDefault(&f.Transform, "bucket")
		}
	}
	switch f.Type {
	case "numeric":
		setDefault(&f.Transform, "none")
		if f.Transform == TransformQuantile && len(f.Edges) == 0 {
			setDefault(&f.Bins, DefaultBins)
		}
	case "categorical":
		setDefault(&f.Pooling, "mean")
		setDefault(&f.MaxValues, 64)
	case TypeText:
		setDefault(&f.Pooling, "mean")
		if f.Pooling == PoolingTFIDF {
			setDefault(&f.MaxValues, 4096)
		}
		setDefault(&f.MaxValues, WordsDefault)
	}
	return f
}

// generatedFieldsMax bounds the generated fields of each kind, also while the
// job is not validated yet.
const generatedFieldsMax = 1000

// Fields returns the fields of generated data: the numeric ones i1, i2, ... as buckets, then the categorical ones
// c1, c2, ...
func (s Synthetic) Fields() []Field {
	s = s.WithDefaults()
	var fields []Field
	for i := range min(s.Numeric, generatedFieldsMax) {
		fields = append(fields, Field{Name: "i" + strconv.Itoa(i+1), Type: "numeric", Transform: "bucket"})
	}
	for i := range min(s.Categorical, generatedFieldsMax) {
		fields = append(fields, Field{Name: "c" + strconv.Itoa(i+1), Type: "categorical"})
	}
	return fields
}

// WithDefaults returns the data with every value filled in that was left out.
func (s Synthetic) WithDefaults() Synthetic {
	if s.Numeric == 0 && s.Categorical == 0 {
		s.Numeric, s.Categorical = 13, 26
	}
	setDefault(&s.Vocabulary, 100_000)
	setDefault(&s.Zipf, 1.1)
	setDefault(&s.TeacherDim, 8)
	return s
}

// The modes of training.
const (
	ModeSync  = "sync"
	ModeAsync = "async"
)

const (
	// defaultPipelineDepth overlaps computing a step with pushing and applying the
	// one before it.
	defaultPipelineDepth = 1
	// defaultStaleness lets a worker that is held up for a moment catch up.
	defaultStaleness = 4
)

func (t Train) withDefaults() Train {
	setDefault(&t.Epochs, 1)
	setDefault(&t.BatchSize, 4096)
	setDefault(&t.Lanes, leastLanes)
	setDefault(&t.Mode, ModeSync)
	switch depth, staleness := defaultPipelineDepth, defaultStaleness; {
	case t.Mode == ModeSync && t.PipelineDepth == nil:
		t.PipelineDepth = &depth
	case t.Mode == ModeAsync && t.Staleness == nil:
		t.Staleness = &staleness
	}
	setDefault(&t.Compute, model.F32)
	if t.Transfer == model.F32 {
		t.Transfer = "" // the same job, with the same digest
	}
	setDefault(&t.PositiveWeight, 1)
	setDefault(&t.Optimizer.Name, "lamb")
	t.Optimizer = t.Optimizer.WithDefaults()
	dense := t.Optimizer.Dense()
	if t.DenseOptimizer != nil {
		dense = *t.DenseOptimizer
		setDefault(&dense.Name, t.Optimizer.Dense().Name)
		dense = dense.WithDefaults()
	}
	t.DenseOptimizer = &dense
	if t.Freeze != nil {
		f := *t.Freeze
		setDefault(&f.Active, 1)
		setDefault(&f.Every, 100)
		t.Freeze = &f
	}
	setDefault(&t.ScaleRule, ScaleNone)
	if t.ScaleRule != ScaleNone {
		setDefault(&t.BaseBatchSize, 1024)
	}
	setDefault(&t.Monitor.Metric, MetricAUC)
	setDefault(&t.Monitor.PerEpoch, 1)
	setDefault(&t.Monitor.MinDelta, 1e-6)
	if t.Plateau != nil {
		p := *t.Plateau
		setDefault(&p.Factor, 0.1)
		setDefault(&p.Patience, 1)
		setDefault(&p.Least, 0.001)
		t.Plateau = &p
	}
	if t.EarlyStopping != nil {
		e := *t.EarlyStopping
		setDefault(&e.Patience, 2)
		t.EarlyStopping = &e
	}
	if t.EmbeddingInit == (random.Init{}) {
		t.EmbeddingInit = random.Init{Kind: "normal", Scale: 0.01}
	}
	return t
}

func (c Cluster) withDefaults() Cluster {
	setDefault(&c.Workers, 2)
	setDefault(&c.PS, 3)
	if c.PS < 3 {
		setDefault(&c.Replicas, 1)
	}
	setDefault(&c.Replicas, 3)
	setDefault(&c.Shards, ShardsFor(c.PS, 0))
	return c
}
