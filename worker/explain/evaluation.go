package explain

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/report"
)

// ColumnsMax is by how many columns an Evaluation can divide, and idsMax for how many fields it tells new ids from known ones.
const ColumnsMax, idsMax = 4, eval.Divisions - 1 - ColumnsMax

// scoresMemory is how many bytes of scores an Evaluation holds. The others wait in temporary files.
const scoresMemory = 64 << 20

// everything is the segment of all records.
var everything = eval.Segment{Number: 1}

// Evaluation measures a model on labelled records. It always finds the miscalibrated segments, which is all that the report of
// a run and fathom predict ask for. With Details it also has every metric of chosen segments, with confidence intervals.
type Evaluation struct {
	Segments
	Head    *model.Head
	Details *Details

	// ids are the fields whose new values are a segment, with the keys of their missing values.
	ids     []int
	missing []shard.Key
	// measures has those of the model by output, and then those of the other model.
	measures [][]*measures
	records  uint64
	// ungrouped counts the records that lack a group.
	ungrouped uint64
}

// Details say what an Evaluation measures.
type Details struct {
	By         []*Division
	Thresholds []float64
	// Group and Weight are columns, and Against names the other model. All may be empty.
	Group, Weight, Against string
}

// Scored is a batch with the predictions of the model. Other and Texts are only for Details.
type Scored struct {
	*dataset.Batch
	Predictions []float32
	// Lookup has the batch's values and says which have rows.
	Lookup *network.Lookup
	// Other has the predictions of the other model, in the same layout.
	Other []float64
	// Texts has, for each record, its values in the columns of Details.By.
	Texts [][]string
}

// Detail makes the evaluation measure more. Unknown must have seen a sample of the records, which tells the fields that have
// new values.
func (e *Evaluation) Detail(d *Details) {
	e.Details = d
	for _, by := range d.By {
		by.settle()
	}
	shares := slices.DeleteFunc(e.Unknown.Shares(), func(u dataset.UnknownValues) bool { return u.Share == 0 })
	slices.SortStableFunc(shares, func(a, b dataset.UnknownValues) int { return cmp.Compare(b.Share, a.Share) })
	for _, u := range shares {
		for i, f := range e.Unknown.Fields() {
			id := f.Type == "categorical" && f.Separator+f.Weights+f.Sequence+f.Statistic+f.ScoringValue == "" && !f.ExpectsNewValues()
			if f.Name == u.Field && id && len(e.ids) < idsMax {
				e.ids = append(e.ids, i)
				e.missing = append(e.missing, shard.NewHasher(f.KeyName()).Missing())
			}
		}
	}
	e.measures = make([][]*measures, 1+int(indicator(d.Against != "")))
	memory := scoresMemory / len(e.measures) / len(e.Head.Outputs)
	for i := range e.measures {
		for k := range e.Head.Outputs {
			e.measures[i] = append(e.measures[i], newMeasures(&e.Head.Outputs[k], d.Thresholds, d.Group != "", memory))
		}
	}
}

