package job

import (
	"slices"
	"strconv"
)

// The values of Field.Weights.
const (
	WeightsPlain = "plain"
	WeightsLog   = "log"
)

// container checks a field that reads maps or vectors.
func (c *checker) container(path string, d *Data, f Field) {
	if f.Key == "" && f.Size != 0 {
		c.fault(path+".size", "needs a key: name a position in the vector, or list the whole vector under spec.data.dense")
	}
	if f.Weights == "" && len(f.WithoutKeys) > 0 {
		c.fault(path+".without_keys", "needs weights: set that to plain or log")
	}
	if len(f.Pair) > 0 && (f.Key+f.Weights == "" || len(f.Pair) != 2 || f.Pair[0] == f.Pair[1]) {
		c.fault(path+".pair", "names two members, the key and its number, of a field with key or weights")
	}
	if f.Key+f.Weights == "" {
		return
	}
	position, err := strconv.Atoi(f.Key)
	differs := func(other Field) bool {
		return other.Column == f.Column && (other.Size != f.Size || !slices.Equal(other.Pair, f.Pair) || other.Key+other.Weights == "")
	}
	switch {
	case d.Rules < RulesNormal || d.format().Generated || d.Retrieval() != nil:
		c.fault(path, "key and weights need files, spec.data.rules of %d or later, and a task other than retrieval: remove them", RulesNormal)
	case f.Crossed() || f.Type == TypeText || f.Separator+f.Sequence+f.ScoringValue != "" || f.Clock:
		c.fault(path, "a field with key or weights cannot be a cross, a text or a clock, or have a separator, a sequence or a scoring_value")
	case f.Weights != "" && (f.Key+f.Part != "" || f.Type == "numeric"):
		c.fault(path+".weights", "is for a categorical field that reads a whole map: remove it")
	case f.Size > 0 && (err != nil || position < 0 || position >= f.Size || strconv.Itoa(position) != f.Key):
		c.fault(path+".key", "%q is no position in a vector of %d numbers: count from 0", short(f.Key), f.Size)
	case slices.ContainsFunc(d.Fields, differs) || slices.ContainsFunc(d.Dense, func(in DenseInput) bool { return in.Column == f.Column }):
		c.fault(path+".column", "another input reads %q in another way: give each a key or weights, and the same size and pair", short(f.Column))
	}
}
