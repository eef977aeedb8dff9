package schema

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/normal"
)

// Task reads the labels of one of a job's tasks.
type Task struct {
	// Field reads its column: as categories if there are Classes, and otherwise as numbers.
	Field
	// Lacking says that the files do not have the column.
	Lacking bool
	// Binary says that the labels are 0 and 1, or what Positive makes of them.
	Binary   bool
	Positive *PositiveLabel
	// MissingIsNegative says that a record without a binary label is a negative.
	MissingIsNegative bool
	// Given is the number of the task without which this one cannot be 1, or -1.
	Given int
	// Classes numbers the labels, by their keys.
	Classes map[shard.Key]int
	// Normal is that of the schema, except that no class means that the label is missing.
	Normal *normal.Normalizer
	// Unsigned says that no label may be negative.
	Unsigned bool
}

// Dense reads a dense input, whose Size numbers are At some place among those of a record.
type Dense struct {
	Field
	At, Size     int
	Standardized bool
}

// addTasks enters the tasks; read returns the place of a column.
func (s *Schema) addTasks(d job.Data, read func(column string) int) (err error) {
	for _, of := range d.Tasks {
		of = of.WithDefaults()
		t := Task{Name: of.Name, Column: of.Column, Hash: shard.NewHasher(of.Name), ValuesMax: 1, Numeric: len(of.Classes) == 0,
			Lacking: of.Column == "" || slices.Contains(d.Lacking, of.Column), Binary: of.Type == model.Binary || of.Type == model.Retrieval, Unsigned: of.Loss != model.Squared,
			Given: slices.IndexFunc(s.Tasks, func(t Task) bool { return t.Name == of.Given }), Classes: map[shard.Key]int{}}
		if t.Normal = s.Normal; s.Normal != nil && len(of.Classes) > 0 {
			t.Normal = normal.New(append(slices.DeleteFunc(d.AllMissing(), func(text string) bool { return slices.Contains(of.Classes, text) }), ""), s.Rules)
		}
		if t.Absent = t.Normal.Keys(t.Hash); !t.Lacking {
			t.Col = read(t.Column)
		}
		t.MissingIsNegative = slices.Contains(d.MissingIsNegative, t.Column)
		if of.PositiveLabel != "" {
			if t.Positive, err = newPositiveLabel(of.PositiveLabel, s.Normal); err != nil {
				return fmt.Errorf("task %s: %w", t.Name, err)
			}
			t.Numeric = t.Positive.Bound != nil
		}
		for i, class := range of.Classes {
			v := t.Normal.Value(new([]byte), []byte(class))
			if t.Classes[t.Hash.Bytes(v)] = i; len(v) == 0 || len(t.Classes) == i {
				return &fault.InputError{Msg: fmt.Sprintf("task %s: class %q is listed twice, or means that a label is missing (see data.missing)", t.Name, class)}
			}
		}
		s.Tasks = append(s.Tasks, t)
	}
	return nil
}

func (s *Schema) addDense(d job.Data, read func(column string) int) {
	for _, in := range d.Dense {
		in = in.WithDefaults()
		f := Field{Name: in.Name, Column: in.Column, Hash: shard.NewHasher(in.Name), Numeric: true, ValuesMax: 1, Col: read(in.Column)}
		if in.Transform == "log" {
			f.Transform = TransformLog
		}
		s.Dense, s.DenseSize = append(s.Dense, Dense{f, s.DenseSize, in.Size, in.Standardized()}), s.DenseSize+in.Size
	}
}
