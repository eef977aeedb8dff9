package job

import (
	"slices"
	"strings"
)

// DenseInput is a column of numbers, or of vectors, that goes into the network without an embedding.
type DenseInput struct {
	Name   string `json:"name"`
	Column string `json:"column,omitempty"`
	// Size is the length of the vectors, and 1 for a number.
	Size int `json:"size,omitempty"`
	// Transform is TransformStandard, log (which is standardized, too) or none.
	Transform string `json:"transform,omitempty"`
	// Mean and Deviation are those of Field.
	Mean      float32 `json:"mean,omitempty"`
	Deviation float32 `json:"deviation,omitempty"`
	// Trained is what later records are compared with. It does not affect the model.
	Trained TrainedNumbers `json:"trained,omitzero"`
}

// TrainedNumbers describe the first number of a dense input in the first training.
type TrainedNumbers struct {
	Missing   float32 `json:"missing"`
	Mean      float32 `json:"mean"`
	Deviation float32 `json:"deviation"`
}

// denseMax bounds the sizes of all dense inputs together, and denseInputsMax their number.
const denseMax, denseInputsMax = 8192, 1024

// WithDefaults fills in what was left out.
func (in DenseInput) WithDefaults() DenseInput {
	setDefault(&in.Column, in.Name)
	if setDefault(&in.Size, 1); in.Size == 1 {
		setDefault(&in.Transform, TransformStandard)
	}
	setDefault(&in.Transform, "none")
	return in
}

// Standardized reports whether the input has a mean and a deviation once it is fitted.
func (in DenseInput) Standardized() bool { return in.WithDefaults().Transform != "none" }

func (c *checker) dense(d *Data) {
	if len(d.Dense) == 0 {
		return
	}
	if len(d.Dense) > denseInputsMax {
		c.fault("spec.data.dense", "%d inputs, at most %d: store numbers that belong together as one vector", len(d.Dense), denseInputsMax)
		return
	}
	if !d.format().Generated {
		c.needsColumns("spec.data.dense", d)
	}
	total := 0
	for i, in := range d.Dense {
		path := at("spec.data.dense", i)
		c.column(path, d, Field{Column: in.Column})
		switch total += in.Size; {
		case in.Name == "" || len(in.Name) > nameBytesMax || strings.ContainsFunc(in.Name, unprintable):
			c.fault(path+".name", "%q is not a name: 1 to %d bytes of printable text", short(in.Name), nameBytesMax)
		case fieldNamed(d.Fields, in.Name) >= 0 || taskNamed(d.Tasks, in.Name) >= 0 || denseNamed(d.Dense, in.Name) < i:
			c.fault(path+".name", "%q names a field, a task or a dense input already: choose another name, and set column", in.Name)
		case in.Size > 1 && in.Standardized() && in.Deviation == 0:
			c.fault(path+".transform", "a vector goes into the network as it is: remove it, or set the mean and the deviation of its numbers")
		case in.Size > 1 && d.readers(in.Column) > 1:
			c.fault(path+".column", "%q has vectors, so no field and no other input can read it", short(in.Column))
		case in.Deviation < 0 || in.Deviation == 0 && in.Mean != 0 || in.Deviation != 0 && !in.Standardized():
			c.fault(path+".deviation", "must be above 0, and needs a transform; leave out both mean and deviation to have them fitted")
		}
	}
	if total > denseMax {
		c.fault("spec.data.dense", "the inputs have %d numbers together, at most %d", total, denseMax)
	}
}

// readers counts the fields and dense inputs that read a column.
func (d *Data) readers(column string) (n int) {
	for _, f := range d.Fields {
		if f.Column == column {
			n++
		}
	}
	for _, in := range d.Dense {
		if in.Column == column {
			n++
		}
	}
	return n
}

func denseNamed(all []DenseInput, name string) int {
	return slices.IndexFunc(all, func(in DenseInput) bool { return in.Name == name })
}

var denseRules = map[string]rule{
	"spec.data.dense[].trained":           means("Filled in by fathom. Describes the input's first number in training, so that later records can be [checked](features.md#checks-when-scoring)."),
	"spec.data.dense[].trained.missing":   means("The share of the records without it."),
	"spec.data.dense[].trained.mean":      means("Its mean."),
	"spec.data.dense[].trained.deviation": means("Its standard deviation."),

	"spec.data.dense":          means("Numbers and vectors that go into the network without an embedding. See [dense inputs](features.md#dense-inputs).").byDefault("none"),
	"spec.data.dense[]":        means("One dense input."),
	"spec.data.dense[].name":   means("The name by which blocks refer to it.").mustBeGiven(),
	"spec.data.dense[].column": means("The column that it reads.").byDefault("the name"),
	"spec.data.dense[].size":   means("The length of the column's vectors, or 1 for a column of numbers.").in(1, denseMax).byDefault("`1`"),
	"spec.data.dense[].transform": means("`standard` subtracts the mean and divides by the standard deviation. `log` does that after taking sign(x) ln(1 + abs(x)).").
		of("none", TransformStandard, "log").byDefault("`standard` for a number, `none` for a vector"),
	"spec.data.dense[].mean":      means("Filled in by fathom from the training split, and kept when training continues."),
	"spec.data.dense[].deviation": means("Filled in like the mean."),
}
