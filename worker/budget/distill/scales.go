package distill

import (
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/frontier"
)

// withoutScales moves the factors of model.Spec.FieldScales into the maps, which must be identities. It returns the model as it is
// if a table has no map.
func (n *Net) withoutScales() (*Net, error) {
	unmapped := func(m []float32) bool { return len(m) == 0 }
	if !n.Job.Spec.Model.FieldScales || slices.ContainsFunc(n.Maps[:len(n.Plan.Tables)], unmapped) {
		return n, nil
	}
	shape := frontier.Shape{Sources: n.Sources, Maps: cloned(n.Maps)}
	scales := map[string][]float32{}
	for id, p := range n.network.Params() {
		if strings.HasPrefix(p.Name, model.ScalesPrefix) {
			scales[p.Name] = n.Dense[id]
		} else {
			shape.Dense = append(shape.Dense, n.Dense[id])
		}
	}
	factors, err := n.Job.RowFactors(scales)
	if err != nil {
		return nil, err
	}
	for table, row := range factors {
		for i, factor := range row {
			shape.Maps[table][i*len(row)+i] = factor
		}
	}
	return newNet(n.Job.WithoutScales(), shape)
}
