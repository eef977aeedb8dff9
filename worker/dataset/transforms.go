package dataset

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/derive"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// A histogram has at most histogramMax cells. With many quantile fields it has fewer, down to histogramMin, so that all of them together
// have about histogramTotal: the workers of a shared pass send them.
const histogramMin, histogramMax, histogramTotal = 1 << 10, 1 << 14, 1 << 19

// summary is what a field's transform is fitted on: the numbers of the training split. It has a histogram or moments.
type summary struct {
	Histogram *derive.Histogram
	Moments   *derive.Moments

	bins int
	mu   sync.Mutex
}

// newSummaries returns empty summaries by the names of the fields that need a fit.
func newSummaries(fields []job.Field) map[string]*summary {
	quantiles := 0
	for _, f := range fields {
		if f.Transform == job.TransformQuantile {
			quantiles++
		}
	}
	all := map[string]*summary{}
	for _, f := range fields {
		switch bins := cmp.Or(f.Bins, job.DefaultBins); {
		case !f.NeedsFit():
		case f.Transform == job.TransformStandard:
			all[f.Name] = &summary{Moments: new(derive.Moments)}
		default:
			all[f.Name] = &summary{bins: bins, Histogram: &derive.Histogram{Limit: max(min(histogramTotal/quantiles, histogramMax), histogramMin, 4*bins)}}
		}
	}
	return all
}

// add takes in the number of each row of a block, or NaN. weights are those of the rows, or nil.
func (s *summary) add(numbers, weights []float32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Histogram != nil {
		s.Histogram.AddBlock(numbers, weights)
	} else {
		s.Moments.AddBlock(numbers, weights)
	}
}

func (s *summary) merge(other *summary) {
	if s.Histogram != nil {
		s.Histogram.Merge(other.Histogram)
	} else {
		s.Moments.Merge(other.Moments)
	}
}

// fits returns those of the fields that have a summary.
func (v *vocabulary) fits() (all []job.Fit) {
	for i := range v.fields {
		fit := job.Fit{Field: v.fields[i].Name}
		switch s := v.fields[i].summary; {
		case s == nil:
			continue
		case s.Histogram != nil:
			fit.Edges = s.Histogram.Edges(s.bins)
		default:
			fit.Mean, fit.Deviation = s.Moments.Standard()
		}
		all = append(all, fit)
	}
	return append(all, v.numbers.fits(v.fields[0].records)...)
}

// foundFits returns all that the first pass has fitted.
func (s *Set) foundFits() []job.Fit {
	if s.chooses {
		return append(s.vocabulary.fits(), job.Fit{Identity: s.schema.Identity.By})
	}
	return s.vocabulary.fits()
}

// fit ends the opening of a set: fields that need a fit take theirs, and from now on batches have the fields of the model.
func (s *Set) fit(fits []job.Fit) (err error) {
	fields := job.Data{Fields: s.fields}.WithFits(fits).Fields
	if i := slices.IndexFunc(fields, job.Field.NeedsFit); i >= 0 {
		return &InputError{Msg: fmt.Sprintf("field %q has transform %s, which is fitted on the training split: use the job of a trained model", fields[i].Name, fields[i].Transform)}
	}
	s.fits = fits
	s.derived, err = derive.New(fields)
	return cmp.Or(err, s.fitNumbers(fits))
}

// Fits returns what the training split gives the fields that need a fit. The set's batches are computed with them.
func (s *Set) Fits() []job.Fit { return s.fits }

// deliver turns a batch of the fields that were read into one of the model's.
func (s *Set) deliver(dst *Batch) error {
	s.derived.Apply(dst)
	s.numbers.Apply(dst)
	dst.Items = s.items
	if len(dst.Keys) > math.MaxInt32 { // the offsets would not fit
		return errors.New("the batch has more than 2^31 values; read fewer rows")
	}
	return nil
}

// derivedValues turns the values of the vocabulary's fields into those of the model's, in their order.
func (s *Set) derivedValues(read []FieldValues) []FieldValues {
	if s.derived == nil {
		return read
	}
	rows := int64(math.MaxInt64)
	if train := s.splits["train"]; train != nil {
		rows = train.Rows()
	}
	var all []FieldValues
	crosses := read[len(s.schema.Fields):]
	for i := range s.derived.Fields {
		f := &s.derived.Fields[i]
		if f.From >= 0 {
			v := read[f.From]
			if f.Edges() > 1 {
				v.Distinct += int64(f.Edges()) // all numbers were read as one value, whose row the bins share
			}
			all = append(all, v)
			continue
		}
		v := crosses[0]
		for _, m := range f.Members {
			if m.Bins() > 0 { // the bins were not known when the combinations were counted, so this is an upper bound
				v.Distinct, v.Unknown = min(v.Distinct*int64(m.Bins()), rows), nil
			}
		}
		all, crosses = append(all, v), crosses[1:]
	}
	return all
}

// QuantileEdges returns the edges that a quantile field with so many bins gets for some numbers. NaN is a missing one.
func QuantileEdges(values []float64, bins int) []float32 {
	return QuantilesOfCounts(values, slices.Repeat([]int{1}, len(values)))(bins)
}

// QuantilesOfCounts returns QuantileEdges for values that occur so many times each.
func QuantilesOfCounts(values []float64, counts []int) func(bins int) []float32 {
	h := derive.Histogram{Limit: histogramMax, Cells: make([]derive.Cell, 0, min(len(values), histogramMax+1))}
	for i, x := range values {
		if math.Abs(x) <= math.MaxFloat32 {
			h.Add(float32(x), int64(counts[i]))
		}
	}
	slices.SortFunc(h.Cells, func(a, b derive.Cell) int { return cmp.Compare(a.Least, b.Least) }) // once, and not in every call
	return h.Edges
}

// ParseTime reads a text as a field with job.Field.Part does. timeFormat is the field's, and dateOrder that of the data.
func ParseTime(text, timeFormat, dateOrder string) (time.Time, bool) {
	t, err := spelling.ParseTime([]byte(text), timeFormat, dateOrder)
	return t, err == nil
}

// TimePart returns one of job.TimeParts of a time.
func TimePart(part string, t time.Time) int64 { return spelling.Part(part, t.UTC()) }

// PartText returns how the value is shown that a field has for a text in its column.
func PartText(f job.Field, text, dateOrder string) string {
	switch t, ok := ParseTime(text, f.TimeFormat, dateOrder); {
	case !ok || f.Part == "":
		return text
	case f.Part == "date":
		return t.Format(time.DateOnly)
	default:
		return fmt.Sprint(TimePart(f.Part, t))
	}
}
