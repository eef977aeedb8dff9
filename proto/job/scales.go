package job

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
)

// model.field_scales serves a first training. Whatever goes on from its model multiplies the factors into the rows: the search of a
// budget, because they would rule out rotations, and a warm start, because they would distort its learning rates. So each row
// must belong to one field.

// scalesEpochs is in how many epochs the scales of the fields find their level at the network's learning rate.
const scalesEpochs = 3

// scalesRateFactor is how much faster than the network the scales learn.
func (j *Job) scalesRateFactor() float32 {
	if j.Spec.From != nil { // the final stage
		return 1
	}
	return max(1, scalesEpochs/float32(j.Spec.Train.Epochs))
}

// cannotScale names what keeps a job from having field_scales, and is empty if there is nothing. It does not look at embedding.tables.
func (j *Job) cannotScale() string {
	shares := func(f Field) bool { return f.Share != "" || f.Sequence != "" }
	switch d := &j.Spec.Data; {
	case slices.ContainsFunc(d.Fields, shares):
		return "histories or fields that share rows"
	case j.Spec.Search != nil:
		return "spec.search"
	case len(d.Begun()) > 0:
		return "pretrained vectors"
	case len(d.Fields) > embedding.TablesMax/2:
		return "this many fields"
	case j.Spec.Embedding.Method != embedding.Rows && j.Spec.Embedding.Method != embedding.Hash:
		return "embedding.method " + j.Spec.Embedding.Method
	}
	return ""
}

func (c *checker) fieldScales(j *Job) {
	const path = "spec." + autoFieldScales
	if !j.Spec.Model.FieldScales {
		return
	}
	if why := j.cannotScale(); why != "" {
		c.fault(path, "does not go with %s: leave it out", why)
	} else if j.Spec.Embedding.Tables != embedding.PerField {
		c.fault(path, "needs a table for each field: set spec.embedding.tables to per_field, or leave this out")
	}
}

// WithoutScales returns the job of the same model after RowFactors were multiplied into its rows.
func (j *Job) WithoutScales() *Job {
	s := j.apart()
	s.Spec.Model.FieldScales = false
	return s
}

// RowFactors returns what field_scales multiplies each number of a row with, by table. tensors has at least the tensors whose
// names begin with model.ScalesPrefix.
func (j *Job) RowFactors(tensors map[string][]float32) ([][]float32, error) {
	plan, err := j.Embedding()
	if err != nil {
		return nil, err
	}
	all := make([][]float32, len(plan.Tables))
	for i, of := range plan.Tables {
		all[i] = slices.Repeat([]float32{1}, of.Width)
	}
	fields := j.Spec.Data.ResolvedFields()
	for c, column := range plan.Columns {
		scales := tensors[model.ScalesPrefix+column.Name]
		for f := range fields {
			if fields[f].Unused {
				continue
			}
			if len(scales) < column.Width {
				return nil, fmt.Errorf("the model lacks the scales of column %s for field %s", column.Name, fields[f].Name)
			}
			for _, part := range plan.Fields[f] {
				piece := part.Pieces[c]
				copy(all[part.Table][piece.Off:][:piece.Width], scales[piece.At:])
			}
			scales = scales[column.Width:]
		}
	}
	return all, nil
}
