package explain

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/analysis/probe"
	"github.com/fathom-train/fathom/worker/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trainer"
)

const (
	// A segment has at least this share of the records, and so many of them.
	segmentShare, segmentRecords = 0.02, 100
	segmentsShown                = 12
	// valuesWatched bounds the values of a field that are summed up: frequent ones occur early.
	valuesWatched = 1000
	// namingRecords is in how many records the texts of values are looked for.
	namingRecords = 50_000
	// The segments of a report are measured on one record for so many trained samples, and on at least segmentedMin.
	segmentedShare, segmentedMin = 200, 25_000
)

// Segments finds the groups of records on which a model is miscalibrated.
type Segments struct {
	Data  job.Data
	Split string
	// Unknown must see each batch before Add does.
	Unknown   *trainer.Unknown
	fields    []tallies
	inventory dataset.Inventory
}

// tallies has the means of one categorical field: by value, and of all values without a row.
type tallies struct {
	values  map[shard.Key]*eval.Means
	unknown eval.Means
}

// Add takes in the labelled records that have one value in a field.
func (g *Segments) Add(scores []float32, b *dataset.Batch) {
	for i, f := range g.Unknown.Fields() {
		if f.Type == "numeric" || f.Type == job.TypeText || f.Key != "" || f.Crossed() {
			continue
		}
		if len(g.fields) == 0 {
			g.fields = make([]tallies, len(g.Unknown.Fields()))
		}
		s := &g.fields[i]
		if s.values == nil {
			s.values = map[shard.Key]*eval.Means{}
		}
		for r, score := range scores {
			keys, label := b.Keys[b.Offsets[r*b.Fields+i]:b.Offsets[r*b.Fields+i+1]], b.Labels[r]
			if len(keys) != 1 || label != label || b.Weight(r) == 0 {
				continue
			}
			t := s.values[keys[0]]
			if g.Unknown.Lacks(i, keys[0]) {
				t = &s.unknown
			} else if t == nil && len(s.values) < valuesWatched {
				t = new(eval.Means)
				s.values[keys[0]] = t
			}
			if t != nil {
				t.Add(float64(score), float64(label), float64(b.Weight(r)))
			}
		}
	}
}

// found is a segment with the place of its field, and the key of its value unless it has many.
type found struct {
	report.Segment
	field int
	key   *shard.Key
}

// Worst returns the large segments of so many labelled records with the clearest errors.
func (g *Segments) Worst(ctx context.Context, labelled uint64) (worst []report.Segment, err error) {
	all := float64(labelled)
	large := func(t *eval.Means) bool {
		return float64(t.Samples) >= max(segmentShare*all, segmentRecords) && float64(t.Samples) < all
	}
	var list []found
	for i, s := range g.fields {
		name := g.Unknown.Fields()[i].Name
		if large(&s.unknown) {
			list = append(list, found{Segment: report.Segment{Field: name, Value: "(unknown values)", Group: report.GroupOf(&s.unknown)}})
		}
		keys := slices.SortedFunc(maps.Keys(s.values), func(a, b shard.Key) int {
			return cmp.Or(cmp.Compare(s.values[b].Samples, s.values[a].Samples), cmp.Compare(a, b))
		})
		for rank, key := range keys {
			if t := s.values[key]; large(t) {
				list = append(list, found{report.Segment{Field: name, Value: fmt.Sprintf("(frequent value %d)", rank+1), Group: report.GroupOf(t)}, i, &key})
			}
		}
	}
	slices.SortStableFunc(list, func(a, b found) int { return cmp.Compare(b.Errors(), a.Errors()) })
	list = list[:min(len(list), segmentsShown)]
	if err := g.name(ctx, list); err != nil {
		return nil, err
	}
	for _, f := range list {
		worst = append(worst, f.Segment)
	}
	return worst, nil
}

