package dataset

import (
	"context"
	"log/slog"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// Report is what Inspect finds in the data of a job.
type Report struct {
	Format     string        `json:"format"`
	Digest     string        `json:"digest"`
	BadRecords int64         `json:"bad_records"`
	Splits     []SplitReport `json:"splits"`
	// Parts are the training files, in the order of time.
	Parts []Part `json:"parts,omitempty"`
	// Fields describes the train split.
	Fields []FieldReport `json:"fields"`
	// Numbers describes the labels of the tasks and the dense inputs in the train split.
	Numbers []NumberReport `json:"numbers,omitempty"`
	// Suggested are the fields that were assumed because the job lists none:
	// every column but the label, as a categorical field.
	Suggested []job.Field `json:"suggested,omitempty"`
	// TeacherAUC is there for synthetic data with a test split.
	TeacherAUC float64 `json:"teacher_auc,omitempty"`
	// Unknown are the shares of values that training has never met.
	Unknown []UnknownValues `json:"unknown,omitempty"`
	Notices []Notice        `json:"notices,omitempty"`
}

// SplitReport counts the rows of one split.
type SplitReport struct {
	Name      string `json:"name"`
	Rows      int64  `json:"rows"`
	Positives int64  `json:"positives"`
}

// FieldReport describes one field.
type FieldReport struct {
	Name   string `json:"name"`
	Column string `json:"column"`
	// Type is the field's, Stored that of the column in the first file.
	Type   string `json:"type"`
	Stored string `json:"stored"`
	// Distinct counts the different keys of the field. Above 65,536 it is an
	// estimate, good to about one per cent, and DistinctExact is false.
	Distinct      int64 `json:"distinct"`
	DistinctExact bool  `json:"distinct_exact"`
	// Missing is the share of rows without a value, ValuesPerRow the mean
	// number of values of the others.
	Missing      float64 `json:"missing"`
	ValuesPerRow float64 `json:"values_per_row"`
	// Top are the most frequent values. Their counts may be a little low when
	// there are more than 8,192 different ones.
	Top []ValueCount `json:"top"`
	// Min, Max and Mean are of the values of a numeric field.
	Min  *float64 `json:"min,omitempty"`
	Max  *float64 `json:"max,omitempty"`
	Mean *float64 `json:"mean,omitempty"`
	// PlantedWidth is the width in the teacher of synthetic data.
	PlantedWidth *int `json:"planted_width,omitempty"`
}

// ValueCount is a value and how often it occurs.
type ValueCount struct {
	Value string `json:"value"`
	Count int64  `json:"count"`
}

// Inspect opens the data of a job as Open does and describes it. When the job
// lists no fields, every column but the labels, the weight and the group is taken as a categorical field.
func Inspect(ctx context.Context, d job.Data, log *slog.Logger) (*Report, error) {
	var suggested []job.Field
	if len(d.Fields) == 0 && d.Format != "synthetic" {
		var err error
		if suggested, err = inferFields(ctx, d, log); err != nil {
			return nil, err
		}
		d.Fields = suggested
	}
	s, err := Open(ctx, d, log)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	rep, err := s.Report(ctx)
	if err != nil {
		return nil, err
	}
	rep.Format, rep.Suggested = d.Format, suggested
	return rep, nil
}

// Report describes the data, but for their format. It reads the training split once more.
func (s *Set) Report(ctx context.Context) (*Report, error) {
	rep := &Report{Numbers: s.numberReports(), Digest: s.digest, BadRecords: s.badRecords, Unknown: s.vocabulary.unknown(), Notices: s.Notices()}
	for _, name := range schema.SplitNames {
		if p := s.splits[name]; p != nil {
			rep.Splits = append(rep.Splits, SplitReport{name, p.Rows(), p.positives})
		}
	}
	if s.inTime {
		rep.Parts = s.splits["train"].Parts()
	}
	var err error
	if rep.Fields, err = s.describe(ctx, s.splits["train"]); err != nil {
		return nil, err
	}
	for i, w := range s.PlantedWidths() {
		rep.Fields[i].PlantedWidth = &w.Width
	}
	for i, v := range s.FieldValues() {
		if f := s.fields[i]; f.Crossed() {
			rep.Fields = slices.Insert(rep.Fields, i, FieldReport{Name: f.Name, Type: "cross", Distinct: v.Distinct, ValuesPerRow: 1, Top: []ValueCount{}})
		}
	}
	rep.TeacherAUC, _ = s.TeacherAUC()
	return rep, nil
}

// inferFields takes the columns of the first train file.
func inferFields(ctx context.Context, d job.Data, log *slog.Logger) ([]job.Field, error) {
	if fields := source.Formats[d.Format].Fields; fields != nil {
		return fields, nil
	}
	in := source.NewFiles(log)
	defer in.Close() // read only
	files, err := source.Resolve(ctx, in, d, "train", d.Train)
	if err != nil {
		return nil, err
	}
	if len(files) == 0 || schema.Sparse(d.Format) {
		return nil, &InputError{Msg: "data.fields is empty, and the columns of " + d.Format + " files are not named: list the fields"}
	}
	names, _, err := source.UsableColumns(files[0], d)
	if err != nil {
		return nil, err
	}
	others := append(d.LabelColumns(), "", d.Weight, d.Group)
	var fields []job.Field
	for _, n := range names {
		if !slices.Contains(others, n) {
			fields = append(fields, job.Field{Name: n})
		}
	}
	return fields, nil
}

// describe goes over a split's records once more, for their values.
func (s *Set) describe(ctx context.Context, p *Split) ([]FieldReport, error) {
	stats := make([]fieldStats, len(s.schema.Fields))
	for _, u := range p.units {
		_, err := s.load(ctx, u, func(e *encode.Encoder, _ []fault.Record, r *cells.Records) {
			for i := range stats {
				f := &s.schema.Fields[i]
				stats[i].add(f, s.schema, &e.Cols[i], e.Bad, e.Unpacked(f, r.Rec.Column(1+f.Col)))
			}
		})
		if err != nil {
			return nil, err
		}
	}
	reports := make([]FieldReport, len(stats))
	for i := range stats {
		reports[i] = stats[i].report(&s.schema.Fields[i])
	}
	return reports, nil
}