// AddDetails takes in a batch, unless there are no Details. The functions of Segments.Parts must get it too.
func (e *Evaluation) AddDetails(b Scored) error {
	if e.Details == nil {
		return nil
	}
	samples := e.samplesOf(b)
	for i, outputs := range e.measures {
		predictions, exact := b.Predictions, []float64(nil)
		if i > 0 {
			predictions, exact = make([]float32, len(b.Other)), b.Other
			for at, x := range exact {
				predictions[at] = cmp.Or(float32(x), 1e-30) // the losses of counts take a logarithm
			}
		}
		for k, m := range outputs {
			for r, record := range e.Head.Records(k, predictions, b.Truth(0, b.N), b.Samples) {
				s, at := samples[r], r*e.Head.Width+m.output.At
				switch own := predictions[at:][:m.output.Size]; {
				case m.output.Type == model.Multiclass:
					s.Score = float64(slices.Index(own, slices.Max(own)))
				case exact != nil: // rounding would make ties
					s.Score = exact[at]
				default:
					s.Score = float64(own[0])
				}
				if err := m.add(s, record); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// samplesOf returns the segments, the group and the bucket of each record.
func (e *Evaluation) samplesOf(b Scored) []eval.Sample {
	samples := make([]eval.Sample, b.N)
	for r := range samples {
		s := &samples[r]
		e.records++
		unit := e.records // of the records that depend on each other
		if len(b.Groups) > 0 {
			s.Group, unit = b.Groups[r], b.Groups[r]
			e.ungrouped += uint64(indicator(b.Ungrouped(r)))
		}
		s.Bucket = uint8(random.Below(0, unit, eval.Buckets))
		s.Segments[everything.Division] = everything.Number
		for i, by := range e.Details.By {
			s.Segments[1+i] = by.segmentOf(b.Texts[r][i])
		}
		for i, field := range e.ids {
			if keys := b.Values(r, field); len(keys) == 1 && keys[0] != e.missing[i] {
				s.Segments[1+len(e.Details.By)+i] = 1 + uint8(indicator(b.Lookup.Lacks(field, r)))
			}
		}
	}
	return samples
}

// Close removes the temporary files.
func (e *Evaluation) Close() (err error) {
	for _, m := range slices.Concat(e.measures...) {
		err = errors.Join(err, m.ranker.Close())
	}
	return err
}

// Result returns what the Details have asked for. It is called once.
func (e *Evaluation) Result() (r *report.Evaluation, err error) {
	for _, m := range slices.Concat(e.measures...) {
		if m.rankings, err = m.ranker.Result(); err != nil {
			return nil, err
		}
	}
	r = &report.Evaluation{Records: e.records, Group: e.Details.Group, Weight: e.Details.Weight, Against: e.Details.Against}
	if e.ungrouped > 0 {
		r.Warnings = []string{fmt.Sprintf("%s records have no value in column %q, so the metrics within groups leave them out", show.Grouped(e.ungrouped), r.Group)}
	}
	divisions := []*Division{{names: []string{""}}}
	divisions = append(divisions, e.Details.By...)
	for _, field := range e.ids {
		names := []string{report.KnownIDs, report.NewIDs}
		if e.Unknown.Thinned(field) {
			names[1] = report.RowlessIDs
		}
		divisions = append(divisions, &Division{Column: e.Unknown.Fields()[field].Name, names: names})
	}
	for k, o := range e.Head.Outputs {
		for d, division := range divisions {
			for n, name := range division.names {
				row := report.Evaluated{Task: o.Name, By: division.Column, Segment: name}
				r.Rows = append(r.Rows, e.rowsOf(k, eval.Segment{Division: uint8(d), Number: uint8(1 + n)}, row)...)
			}
		}
		for i, outputs := range e.measures {
			if m := outputs[k]; o.Type == model.Binary && m.means[everything] != nil {
				r.Curves = append(r.Curves, m.curves([]string{"model", "other"}[i]))
			}
		}
	}
	return r, nil
}

// rowsOf completes a row for each metric of an output in a segment, unless that has no records.
func (e *Evaluation) rowsOf(output int, at eval.Segment, row report.Evaluated) (rows []report.Evaluated) {
	m := e.measures[0][output]
	if m.means[at] == nil {
		return nil
	}
	var others []metric
	if len(e.measures) > 1 {
		others = e.measures[1][output].of(at)
	}
	row.Records = m.means[at].records
	for i, one := range m.of(at) {
		low, high := one.Interval()
		row.Metric, row.Value, row.Low, row.High = one.name, measure(one.Value), measure(low), measure(high)
		if others != nil {
			difference := one.Minus(others[i].Statistic)
			low, high = difference.Interval()
			row.Paired = &report.Paired{Other: measure(others[i].Value), Difference: measure(difference.Value),
				DifferenceLow: measure(low), DifferenceHigh: measure(high)}
		}
		rows = append(rows, row)
	}
	return rows
}

// measure is undefined for what JSON has no number for.
func measure(x float64) report.Measure {
	if math.IsInf(x, 0) {
		return report.Undefined
	}
	return report.Measure(x)
}