// nameless is a segment whose text is looked for, with the place of its column among those that are read.
type nameless struct {
	*found
	column int
	reader *dataset.Values
}

// name looks for the texts that have the segments' keys, which batches do not keep.
func (g *Segments) name(ctx context.Context, list []found) error {
	d := g.Data
	if files := map[string][]string{"valid": d.Valid, "test": d.Test}[g.Split]; len(files) > 0 {
		d.Test = files
	} else {
		d.Test = d.Train
	}
	var open []nameless
	var columns []string
	for i, s := range list {
		if s.key == nil || !slices.Contains(job.FormatNames(func(f job.Format) bool { return f.Columns }), d.Format) {
			continue
		}
		f, one := g.Unknown.Fields()[s.field], d
		one.Fields = []job.Field{{Name: cmp.Or(f.Share, f.Name), Column: f.Column, Weights: f.Weights, Separator: f.Separator, Part: f.Part, TimeFormat: f.TimeFormat}}
		reader, err := dataset.NewValues(one)
		if err != nil {
			return err
		}
		if !slices.Contains(columns, f.Column) {
			columns = append(columns, f.Column)
		}
		open = append(open, nameless{&list[i], slices.Index(columns, f.Column), reader})
	}
	if len(open) == 0 || g.findTexts(ctx, d, columns, slices.Clone(open)) {
		return nil
	}
	for _, s := range open { // a column that a file lacks must not cost the others their names
		g.findTexts(ctx, d, columns[s.column:][:1], []nameless{{s.found, 0, s.reader}})
	}
	return nil
}

// findTexts names segments in one pass over the first records, and reports whether it could read them. The names are a comfort: a
// record that the job may skip must not fail the scores.
func (g *Segments) findTexts(ctx context.Context, d job.Data, columns []string, open []nameless) bool {
	var read dataset.Records
	left := namingRecords
	for row, err := range g.inventory.Texts(ctx, d, columns) {
		if err != nil {
			return false
		}
		open = slices.DeleteFunc(open, func(s nameless) bool {
			s.reader.Reset()
			if s.reader.Add(0, dataset.Text([]byte(row[s.column]))) != nil {
				return false
			}
			s.reader.Take(&read, 1)
			if len(read.Keys) != 1 || read.Keys[0] != *s.key {
				return false
			}
			s.Value = cmp.Or(dataset.PartText(g.Unknown.Fields()[s.field], row[s.column], d.DateOrder), "(missing)")
			return true
		})
		if left--; left == 0 || len(open) == 0 {
			break
		}
	}
	return true
}

// addSegments adds the calibration by segment to a result. j is the job of the exported model.
func addSegments(ctx context.Context, r *report.Result, a *export.Artifact, j *job.Job, data *samples) error {
	if r.Calibration == nil || !j.Head().Plain {
		return nil
	}
	split := r.Calibration.Split
	sample, err := data.held(ctx, split)
	if err != nil {
		return err
	}
	gemm.SetThreads(runtime.GOMAXPROCS(0))
	scorer, err := artifact.Single(a, j).Scorer()
	if err != nil {
		return err
	}
	g := Evaluation{Head: j.Head(), Segments: Segments{Data: j.Spec.Data, Split: split, inventory: data.Inventory}}
	if g.Unknown, err = trainer.NewUnknown(j, split, a.Has); err != nil {
		return err
	}
	rows := drawRows(sample, max(segmentedMin, int(data.work/segmentedShare)))
	for some := range slices.Chunk(rows, probe.PieceRows) {
		b := sample.Batch(some)
		scores, err := scorer.Score(ctx, &dataset.Records{Batch: *b})
		if err = cmp.Or(err, g.Unknown.Add(b)); err != nil {
			return err
		}
		if err := g.Add(Scored{Batch: b, Predictions: scores}); err != nil {
			return err
		}
	}
	r.Calibration.Segments, err = g.Worst(ctx, uint64(len(rows)))
	return err
}
