package budget

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// A warm start has the records of one day, which may lack a whole segment of the traffic. The frequencies are those of all
// days, so they show which values are missing. These take the place of others in some records, wherever only the model's
// outputs count and no labels.

// recall has the values that a sample of records lacks.
type recall struct {
	records int64
	// missing has, by field, one key for each occurrence that is missing.
	missing map[int][]shard.Key
}

// newRecall finds nothing unless the model is a warm start.
func (m *full) newRecall(ctx context.Context) (*recall, error) {
	if m.Job.Spec.From == nil {
		return &recall{}, nil
	}
	records, _, err := m.records(ctx, probedRecords, "valid")
	if err != nil {
		return nil, err
	}
	r := &recall{records: records.N, missing: map[int][]shard.Key{}}
	fields := m.Job.Spec.Data.ResolvedFields()
	for f, parts := range m.Plan.Fields {
		plain := len(parts) == 1 && parts[0].Key == (embedding.Key{}) && len(m.Plan.Tables[parts[0].Table].Fields) == 1
		if !plain || fields[f].Statistic != "" {
			continue
		}
		missing, err := m.missingIn(ctx, records, f, parts[0].Table)
		if err != nil {
			return nil, err
		}
		if len(missing) > 0 {
			r.missing[f] = missing
		}
	}
	return r, nil
}

// missingIn returns keys of those classes of rows that the records read less than half as often as all days have.
func (m *full) missingIn(ctx context.Context, records *probe.Records, field, table int) (missing []shard.Key, err error) {
	var classes [256]struct {
		keys             []shard.Key
		frequency, reads float64
	}
	var total, known float64
	of, err := m.summary(ctx, table)
	if err != nil {
		return nil, err
	}
	for _, class := range of.classes() {
		keys := of.Strata[class].Keys
		classes[class].keys, classes[class].frequency = keys[:min(len(keys), sampledRows)], of.frequency(class)
		total += of.frequency(class)
	}
	var read []shard.Key
	for _, b := range records.Pieces {
		for entry := field; entry < b.N*b.Fields; entry += b.Fields {
			read = append(read, b.Keys[b.Offsets[entry]:b.Offsets[entry+1]]...)
		}
	}
	frequencies, err := m.frequenciesOf(ctx, table, read)
	if err != nil {
		return nil, err
	}
	for _, f := range frequencies {
		if f > 0 {
			classes[octave(f)].reads++
			known++
		}
	}
	for _, c := range classes[1:] {
		expected := known * c.frequency / max(total, 1e-30)
		if expected < 2*c.reads+priorReads {
			continue
		}
		for i := range int(expected - c.reads) {
			missing = append(missing, c.keys[i%len(c.keys)])
		}
	}
	return missing, nil
}

// into returns a batch in which the missing values have their share. number tells the batches apart.
func (r *recall) into(b *dataset.Batch, number int) *dataset.Batch {
	if len(r.missing) == 0 {
		return b
	}
	with := *b
	with.Keys = slices.Clone(b.Keys)
	for entry := range b.N * b.Fields {
		keys := r.missing[entry%b.Fields]
		if len(keys) == 0 || b.Offsets[entry+1] == b.Offsets[entry] {
			continue
		}
		drawn := int(random.Below(uint64(number), uint64(entry), uint64(max(r.records, int64(len(keys))))))
		if drawn < len(keys) {
			with.Keys[b.Offsets[entry]] = keys[drawn]
		}
	}
	return &with
}

// recalled are the records that have got a missing value, with the full model's predictions.
type recalled struct {
	records *dataset.Batch
	full    []float32
	// spread has, by output, the sum of the squared deviations of those predictions over all records.
	spread []float64
}

// recalledShare is the share of the variance of the predictions that a model may get wrong on them. It is about as much as
// the tolerance of the AUC.
const recalledShare = 0.01

// newRecalled returns nil if the records lack nothing, or if the model has no predictions for single records.
func (m *full) newRecalled(ctx context.Context, sample *probe.Records) (*recalled, error) {
	missing, err := m.newRecall(ctx)
	if err != nil || len(missing.missing) == 0 || m.Job.Head().Retrieval != nil {
		return nil, err
	}
	r := &recalled{records: &dataset.Batch{Fields: sample.Pieces[0].Fields, Offsets: []int32{0}}}
	var all []*dataset.Batch
	for piece, b := range sample.Pieces {
		with := missing.into(b, piece)
		all = append(all, with)
		for i := range b.N {
			lo, hi := b.Offsets[i*b.Fields], b.Offsets[(i+1)*b.Fields]
			if !slices.Equal(b.Keys[lo:hi], with.Keys[lo:hi]) {
				r.records.AppendMixed(with, i, nil, 0, nil)
			}
		}
	}
	if r.records.N == 0 {
		return nil, nil
	}
	predictions, err := probe.Predictions(ctx, m.Job, m.Rows, m.Dense, all...)
	if err != nil {
		return nil, err
	}
	width := len(predictions) / int(sample.N)
	means := make([]float64, width)
	r.spread = slices.Repeat([]float64{1e-20}, width)
	for i, p := range predictions {
		means[i%width] += float64(p) / float64(sample.N)
	}
	for i, p := range predictions {
		r.spread[i%width] += square(float64(p) - means[i%width])
	}
	r.full, err = probe.Predictions(ctx, m.Job, m.Rows, m.Dense, r.records)
	return r, err
}

// shortfall is how far some predictions for the records are from the full model's, in tolerances.
func (r *recalled) shortfall(predictions []float32) float64 {
	wrong := make([]float64, len(r.spread))
	for i, p := range predictions {
		wrong[i%len(wrong)] += square(float64(p-r.full[i])) / r.spread[i%len(wrong)]
	}
	return slices.Max(wrong) / recalledShare
}
