package distill

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/analysis/probe"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trainer"
)

// Teacher is the full model, with its outputs for a sample of records.
type Teacher struct {
	*probe.Model
	// Final is the same model after its final stage, or nil. What matters there is not cut here.
	Final *Teacher
	whole *Net
	head  *model.Head
	// lessons are training records, and exams are held out.
	lessons, exams []*batch
	// loss is the model's on the exams, and trust is how far their labels count beside its outputs.
	loss, trust float64
	// unit is what other losses are shares of: see frontier.Unit.
	unit float64
	// steps is the length of the training after a cut.
	steps int
	// values has, by table, the keys that the records read, unless the table is large.
	values map[int]map[shard.Key]bool
	// unseen marks the fields that cannot be cut, because the exams lack most of their values.
	unseen []bool
	// scant says that the records are too few to cut anything: a cut would fit them, and no others.
	scant bool
	// examsApart says that no exam is also a lesson.
	examsApart bool
}

// batch is some records with the full model's rows and logits.
type batch struct {
	*dataset.Batch
	folds  []uint8
	seen   embedding.Samples
	tables []embedding.TableRows
	logits []float32
}

const (
	batchRecords = 256
	// There are at most so many batches of lessons and of exams. floatsMax bounds the memory of each kind.
	lessonsMax, examsMax = 768, 64
	floatsMax            = 64 << 20
	// Without a validation split, one of so many lessons becomes an exam.
	heldPart = 8
	// smallTable is the number of rows up to which a fair sample reads most of them.
	smallTable = 512
	// halfTrusted is the number of held-out records whose labels count half as much as they can.
	halfTrusted = 5000
)

// Lessons says how a teacher uses the data.
type Lessons struct {
	// Seen says that the model has trained on the validation split too, so that only its outputs are compared.
	Seen bool
	// Change, unless it is nil, returns the batch to learn from in the place of one with a number.
	Change func(b *dataset.Batch, number int) *dataset.Batch
}

