package predict

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
)

const (
	// A segment has at least this share of the records, and so many of them.
	segmentShare, segmentRecords = 0.02, 100
	segmentsShown                = 12
	// valuesWatched bounds the values of a field that are summed up: frequent ones occur early.
	valuesWatched = 1000
	// namingRecords is in how many records the texts of values are looked for.
	namingRecords = 50_000
	// rereadMax is how many records a run reads again for the segments of its report.
	rereadMax = 3_000_000
)

// segments has the tallies of one categorical field: by value, and of all values without a row.
type segments struct {
	values  map[shard.Key]*eval.Means
	unknown eval.Means
}

// addSegments takes in the labelled records that have one value in a field. p.met has seen the batch.
func (p *Predictions) addSegments(scores []float32, b *dataset.Batch) {
	for i, f := range p.met.Fields() {
		if f.Type == "numeric" || f.Crossed() {
			continue
		}
		if len(p.segments) == 0 {
			p.segments = make([]segments, len(p.met.Fields()))
		}
		s := &p.segments[i]
		if s.values == nil {
			s.values = map[shard.Key]*eval.Means{}
		}
		for r, score := range scores {
			keys, label := b.Keys[b.Offsets[r*b.Fields+i]:b.Offsets[r*b.Fields+i+1]], b.Labels[r]
			if len(keys) != 1 || label != label || b.Weight(r) == 0 {
				continue
			}
			t := s.values[keys[0]]
			if p.met.Lacks(i, keys[0]) {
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

// worstSegments returns the large segments with the clearest errors.
func (p *Predictions) worstSegments(ctx context.Context) (worst []report.Segment, err error) {
	all := float64(p.result.Samples)
	large := func(t *eval.Means) bool {
		return float64(t.Samples) >= max(segmentShare*all, segmentRecords) && float64(t.Samples) < all
	}
	type found struct {
		report.Segment
		field int
		key   *shard.Key
	}
	var list []found
	for i, s := range p.segments {
		name := p.met.Fields()[i].Name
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
	for _, f := range list[:min(len(list), segmentsShown)] {
		if f.key != nil {
			if f.Value, err = p.textOf(ctx, p.met.Fields()[f.field], *f.key, f.Value); err != nil {
				return nil, err
			}
		}
		worst = append(worst, f.Segment)
	}
	return worst, nil
}

// textOf looks for the text that has a key, which batches do not keep.
func (p *Predictions) textOf(ctx context.Context, f job.Field, key shard.Key, otherwise string) (string, error) {
	d := p.source
	if !slices.Contains(job.FormatNames(func(f job.Format) bool { return f.Columns }), d.Format) {
		return otherwise, nil
	}
	if files := map[string][]string{"valid": d.Valid, "test": d.Test}[p.split]; len(files) > 0 {
		d.Test = files
	} else {
		d.Test = d.Train
	}
	one := d
	one.Fields = []job.Field{{Name: cmp.Or(f.Share, f.Name), Column: f.Column, Separator: f.Separator, Part: f.Part, TimeFormat: f.TimeFormat}}
	reader, err := dataset.NewValues(one)
	if err != nil {
		return "", err
	}
	var read dataset.Records
	left := namingRecords
	for row, err := range dataset.Texts(ctx, d, []string{f.Column}) {
		if left--; err != nil || left < 0 {
			break // the name is a comfort: a record that the job may skip must not fail the scores
		}
		reader.Reset()
		if reader.Add(0, dataset.Text([]byte(row[0]))) != nil {
			continue
		}
		if reader.Take(&read, 1); len(read.Keys) == 1 && read.Keys[0] == key {
			return cmp.Or(dataset.PartText(f, row[0], d.DateOrder), "(missing)"), nil
		}
	}
	return otherwise, nil
}

// AddSegments adds the calibration by segment to the result of a job whose model was exported to this machine.
func AddSegments(ctx context.Context, r *report.Result, j *job.Job) (err error) {
	if r.Calibration == nil || r.Artifact == nil {
		return nil
	}
	split := r.Calibration.Split
	reread := r.Splits[split]
	if j.Spec.Data.Holdout != nil {
		reread += r.Splits["train"]
	}
	if reread > rereadMax {
		return nil // the report names the command
	}
	model, trained, err := artifact.OpenSingle(ctx, r.Artifact.Dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, model.Close()) }()
	d := trained.Spec.Data
	d.Root, d.CacheBytes = j.Spec.Data.Root, j.Spec.Data.CacheBytes
	p, err := New(ctx, artifact.Single(model, trained), d, split, Options{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Close()) }()
	err = p.Write(ctx, bufio.NewWriter(io.Discard))
	r.Calibration.Segments = p.worst
	return err
}
