package predict

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/trained"
)

// Few scores a few records of plain values without a file in between. It declines whatever needs more than a score and a notice
// about unknown values, so that Predictions alone words all errors and all other notices.
type Few struct {
	values  *request.Values // nil if the model is declined
	scorer  *network.Scorer
	met     *network.Unknown
	checks  []dataset.NumberCheck
	outputs []string
	records request.Records
	tables  []*request.Lookup
}

// Scored has the predictions of some records, one list for each output.
type Scored struct {
	Outputs []string    `json:"outputs"`
	Scores  [][]float64 `json:"scores"`
	Notices []string    `json:"notices"`
}

// NewFew prepares a model or an ensemble.
func NewFew(ctx context.Context, models *trained.Models) (f *Few, err error) {
	first := models.Members[0]
	data := first.Job.Spec.Data
	if data.Retrieval() != nil || !job.FormatNamed(data.Format).Columns || slices.ContainsFunc(data.Fields, func(f job.Field) bool { return f.Sequence != "" }) {
		return &Few{}, nil
	}
	f = &Few{outputs: first.Job.Head().Columns(), checks: dataset.ScoringChecks(data, first.Manifest.MissingShares())}
	if f.values, err = request.NewValues(data); err != nil {
		return nil, err
	}
	if f.tables, err = dataset.Lookups(ctx, data, f.values); err != nil {
		return nil, err
	}
	for _, table := range f.tables {
		f.values = f.values.WithExtra([]string{table.Key})
	}
	if f.scorer, err = models.Scorer(); err != nil {
		return nil, err
	}
	f.met, err = newUnknown(first)
	return f, err
}

// Score returns the predictions for n records, or nil if it declines them. The columns are JSON that was decoded with UseNumber.
func (f *Few) Score(ctx context.Context, columns map[string][]any, n int) *Scored {
	if f.values == nil || !f.read(columns, n) {
		return nil
	}
	f.values.Take(&f.records, n)
	f.met.Reset()
	if f.records.Fault != nil || !f.numbersFit(n) || f.met.Add(&f.records.Batch) != nil {
		return nil
	}
	scores, err := f.scorer.Score(ctx, &f.records)
	if err != nil {
		return nil
	}
	s := &Scored{Outputs: f.outputs, Scores: make([][]float64, len(f.outputs))}
	for i, score := range scores {
		output := i % len(f.outputs)
		s.Scores[output] = append(s.Scores[output], float64(score))
	}
	for _, notice := range dataset.Noteworthy(f.met.Notices()) {
		s.Notices = append(s.Notices, notice.String())
	}
	return s
}

// read reports whether the model's columns are all there or in side tables, with nothing unusual in them.
func (f *Few) read(columns map[string][]any, n int) bool {
	f.values.Reset()
	f.values.LookUp(f.tables...)
	for c, name := range f.values.Columns() {
		for _, x := range columns[name] {
			value, ok := plainValue(x)
			if !ok || f.values.Add(c, value) != nil || f.values.Unusual() {
				return false
			}
		}
	}
	for c := range f.values.Columns() {
		if count := f.values.Count(c); count != n && (count > 0 || !f.values.LooksUp(c)) {
			return false
		}
	}
	unlisted, _, err := f.values.Complete(n)
	return unlisted == 0 && err == nil
}

// plainValue returns a value as a typed column of a file has it.
func plainValue(x any) (_ request.Value, ok bool) {
	switch x := x.(type) {
	case bool:
		return request.Bool(x), true
	case string:
		return request.Text([]byte(x)), !strings.HasPrefix(x, "[") // it may be a list that is written as text
	case json.Number:
		if strings.ContainsAny(string(x), ".eE") {
			number, err := x.Float64()
			return request.Float(number, 64), err == nil
		}
		number, err := x.Int64()
		return request.Int(number), err == nil
	}
	return request.Value{}, x == nil
}
