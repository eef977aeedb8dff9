package scoring

import (
	"context"
	"fmt"

	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// Explanation says why a record got a prediction. Base and the Contributions add up to the logit of a probability, and to the
// prediction itself in a regression.
type Explanation struct {
	Prediction float32
	// Base is the mean logit of the background.
	Base float32
	// Contributions has the Shapley value of each column that the model reads.
	Contributions map[string]float32
}

// Explain returns an explanation for each of the Outputs of a record, as fathom predict --explain does. The background has up to
// 32 typical records to compare with. Without any, the record is compared with one whose values are all missing.
// It costs about 2,000 predictions.
func (m *Model) Explain(ctx context.Context, record Record, background []Record) ([]Explanation, error) {
	r, err := m.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer r.Close() // read only
	if err := addRecord(r, r.Columns(), record); err != nil {
		return nil, err
	}
	var against *engine.Request
	if len(background) > 0 {
		against = r.Model().Request() // r keeps the model open
		defer against.Close()         // read only
	}
	for i, other := range background {
		if err := addRecord(against, r.Columns(), other); err != nil {
			return nil, fmt.Errorf("background record %d: %w", i, err)
		}
	}
	predictions, err := r.Score(ctx)
	if err != nil {
		return nil, err
	}
	explainer, err := r.Explainer(against)
	if err != nil {
		return nil, err
	}
	found, err := explainer.Of(ctx, 0)
	if err != nil {
		return nil, err
	}
	all := make([]Explanation, len(found))
	for i, x := range found {
		all[i] = Explanation{Prediction: predictions[i], Base: x.Base, Contributions: map[string]float32{}}
		for c, column := range explainer.Columns {
			all[i].Contributions[column] = x.Contributions[c]
		}
	}
	return all, nil
}