// withoutRecords returns a teacher that can prepare batches.
func withoutRecords(m *probe.Model) (t *Teacher, err error) {
	t = &Teacher{Model: m, head: m.Job.Head()}
	if t.whole, err = Whole(m.Job, m.Dense); err != nil {
		return nil, err
	}
	if c := m.Job.Spec.Calibration; t.head.Plain {
		label := model.Task{Name: model.Prediction, Slope: c.Slope, Offset: c.Offset + float32(kernel.Ln(m.Job.Spec.Data.NegativeRate))}
		if t.head, err = model.NewHead([]model.Task{label.WithDefaults()}); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// NewTeacher reads the samples from the data that a model was trained on.
func NewTeacher(ctx context.Context, m *probe.Model, data *dataset.Set, how Lessons) (t *Teacher, err error) {
	if t, err = withoutRecords(m); err != nil {
		return nil, err
	}
	t.values = map[int]map[shard.Key]bool{}
	train, _ := data.Split("train")
	if err := t.readLessons(ctx, train); err != nil {
		return nil, err
	}
	t.scant = len(t.lessons) < heldPart && (t.partial() || how.Seen || !m.Job.Spec.Data.Has("valid"))
	if valid, ok := data.Split("valid"); ok && !how.Seen && valid.Rows() > 0 {
		if err := t.readExams(ctx, valid); err != nil {
			return nil, err
		}
		t.examsApart = true
	} else { // the model has seen these labels, so they get no trust
		held := min(examsMax, len(t.lessons)/heldPart)
		t.examsApart = held > 0
		t.exams, t.lessons = t.lessons[:max(1, held)], t.lessons[held:]
	}
	for f := range t.Plan.Fields {
		t.unseen = append(t.unseen, t.lacksValues(f))
	}
	for i := 0; i < len(t.lessons) && how.Change != nil; i++ {
		b := t.lessons[i]
		if changed := how.Change(b.Batch, i); changed != b.Batch {
			if t.lessons[i], err = t.prepare(ctx, changed, b.folds); err != nil {
				return nil, err
			}
		}
	}
	t.steps = int(min(max(2*train.Rows()/batchRecords, stepsMin), stepsMax))
	t.loss, _ = t.examine(t.whole, t.exams)
	b := t.lessons[0] // the outputs for another record are twice as far off as their mean
	apart, _ := t.divergence(b, slices.Concat(b.logits[t.head.Logits:], b.logits[:t.head.Logits]))
	t.unit = max(frontier.Unit(t.loss, apart/(2*b.weight())), tiny)
	return t, nil
}

// readLessons takes the last records of an epoch, which in time order are the newest.
func (t *Teacher) readLessons(ctx context.Context, train *dataset.Split) error {
	order, seed, hi, floats := train.Order(t.Job), t.Job.Spec.Train.Seed, train.Rows(), 0
	for _, part := range slices.Backward(train.Parts()) {
		for first := hi - part.Rows; hi > first; {
			if len(t.lessons) == lessonsMax || floats > floatsMax {
				return nil
			}
			lo, read := max(first, hi-batchRecords), new(dataset.Batch)
			if err := order.ReadEpoch(ctx, read, seed, 1, lo, hi); err != nil {
				return err
			}
			b, err := t.prepare(ctx, read, order.Folds(nil, read, seed, 1, lo, hi))
			if err != nil {
				return err
			}
			t.lessons, hi, floats = append(t.lessons, b), lo, floats+b.floats()
		}
	}
	return nil
}

func (t *Teacher) readExams(ctx context.Context, valid *dataset.Split) error {
	all, records := (valid.Rows()+batchRecords-1)/batchRecords, 0.0
	taken := min(all, examsMax, int64(1+floatsMax/t.lessons[0].floats()))
	for i := range taken {
		lo, read := i*all/taken*batchRecords, new(dataset.Batch)
		if err := valid.Read(ctx, read, lo, min(lo+batchRecords, valid.Rows())); err != nil {
			return err
		}
		b, err := t.prepare(ctx, read, nil)
		if err != nil {
			return err
		}
		t.exams, records = append(t.exams, b), records+float64(b.N)
	}
	t.trust = records / (2 * (records + halfTrusted))
	return nil
}

// prepare looks up the rows of records. As in training, their statistics leave out their own folds.
func (t *Teacher) prepare(ctx context.Context, read *dataset.Batch, folds []uint8) (*batch, error) {
	samples := embedding.Samples{N: read.N, Keys: read.Keys, Weights: read.Weights, Offsets: read.Offsets}
	b := &batch{Batch: read, folds: folds, seen: samples}
	if t.Plan.Expands() {
		counters, err := t.pull(ctx, len(t.Plan.Tables), t.Plan.CounterKeys(nil, samples))
		if err != nil {
			return nil, err
		}
		b.seen = embedding.Samples{}
		t.Plan.Expand(&b.seen, samples)
		t.Plan.Weigh(b.seen, samples, counters, folds)
	}
	var err error
	if b.tables, err = t.pull(ctx, 0, t.Plan.Keys(nil, b.seen)); err != nil {
		return nil, err
	}
	for i, of := range t.Plan.Tables {
		if len(of.Common) > 0 {
			t.Plan.ReadCommon(i, b.seen, b.tables[i], nil)
		}
		for row := range slices.Chunk(b.tables[i].Values, of.Width) {
			if embedding.Absent(row) {
				clear(row)
			}
		}
	}
	b.logits = slices.Clone(t.whole.forward(b))
	return b, nil
}

// pull returns the different rows of keys in consecutive tables.
func (t *Teacher) pull(ctx context.Context, first int, keys [][]shard.Key) ([]embedding.TableRows, error) {
	tables, wanted, places := make([]embedding.TableRows, len(keys)), make([]client.Rows, len(keys)), map[shard.Key]int32{}
	for i, all := range keys {
		w, index := &wanted[i], make([]int32, len(all))
		for o, k := range all {
			at, seen := places[k]
			if !seen {
				at, w.Keys = int32(len(w.Keys)), append(w.Keys, k)
				places[k] = at
			}
			index[o] = at
		}
		clear(places)
		t.note(first+i, w.Keys)
		w.Table = uint16(first + i)
		w.Width = embedding.CounterWidth
		if first+i < len(t.Plan.Tables) {
			w.Width = t.Plan.Tables[first+i].Width
		}
		w.Values = make([]float32, len(w.Keys)*w.Width)
		tables[i] = embedding.TableRows{Values: w.Values, Index: index}
	}
	return tables, t.Rows.Pull(ctx, 0, wanted, nil)
}

// partial reports whether the records are only the newest of those that the model has learned from.
func (t *Teacher) partial() bool { return t.Job.Spec.From != nil || t.Job.Spec.Data.InTime() }

func (t *Teacher) note(table int, keys []shard.Key) {
	if t.values == nil || !t.partial() || t.Artifact.Manifest.Tables[table].Rows > smallTable {
		return
	}
	if t.values[table] == nil {
		t.values[table] = map[shard.Key]bool{}
	}
	for _, k := range keys {
		t.values[table][k] = true
	}
}

// lacksValues reports whether the records have at most half of a field's few values. The weekday is constant in one day's
// records, and matters again tomorrow.
func (t *Teacher) lacksValues(field int) bool {
	tables, _ := t.Plan.Holders(field)
	return slices.ContainsFunc(tables, func(i int) bool {
		read, rows := len(t.values[i]), int(t.Artifact.Manifest.Tables[i].Rows)
		return read > 0 && read < rows && 2*(read-1) <= rows-1 // one may be the common row, or the total
	})
}

// floats is about the memory of a batch.
func (b *batch) floats() int {
	n := 4*len(b.Keys) + len(b.Dense) + len(b.logits)
	for _, t := range b.tables {
		n += len(t.Values) + 4*len(t.Index)
	}
	return n
}

func (b *batch) weight() float64 {
	if len(b.Samples) == 0 {
		return float64(b.N)
	}
	return float64(kernel.Sum(b.Samples))
}

// labelled returns the sum of the losses of logits against the labels, and its gradient.
func (t *Teacher) labelled(b *batch, logits []float32) (sum float64, gradient []float32) {
	gradient = make([]float32, len(logits))
	if t.head.Retrieval != nil {
		return new(trainer.InBatch).Loss(&t.Job.Spec.Data, gradient, logits, b.Batch, 1), gradient
	}
	var weight float32
	for _, task := range t.head.Tasks() {
		weight += task.Weight
	}
	return float64(weight) * t.head.Loss(gradient, t.head.Predict(nil, logits), b.Truth(0, b.N), b.Samples, 1), gradient
}

// divergence is labelled with the full model's outputs in the place of the labels. For retrieval, these are the chances that
// a user chooses each item of the batch.
func (t *Teacher) divergence(b *batch, logits []float32) (sum float64, gradient []float32) {
	gradient = make([]float32, len(logits))
	if t.head.Retrieval == nil {
		return t.head.Divergence(gradient, logits, b.logits, b.Samples), gradient
	}
	n, scale := b.N, 1/t.head.Retrieval.Temperature
	choices := func(towers []float32) (z, p []float32) {
		z, d := make([]float32, n*n), len(towers)/n/2
		gemm.Gemm(false, true, n, n, d, towers, 2*d, towers[d:], 2*d, z, n, false)
		kernel.Scale(scale, z)
		p = slices.Clone(z)
		kernel.SoftmaxRows(p, n)
		return z, p
	}
	z, p := choices(logits)
	taught, q := choices(b.logits)
	kernel.Axpy(-1, taught, z)
	kernel.Axpy(-1, q, p)
	for i, w := range b.Samples {
		kernel.Scale(w, p[i*n:][:n])
	}
	d := len(logits) / n / 2
	gemm.Gemm(false, false, n, d, n, p, n, logits[d:], 2*d, gradient, 2*d, false)
	gemm.Gemm(true, false, n, d, n, p, n, logits, 2*d, gradient[d:], 2*d, false)
	kernel.Scale(scale, gradient)
	return float64(kernel.Dot(p, z)) / 2, gradient
}

// examine returns the means of labelled and of divergence.
func (t *Teacher) examine(n *Net, batches []*batch) (loss, divergence float64) {
	weight := tiny
	for _, b := range batches {
		logits := n.forward(b)
		l, _ := t.labelled(b, logits)
		d, _ := t.divergence(b, logits)
		loss, divergence, weight = loss+l, divergence+d, weight+b.weight()
	}
	return max(loss/weight, tiny), divergence / weight
}

// tiny keeps divisors from being 0.
const tiny = 1e-20

// Loss estimates by what share a model's loss exceeds the full one's. The divergence has little noise, but only the labels
// show that what is missing was overfitted.
func (t *Teacher) Loss(n *Net) float64 {
	loss, divergence := t.examine(n, t.exams)
	return (float64(t.trust*(loss-t.loss))+float64((1-t.trust)*divergence))/t.unit + n.FinalLoss
}
