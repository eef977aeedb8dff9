package distill

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// Teacher is the full model, with its outputs for a sample of records. Several goroutines may teach different models with it.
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
	// values has, by table, the keys that the records read, unless the table is large. It is nil once they have been read.
	values map[int]map[shard.Key]bool
	// unseen marks the fields that cannot be cut, because the exams lack most of their values.
	unseen []bool
	// scant says that the records are too few to cut anything: a cut would fit them, and no others.
	scant bool
	// examsApart says that no exam is also a lesson.
	examsApart bool
}

const (
	batchRecords = 256
	// There are at most so many batches of lessons and of exams. floatsMax bounds the memory of each kind.
	lessonsMax, examsMax = 768, 64
	floatsMax            = 64 << 20
	// Lessons are prepared in groups of so many.
	lessonsAtOnce = 64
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
	defer t.whole.FreeCopies()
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
	t.values = nil
	var changed []*batch
	for i := 0; i < len(t.lessons) && how.Change != nil; i++ {
		b := t.lessons[i]
		if with := how.Change(b.Batch, i); with != b.Batch {
			t.lessons[i] = &batch{Batch: with, folds: b.folds}
			changed = append(changed, t.lessons[i])
		}
	}
	if err := t.prepare(ctx, changed); err != nil {
		return nil, err
	}
	t.steps = int(min(max(2*train.Rows()/batchRecords, stepsMin), stepsMax))
	t.loss, _ = t.examine(t.whole, t.exams)
	b := t.lessons[0] // the outputs for another record are twice as far off as their mean
	apart, _ := t.divergence(b, slices.Concat(b.logits[t.head.Logits:], b.logits[:t.head.Logits]))
	t.unit = max(frontier.Unit(t.loss, apart/(2*b.weight())), tiny)
	return t, nil
}

// lessonRanges returns the positions [lo, hi) of the last batches of an epoch, the last one first.
func lessonRanges(train *dataset.Split) (all [][2]int64) {
	hi := train.Rows()
	for _, part := range slices.Backward(train.Parts()) {
		for first := hi - part.Rows; hi > first && len(all) < lessonsMax; {
			lo := max(first, hi-batchRecords)
			all = append(all, [2]int64{lo, hi})
			hi = lo
		}
	}
	return all
}

// readLessons takes the last records of an epoch, which in time order are the newest. It looks up no rows for a batch that does not
// fit into the memory, because the sample of a large model has only the rows that are read.
func (t *Teacher) readLessons(ctx context.Context, train *dataset.Split) error {
	order, seed := train.Order(t.Job), t.Job.Spec.Train.Seed
	var group, next []*batch
	read := func(ranges [][2]int64) error {
		for _, r := range ranges {
			records := new(dataset.Batch)
			if err := order.ReadEpoch(ctx, records, seed, 1, r[0], r[1]); err != nil {
				return err
			}
			next = append(next, &batch{Batch: records, folds: order.Folds(nil, records, seed, 1, r[0], r[1])})
		}
		return nil
	}
	floats := 0
	prepare := func() error {
		sideBySide(len(group), func(i int) { t.index(group[i]) })
		fitting := 0
		for ; fitting < len(group) && floats <= floatsMax; fitting++ {
			floats += group[fitting].floats()
		}
		t.lessons = append(t.lessons, group[:fitting]...)
		return t.fillAll(ctx, group[:fitting])
	}
	// One thread reads the next group of batches, while the others prepare the one before.
	for ranges := range slices.Chunk(lessonRanges(train), lessonsAtOnce) {
		group, next = next, nil
		steps := []func() error{prepare, func() error { return read(ranges) }}
		_, err := parallel.Map(len(steps), threads(), func(i int) (none struct{}, _ error) { return none, steps[i]() })
		if err != nil || floats > floatsMax {
			return err
		}
	}
	group = next
	return prepare()
}

func (t *Teacher) readExams(ctx context.Context, valid *dataset.Split) error {
	all, records := (valid.Rows()+batchRecords-1)/batchRecords, 0.0
	taken := min(all, examsMax, int64(1+floatsMax/t.lessons[0].floats()))
	for i := range taken {
		lo, read := i*all/taken*batchRecords, new(dataset.Batch)
		if err := valid.Read(ctx, read, lo, min(lo+batchRecords, valid.Rows())); err != nil {
			return err
		}
		t.exams, records = append(t.exams, &batch{Batch: read}), records+float64(read.N)
	}
	t.trust = records / (2 * (records + halfTrusted))
	return t.prepare(ctx, t.exams)
}

// partial reports whether the records are only the newest of those that the model has learned from.
func (t *Teacher) partial() bool { return t.Job.Spec.From != nil || t.Job.Spec.Data.InTime() }

// note adds the keys of an indexed batch to the values.
func (t *Teacher) note(b *batch) {
	if t.values == nil || !t.partial() {
		return
	}
	for table, w := range b.wanted {
		if t.Artifact.Manifest.Tables[table].Rows > smallTable {
			continue
		}
		if t.values[table] == nil {
			t.values[table] = map[shard.Key]bool{}
		}
		for _, k := range w.Keys {
			t.values[table][k] = true
		}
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

// labelled returns the sum of the losses of logits against the labels, and its gradient.
func (t *Teacher) labelled(b *batch, logits []float32) (sum float64, gradient []float32) {
	gradient = make([]float32, len(logits))
	if t.head.Retrieval != nil {
		return new(network.InBatch).Loss(&t.Job.Spec.Data, gradient, logits, b.Batch, 1), gradient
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
	type sums struct{ loss, divergence float64 }
	all := each(n, batches, func(own *Net, b *batch) (s sums) {
		logits := own.forward(b)
		s.loss, _ = t.labelled(b, logits)
		s.divergence, _ = t.divergence(b, logits)
		return s
	})
	weight := tiny
	for i, s := range all {
		loss, divergence, weight = loss+s.loss, divergence+s.divergence, weight+batches[i].weight()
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
