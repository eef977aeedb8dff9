package explain

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/internal/numbering"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

const (
	// A segment has at least this share of the records, and so many of them.
	segmentShare, segmentRecords = 0.02, 100
	segmentsShown                = 12
	// valuesWatched bounds the values of a field that are summed up: frequent ones occur early.
	valuesWatched = 1000
	// namingRecords is in how many records the texts of values are looked for.
	namingRecords = 50_000
	// A field with more values than categoriesMax may have the ids of users.
	categoriesMax = 100
	// The segments of a report are measured on one record for so many trained samples, and on at least segmentedMin.
	segmentedShare, segmentedMin = 200, 25_000
)

// segmentedRecords returns how many records are scored for the segments, after a training on so many samples.
func segmentedRecords(work int64) int { return max(segmentedMin, int(work/segmentedShare)) }

// Segments finds the groups of records on which a model is miscalibrated.
type Segments struct {
	Data  job.Data
	Split string
	// Unknown looks up the values of each batch.
	Unknown   *network.Unknown
	fields    []tallies
	inventory dataset.Inventory
	// anonymous leaves the values of fields that may be ids unnamed, because a report reaches people who may not read the data.
	anonymous bool
}

// tallies has the means of one categorical field: by value, and of all values without a row.
type tallies struct {
	keys   numbering.Keys
	values []*eval.Means // by the numbers of the keys
	// unwatched takes the values that have come too late, and is not reported.
	unknown, unwatched eval.Means
	ofValue            []*eval.Means // scratch of add
}

// Parts returns up to so many functions, which take in the labelled records that have one value in a field. They divide the fields
// among them, and may run side by side. Each must get all batches in their order.
func (g *Segments) Parts(most int) (parts []func(Scored)) {
	all := g.Unknown.Fields()
	if g.fields == nil {
		g.fields = make([]tallies, len(all))
	}
	var watched []int
	for i, f := range all {
		if f.Type != "numeric" && f.Type != job.TypeText && f.Key == "" && !f.Crossed() {
			watched = append(watched, i)
		}
	}
	n := max(1, min(most, len(watched)))
	for part := range n {
		fields := watched[part*len(watched)/n : (part+1)*len(watched)/n]
		var own []eval.Means
		parts = append(parts, func(b Scored) {
			own = meansOf(own[:0], b)
			for _, field := range fields {
				g.fields[field].add(own, b.Lookup.Values(b.Batch, field))
			}
		})
	}
	return parts
}

// meansOf appends the means of each record by itself. They are empty if it does not count.
func meansOf(all []eval.Means, b Scored) []eval.Means {
	for r, score := range b.Predictions {
		var own eval.Means
		if label, weight := b.Labels[r], b.Weight(r); label == label && weight != 0 {
			own.Add(float64(score), float64(label), float64(weight))
		}
		all = append(all, own)
	}
	return all
}

// add takes in the means of some records, which have the given values.
func (s *tallies) add(records []eval.Means, values *network.Values) {
	s.ofValue = slices.Grow(s.ofValue[:0], len(values.Keys))[:len(values.Keys)]
	clear(s.ofValue)
	for r, at := range values.Only {
		if at < 0 || records[r].Samples == 0 {
			continue
		}
		if s.ofValue[at] == nil {
			s.ofValue[at] = s.of(values.Keys[at], values.Known[at])
		}
		s.ofValue[at].Join(&records[r])
	}
}

// of returns the means that a value counts for.
func (s *tallies) of(k shard.Key, known bool) *eval.Means {
	if !known {
		return &s.unknown
	}
	number := s.keys.Find(k)
	if number < 0 {
		if len(s.values) == valuesWatched {
			return &s.unwatched
		}
		number = s.keys.Add(k)
		s.values = append(s.values, new(eval.Means))
	}
	return s.values[number]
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
			list = append(list, found{Field: name, Value: "(unknown values)", Group: report.GroupOf(&s.unknown)})
		}
		numbers := numbering.UpTo(len(s.values))
		slices.SortFunc(numbers, func(a, b int) int {
			return cmp.Or(cmp.Compare(s.values[b].Samples, s.values[a].Samples), cmp.Compare(s.keys.All[a], s.keys.All[b]))
		})
		for rank, number := range numbers {
			if t := s.values[number]; large(t) {
				list = append(list, found{report.Segment{Field: name, Value: fmt.Sprintf("(frequent value %d)", rank+1), Group: report.GroupOf(t)}, i, &s.keys.All[number]})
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
	reader *request.Values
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
		private := g.anonymous && len(g.fields[s.field].values) > categoriesMax
		if s.key == nil || private || !slices.Contains(job.FormatNames(func(f job.Format) bool { return f.Columns }), d.Format) {
			continue
		}
		f, one := g.Unknown.Fields()[s.field], d
		one.Fields = []job.Field{{Name: cmp.Or(f.Share, f.Name), Column: f.Column, Weights: f.Weights, Separator: f.Separator, Part: f.Part, TimeFormat: f.TimeFormat}}
		reader, err := request.NewValues(one)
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
	var read request.Records
	left := namingRecords
	for row, err := range g.inventory.Texts(ctx, d, columns) {
		if err != nil {
			return false
		}
		open = slices.DeleteFunc(open, func(s nameless) bool {
			s.reader.Reset()
			if s.reader.Add(0, request.Text([]byte(row[s.column]))) != nil {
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
func addSegments(ctx context.Context, r *report.Result, a *artifact.Artifact, j *job.Job, data *samples, sample *dataset.Sample) error {
	split := r.Calibration.Split
	parallel.SetThreads(runtime.GOMAXPROCS(0))
	scorer, err := trained.Single(a, j).Scorer()
	if err != nil {
		return err
	}
	g := Segments{Data: j.Spec.Data, Split: split, inventory: data.Inventory, anonymous: true}
	if g.Unknown, err = network.NewUnknown(j, split, a.Has); err != nil {
		return err
	}
	rows := drawRows(sample, segmentedRecords(data.work))
	if err := g.addRows(ctx, scorer, sample, rows); err != nil {
		return err
	}
	r.Calibration.Segments, err = g.Worst(ctx, uint64(len(rows)))
	return err
}

// addRows scores some records of a sample side by side, and takes them in.
func (g *Segments) addRows(ctx context.Context, scorer *network.Scorer, sample *dataset.Sample, rows []int) error {
	pieces, add := slices.Collect(slices.Chunk(rows, probe.PieceRows)), g.Parts(1)[0]
	scorers := scorer.Team()
	return parallel.InOrder(ctx, len(pieces), scorers.Threads(), func(ctx context.Context, thread, i int, p *Scored) error {
		own, err := scorers.Of(thread)
		if err != nil {
			return err
		}
		p.Batch, p.Lookup = sample.Mixed(p.Batch, pieces[i], nil, ""), new(network.Lookup)
		scores, err := own.Score(ctx, &request.Records{Batch: *p.Batch})
		p.Predictions = append(p.Predictions[:0], scores...)
		return cmp.Or(err, g.Unknown.Look(p.Batch, p.Lookup))
	}, func(_ int, p *Scored) error {
		add(*p)
		return nil
	})
}
