package job

import (
	"math"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/compute/model"
)

const (
	// QueryColumn is the name of the qid of libsvm and libffm files, as a group.
	QueryColumn = "qid"
	// WeightFile and QueryFile are columns whose values lie in a file beside each data file, as LightGBM keeps them.
	WeightFile, QueryFile = "FILE.weight", "FILE.query"
	// DefaultRunRows is Data.ShuffleRunRows for a listwise loss.
	DefaultRunRows = 64
)

var rankingRules = map[string]rule{
	"spec.train.listwise": means("The weight of a [listwise term](ranking.md#the-listwise-loss) in the loss: the cross entropy of a softmax over the consecutive records of a group, beside the pointwise loss of weight 1. It needs `spec.data.group`, and a first label that is binary.").
		in(0, 100).byDefault("`0`: there is none"),
	"spec.data.shuffle_run_rows": means("Shuffles runs of so many consecutive records instead of single ones, so that groups stay together. It should be several times the size of a group.").
		in(0, 1<<16).byDefault("`64` with `spec.train.listwise`"),
	"spec.data.fields[].scoring_value": means("The value that the field has [whenever the model scores](ranking.md#position-bias), such as the first position. Training reads the column, and records to be scored need not have it.").
		byDefault("none: the value of the record"),
}

// FixedColumns lists the columns whose fields have a ScoringValue.
func (d Data) FixedColumns() (columns []string) {
	for _, f := range d.ResolvedFields() {
		if f.ScoringValue != "" && !slices.Contains(columns, f.Column) {
			columns = append(columns, f.Column)
		}
	}
	return columns
}

// listwise checks that the listwise term can see whole groups.
func (c *checker) listwise(j *Job) {
	const path = "spec.train.listwise"
	switch d := &j.Spec.Data; {
	case j.Spec.Train.Listwise == 0:
	case d.Group == "":
		c.fault(path, "needs groups: name their column in spec.data.group")
	case len(d.Tasks) > 0 && d.Tasks[0].Type != model.Binary:
		c.fault(path, "needs a first task that is binary, and this is %s: remove it", d.Tasks[0].Type)
	case d.Holdout.Random() && d.Holdout.Group == "":
		c.fault(path, "needs whole groups, which this holdout takes apart: add group: %s to spec.data.holdout", short(d.Group))
	case d.ShuffleRunRows == 1:
		c.fault("spec.data.shuffle_run_rows", "1 takes the groups of spec.train.listwise apart: leave it out")
	}
}

// query checks the groups of a sparse format, which are its qid.
func (c *checker) query(path, column string, d *Data) {
	if column != QueryColumn {
		c.fault(path, "the only group that format %s has is %s", d.Format, QueryColumn)
	} else if slices.ContainsFunc(d.Fields, func(f Field) bool { return f.Column == QueryColumn }) {
		c.fault(path, "a field has the column %s: give it a range of indices, such as column: \"*\"", QueryColumn)
	}
}

// scoringValue checks a field that has one.
func (c *checker) scoringValue(path string, d *Data, f Field) {
	path += ".scoring_value"
	number, err := strconv.ParseFloat(f.ScoringValue, 32)
	differs := func(other Field) bool { return other.Column == f.Column && other.ScoringValue != f.ScoringValue }
	switch {
	case !d.format().Columns || d.Retrieval() != nil:
		c.fault(path, "needs files with named columns, and a task other than retrieval: remove it")
	case f.Crossed() || f.Type == TypeText || f.Separator+f.Sequence+f.Part != "":
		c.fault(path, "only a field that reads one category or number can have it")
	case f.Type == "numeric" && (err != nil || math.IsNaN(number) || math.IsInf(number, 0)):
		c.fault(path, "%q is no finite number, and the field is numeric", short(f.ScoringValue))
	case slices.ContainsFunc(d.Fields, differs) || slices.ContainsFunc(d.Dense, func(in DenseInput) bool { return in.Column == f.Column }):
		c.fault(path, "another input reads column %q as well: give all of them this value, as fields", short(f.Column))
	case !slices.ContainsFunc(d.Fields, func(other Field) bool { return other.ScoringValue == "" && !other.Crossed() && !other.Unused }):
		c.fault(path, "every field has one, so all records would get the same score: add another field")
	}
}
